package doctor

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/store"
)

// racyS3 checks If-None-Match when a request arrives, and stores the object 200 ms later.
func racyS3(t *testing.T) (url string) {
	var objects sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		stored, exists := objects.Load(r.URL.Path)
		switch {
		case r.Method == http.MethodPut && exists && r.Header.Get("If-None-Match") != "":
			http.Error(w, "<Error><Code>PreconditionFailed</Code></Error>", http.StatusPreconditionFailed)
		case r.Method == http.MethodPut:
			time.Sleep(200 * time.Millisecond)
			objects.Store(r.URL.Path, body)
		case exists:
			_, _ = w.Write(stored.([]byte))
		}
	}))
	t.Cleanup(server.Close)
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	return "s3://racy?anonymous=true&endpoint=" + server.URL
}

func TestRacyStoreIsNoGo(t *testing.T) {
	st, err := store.Open(t.Context(), racyS3(t), "test")
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	measured := LookAtStore(t.Context(), st, "test")
	got := stored(&measured)[0]
	if got.Name != "store condition" || got.Verdict != NoGo {
		t.Fatalf("%+v, want no-go for the store condition", got)
	}
	for _, want := range []string{"simultaneous creates of one key succeeded", "two clusters", "upgrade the store's server"} {
		if !strings.Contains(got.Say, want) {
			t.Errorf("%q is missing from: %s", want, got.Say)
		}
	}
}
