package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Each error names a way forward.
func TestErrorsNameTheRemedy(t *testing.T) {
	t.Parallel()
	secure := httptest.NewTLSServer(http.NotFoundHandler())
	defer secure.Close()
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
		fmt.Fprint(w, `{"message": "agent http://10.0.0.2:2378: the store is down"}`)
	}))
	defer relay.Close()
	file := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(file, []byte("quota-backend-bytes: 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	unissued := filepath.Join(t.TempDir(), "tls/node.pem")
	for line, want := range map[string]struct {
		code int
		text string
	}{
		"status --agent 127.0.0.1:1 --cert-file " + unissued + " --key-file " + unissued: {2, "says why it has not started"},

		"status --agent " + secure.Listener.Addr().String():        {3, "The agent uses TLS. Pass the cluster's --keys"},
		"status --agent " + secure.URL:                             {3, "--trusted-ca-file"},
		"status --agent https://" + relay.Listener.Addr().String(): {3, "does not use TLS"},
		"status --agent 127.0.0.1:1":                               {2, "no agent answers"},
		"resume --agent " + relay.URL:                              {1, "quorate: agent http://10.0.0.2:2378: the store is down"},
		"cloud-init --peers a --quota-backend-bytes=1":             {2, "put --quota-backend-bytes=VALUE in etcd-flags"},
		"cloud-init --peers a --config " + file:                    {2, "put --quota-backend-bytes=VALUE in etcd-flags"},
		"cloud-init --peers a -- --quota-backend-bytes=8GB":        {2, `etcd cannot parse "8GB"`},
		"cloud-init --peers a --listen-host 127.0.0.1,127.0.0.2":   {2, "want an IP address"},
		"cloud-init --peers a --backup-delta-interval 1m":          {2, "want 500ms to 30s"},
	} {
		var out bytes.Buffer
		err := dispatch(t.Context(), strings.Fields(line), &out, &out)
		if err == nil || exitCode(err) != want.code || !strings.Contains("quorate: "+hint(err), want.text) {
			t.Errorf("%s: %v; want exit code %d and %q", line, err, want.code, want.text)
		}
	}
}

func TestLongWorkShowsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for takes, want := range map[time.Duration]string{4 * time.Second: "", 11 * time.Second: "busy (5s)\nbusy (10s)\n"} {
			var out strings.Builder
			got, _ := whileLong(&out, func() string { return "busy" }, func() (int, error) { time.Sleep(takes); return 7, nil })
			if got != 7 || out.String() != want {
				t.Errorf("after %s: %d, %q; want %q", takes, got, &out, want)
			}
		}
	})
}
