//go:build integration

package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestStartsDespiteItsOwnFiles: after a stop of all, one member finds every state file empty, and one its directory read-only.
func TestStartsDespiteItsOwnFiles(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	startAll(a, b, c)
	r.voters(60*time.Second, "a", "b", "c")
	r.putStored(r.client("a"), "k", "before")
	for _, h := range []*host{a, b, c} {
		h.term()
	}
	for _, pattern := range []string{"*.json", "etcd/*.json"} {
		files, err := filepath.Glob(filepath.Join(a.dataDir(), pattern))
		must(t, err)
		for _, file := range files {
			must(t, os.Truncate(file, 0))
		}
	}
	must(t, os.Remove(filepath.Join(b.dataDir(), "roll.json"))) // the next start would write it
	b.way = []string{"unshare", "--mount", "sh", "-c",
		`mount --bind "$0" "$0" && mount --bind "$0/etcd" "$0/etcd" && mount -o remount,bind,ro "$0" && exec "$@"`, b.dataDir()}
	startAll(a, b, c)
	r.voters(60*time.Second, "a", "b", "c")
	c.statusSays("disk.json was damaged")
	c.statusSays("is not writable")
	r.putStored(r.client("a"), "k", "on a")
	r.putStored(r.client("b"), "k", "on b")
	if aside := append(a.quarantined(), b.quarantined()...); len(aside) > 0 {
		t.Errorf("quarantined %v", aside)
	}
}
