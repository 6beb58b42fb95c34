package doctor

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/store"
)

func TestRetentionPolicyIsNoGo(t *testing.T) {
	var objects sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut && r.Method != http.MethodDelete {
			return
		}
		if _, exists := objects.LoadOrStore(r.URL.Path, true); exists {
			http.Error(w, "<Error><Code>RetentionPolicyNotMet</Code></Error>", http.StatusForbidden)
		}
	}))
	defer server.Close()
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	st, err := store.Open(t.Context(), "s3://locked?anonymous=true&endpoint="+server.URL, "test")
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	measured := lookAtRights(t.Context(), st)
	if got := stored(&measured)[0]; got.Verdict != NoGo || !strings.Contains(got.Say, "forbids overwrites") || !strings.Contains(got.Say, "RetentionPolicyNotMet") {
		t.Errorf("%+v", got)
	}
}
