package deploy

import (
	"maps"
	"net/http"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// deadlines notes, by method, whether a request has one. It sends nothing.
type deadlines map[string]bool

func (d deadlines) Do(req *http.Request) (*http.Response, error) {
	_, d[req.Method] = req.Context().Deadline()
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

// An upload may take longer than callLimit. The calls after it may not.
func TestOnlyAnUploadHasNoCallLimit(t *testing.T) {
	got := deadlines{}
	r := In(aws.Config{Region: "r", HTTPClient: got, Credentials: aws.AnonymousCredentials{}})
	for range 2 {
		sent, err := r.Upload(t.Context(), "bucket", "key", []byte("binary"))
		if want := (deadlines{"HEAD": true, "PUT": false}); err != nil || !sent || !maps.Equal(got, want) {
			t.Errorf("sent %t, deadlines %v, want %v: %v", sent, got, want, err)
		}
	}
}
