package store_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/redialtest"
)

// followsFile rewrites a credentials file, and checks which key each next request has.
func followsFile(t *testing.T, s *store.Store, file string, content func(key string) string, seen *atomic.Value) {
	t.Helper()
	two := content("key-two")
	for _, step := range []struct{ name, content, want string }{
		{"unchanged", content("key-one"), "key-one"},
		{"emptied", "", "key-one"},
		{"junk", "Error: permission denied\n", "key-one"},
		{"half written", two[:strings.Index(two, "key-two")+4], "key-one"},
		{"renewed", two, "key-two"},
	} {
		if err := os.WriteFile(file, []byte(step.content), 0o600); err != nil {
			t.Fatal(err)
		}
		seen.Store("")
		_, err := s.Size(t.Context(), "key")
		if got := seen.Load().(string); !strings.Contains(got, step.want) {
			t.Errorf("%s: authorization %q, want %s: %v", step.name, got, step.want, err)
		}
	}
}

func noteAuthorization(seen *atomic.Value) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		seen.Store(r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusNotFound)
	}
}

func TestRenewedAWSCredentials(t *testing.T) {
	content := func(key string) string {
		return "[default]\naws_access_key_id=" + key + "\naws_secret_access_key=secret\n"
	}
	for _, variable := range []string{"AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE"} {
		t.Run(variable, func(t *testing.T) {
			var seen atomic.Value
			url, file := providers(t, noteAuthorization(&seen))["s3"], tempFile(t, content("key-one"))
			t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
			t.Setenv("AWS_ACCESS_KEY_ID", "")
			t.Setenv("AWS_SECRET_ACCESS_KEY", "")
			t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
			t.Setenv(variable, file)
			followsFile(t, fresh(t, url), file, content, &seen)
		})
	}
}

func TestRenewedGoogleCredentials(t *testing.T) {
	tokens := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": %q, "expires_in": 3600}`, r.FormValue("refresh_token"))
	}))
	defer tokens.Close()
	content := func(key string) string {
		return `{"type": "authorized_user", "client_id": "a", "client_secret": "b", "refresh_token": "` + key + `", "token_uri": "` + tokens.URL + `"}`
	}
	var seen atomic.Value
	routeTo(t, redialtest.Serve(t, 2, noteAuthorization(&seen)))
	file := tempFile(t, content("key-one"))
	t.Setenv("GCE_METADATA_HOST", tokens.Listener.Addr().String())
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", file)
	followsFile(t, fresh(t, "gs://bucket"), file, content, &seen)
}
