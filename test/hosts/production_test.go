//go:build integration && long

package hosts

import (
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/apt"
)

// TestProduction runs the commands of docs/production.md. Only the store's address differs.
func TestProduction(t *testing.T) {
	etcdctl, err := os.ReadFile(apt.Need(t, "/usr/bin/etcdctl", "etcd-client"))
	must(t, err)
	scene(t, func(s *site) {
		all, w := s.hosts("a", "b", "c"), s.workstation()
		w.write("/home/op/etcdctl", string(etcdctl))
		w.sh("sudo install etcdctl /usr/local/bin/")
		step := func(text string, replacements ...string) string {
			out := w.sh("export AWS_REGION=eu-central-1 " + strings.ReplaceAll(credentials, "\n", " ") + "\n" + documented(t, "production.md", text, replacements...))
			t.Logf("%s:\n%s", text, out)
			return out
		}
		store := []string{"s3://my-bucket", "'" + s3Store + "'"}
		step("tls init")
		step("ssh deploy", store...)
		healthy(all...)
		contains(t, step("put hello"), "cluster prod  healthy", "voters 3/3 healthy")
		contains(t, step("curl"), "quorate_failure_tolerance 1")
		if out, err := w.try("export " + strings.ReplaceAll(credentials, "\n", " ") + "\nquorate restore --cluster prod --to keyless --store " + store[1]); err == nil {
			t.Errorf("a restore needs no key:\n%s", out)
		} else {
			contains(t, out, "no configured identity can decrypt it")
		}
		step("quorate restore", store...)
		contains(t, step("get hello"), "hello\nworld")
		healthy(all...)
	})
}
