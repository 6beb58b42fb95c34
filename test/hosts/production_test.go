//go:build integration && long

package hosts

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/apt"
)

// TestProduction runs the commands of docs/production.md, and then replaces one host of that cluster, and all.
// Only the store's address differs.
func TestProduction(t *testing.T) {
	etcdctl, err := os.ReadFile(apt.Need(t, "/usr/bin/etcdctl", "etcd-client"))
	must(t, err)
	scene(t, func(s *site) {
		all, w := s.hosts("a", "b", "c"), s.workstation()
		w.write("/home/op/etcdctl", string(etcdctl))
		w.sh("sudo install etcdctl /usr/local/bin/")
		page := "production.md"
		step := func(text string, replacements ...string) string {
			out := w.sh(exportCredentials + documented(t, page, text, replacements...))
			t.Logf("%s:\n%s", text, out)
			return out
		}
		store := []string{"s3://my-bucket", "'" + s3Store + "'"}
		names := func(hosts []*host) { // the DNS records
			for i, h := range hosts {
				name := "abc"[i:i+1] + ".etcd.example.com"
				w.sh("sudo sed -i /" + name + "/d /etc/hosts; echo " + h.addr + " " + name + " | sudo tee -a /etc/hosts")
			}
		}
		names(all)
		step("keygen")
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

		page = "deploy/ssh.md"
		all[2].powerOff()
		all[2] = s.hosts("d")[0]
		plan, _, _ := strings.Cut(documented(t, page, "host c: "), "…")
		contains(t, step("c=10.0.0.4", store...), plan, "cluster prod  healthy")
		healthy(all...)

		w.sh("quorate tls init ca2")
		s.tls = s.clientTLS(w.root + "/home/op/keys")
		s.isProtected(all, func() []*host {
			others := s.hosts("e", "f", "g")
			const hosts = "a=10.0.0.5,b=10.0.0.6,c=10.0.0.7"
			contains(t, w.deploy(1, "--keys keys --hosts "+hosts+withBucket), "cluster: not given", "the store holds prod")
			contains(t, w.deploy(1, "--keys keys --cluster prod --hosts "+hosts+withBucket), "give another --cluster", "add --gone a,b,c")
			contains(t, w.deploy(1, "--keys keys --tls-dir ca2 --cluster prod --gone a,b,c --hosts "+hosts+withBucket), "the CA is not the cluster's")
			restore := append(store, "a=10.0.0.1,b=10.0.0.2,c=10.0.0.4", hosts+" --gone a,b,c")
			contains(t, step("c=10.0.0.4", restore...), "plan: restore cluster prod from s3://", ", as of ")
			contains(t, step("c=10.0.0.4", restore...), "nothing to do")
			names(others)
			return others
		})
		page = "production.md"
		read := regexp.MustCompile(`(?s)etcdctl .* get hello`).FindString(documented(t, page, "put hello", "put hello world", "get hello"))
		contains(t, w.sh(read), "hello\nworld") // with the application's old names and certificate
	})
}
