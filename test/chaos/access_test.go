//go:build integration

package chaos

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// statusTimeout limits a request to an agent.
const statusTimeout = 2 * time.Second

// access is how a cluster is protected, and how the test reaches it.
type access struct {
	agentFlags, commandFlags []string
	scheme                   string
	web                      *http.Client
	credentials              credentials.TransportCredentials
}

// protected makes keys for all of the rig's machines.
func (r *rig) protected() access {
	keys, issued := filepath.Join(r.dir, "keys"), filepath.Join(r.dir, "operator")
	for _, args := range [][]string{{"keygen", keys}, {"tls", "issue", "--keys", keys, "--role", "operator", "--out", issued, "operator"}} {
		cmd := exec.Command(os.Getenv(programVariable), args...)
		cmd.Env = r.environment()
		if out, err := cmd.CombinedOutput(); err != nil {
			r.t.Fatalf("quorate %s: %v: %s", args[0], err, out)
		}
	}
	files, flags := pki.Issued(issued), []string{"--keys", keys}
	files.ServerName = "localhost" // every node's certificate has this name
	return access{flags, flags, "https", files.HTTPClient(statusTimeout), credentials.NewTLS(files.Client())}
}

// open has neither TLS nor backup keys.
func (*rig) open() access {
	return access{[]string{"--insecure"}, nil, "http", tlsfiles.Files{}.HTTPClient(statusTimeout), insecure.NewCredentials()}
}
