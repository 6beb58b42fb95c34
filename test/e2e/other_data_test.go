//go:build integration

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestBootstrapBesideData: one of three machines has a volume of the Bitnami chart. Nobody
// bootstraps until the manual's command has imported it, and then the cluster has its keys.
func TestBootstrapBesideData(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	data := filepath.Join(c.dataDir(), "data")
	old := c.runEtcd("old", data)
	r.put(r.client("c"), "before", "yes")
	must(t, old.Process.Signal(syscall.SIGTERM))
	_ = old.Wait()
	if causes := c.noGos(); !strings.Contains(causes, "unused_etcd_data") || !strings.Contains(causes, data) {
		t.Errorf("doctor: %q", causes)
	}
	c.start()
	c.says(30*time.Second, "c: "+data)
	for _, h := range []*host{a, b} {
		h.start()
	}
	for _, h := range []*host{a, b} {
		h.says(30*time.Second, "c: "+data)
	}
	a.stays(6, "no bootstrap after --founding-wait", because("not bootstrapping"))

	page, err := os.ReadFile("../../docs/backup/restore.md")
	must(t, err)
	_, section, _ := strings.Cut(string(page), "## Start from an old data directory")
	_, command, _ := strings.Cut(section, "```sh\nquorate ")
	command, _, _ = strings.Cut(command, "\n")
	r.does(strings.Fields(strings.NewReplacer("/var/lib/quorate", c.dataDir(), "URL", r.store, "NAME", "test").Replace(command))...)
	r.voters(60*time.Second, "a", "b", "c")
	r.wantValue(r.client("a"), "before", "yes")
	a.statusSays(`c: \S+/data/member holds etcd data that is not used`)
}
