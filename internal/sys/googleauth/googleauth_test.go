package googleauth

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"
)

func TestMetadataServerStartsLate(t *testing.T) {
	var up atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !up.Load() {
			http.NotFound(w, r)
			return
		}
		fmt.Fprint(w, `{"access_token": "late", "expires_in": 3600, "token_type": "Bearer"}`)
	}))
	defer server.Close()
	t.Setenv("GCE_METADATA_HOST", server.Listener.Addr().String())
	if _, answers := fromMetadata(t.Context()); answers {
		t.Fatal("got a token before the server had one")
	}
	up.Store(true)
	tokens, answers := fromMetadata(t.Context())
	if token, err := tokens.Token(); !answers || err != nil || token.AccessToken != "late" || time.Until(token.Expiry) < 50*time.Minute {
		t.Fatalf("%+v, %v", token, err)
	}
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", filepath.Join(t.TempDir(), "missing.json"))
	if _, err := Find(t.Context(), ""); err == nil {
		t.Error("a missing file has led to the machine's identity")
	}
}
