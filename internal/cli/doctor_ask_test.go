package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/sys/pki"
)

func TestDoctorDropsNoSetting(t *testing.T) {
	for _, settings := range [][]string{{"--data-dir", "/other"}, {"--user", "root"}, {"--", "--snapshot-count=1"}} {
		err := dispatch(t.Context(), append([]string{"doctor", "--agent", "127.0.0.1:1"}, settings...), io.Discard, io.Discard)
		if !strings.Contains(fmt.Sprint(err), "that agent's own settings") {
			t.Errorf("%q: %v", settings, err)
		}
	}
}

// TestDoctorAsksWithTheAgentsKeys: findings print `quorate doctor --agent`, also beside an agent that has no configuration file.
func TestDoctorAsksWithTheAgentsKeys(t *testing.T) {
	t.Cleanup(restoreEnvironment())
	dir := t.TempDir()
	_, _, err := quorate("keygen", dir+"/keys")
	must(t, err)
	_, _, err = quorate("tls", "issue", "node", "--keys", dir+"/keys", "--role", "operator", "--out", dir+"/tls", "--endpoints", "127.0.0.1:1")
	must(t, err)
	files := pki.Issued(dir + "/tls")
	recordedAgent(t, dir, "", "--store ./backups --cert-file "+files.Cert+" --key-file "+files.Key+" --trusted-ca-file "+files.CA)
	agent := httptest.NewTLSServer(http.NotFoundHandler())
	defer agent.Close()
	if _, errOut, _ := quorate("doctor", "--agent", agent.Listener.Addr().String()); !strings.Contains(errOut, "https://") || !strings.Contains(errOut, "x509") {
		t.Errorf("it has not checked the server against the agent's CA: %s", errOut)
	}
}
