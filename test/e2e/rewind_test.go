//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// mistaken is a cluster that had the keys a/… and b/… at revision 41, and has since lost a/… and got five c/….
func mistaken(t testing.TB, size int) (r *rig, hosts []*host, names []string, before time.Time) {
	r = newRig(t)
	hosts, names = r.backedUp(size)
	client := r.client(names...)
	r.writeMany(client, "b/", 30)
	r.awaitShipped(client)
	before = time.Now()
	_, err := client.Delete(t.Context(), "a/", clientv3.WithPrefix())
	must(t, err)
	r.writeMany(client, "c/", 5)
	return r, hosts, names, before
}

func TestRewind(t *testing.T) {
	t.Parallel()
	r, hosts, names, before := mistaken(t, 3)
	_, followers := r.led(names...)
	agent := followers[0].agentFlag()
	if out := r.does("rewind", agent, "--at", before.Format(time.RFC3339Nano), "--dry-run"); !regexp.MustCompile(`(?s)35 keys.*40 keys.*to undo: 6`).MatchString(out) {
		t.Errorf("dry run:\n%s", out)
	}
	for at, want := range map[string]string{"41": "not confirmed", "9000": "before revision 9000", "2999-01-01T00:00:00Z": "in the future", "soon": "want a revision"} {
		if _, errOut, code := r.quorate("rewind", agent, "--at", at); code == 0 || !strings.Contains(errOut, want) {
			t.Errorf("--at %s: exit code %d: %s", at, code, errOut)
		}
	}
	r.onlyEpochOne()

	revision := int64(47)
	rewind := func(at string, a, b, c int) string {
		out := r.does("rewind", agent, "--at", at, "--yes")
		r.voters(40*time.Second, names...)
		r.wantABC(names, a, b, c)
		client := r.client(names...)
		if _, err := client.Get(t.Context(), "k", clientv3.WithRev(revision)); !errors.Is(err, rpctypes.ErrCompacted) {
			t.Errorf("reading the earlier revision %d: %v", revision, err)
		}
		put, err := client.Put(t.Context(), "k", "v")
		must(t, err)
		revision = put.Header.Revision
		return regexp.MustCompile(`To undo: quorate rewind --at (\S+)`).FindStringSubmatch(out)[1]
	}
	rewind(rewind("36", 10, 25, 0), 0, 30, 5)
	r.inEpoch(3, names...)
	if journal := r.journal(); !strings.Contains(journal, "rewound the cluster to revision 36") {
		t.Errorf("the journal lacks the rewind:\n%s", journal)
	}
	for _, h := range hosts {
		if n := strings.Count(h.log(), `"restoring the backup" backup=`); n != 2 {
			t.Errorf("%s restored %d times for two rewinds", h.name, n)
		}
	}
}

// TestRewindInterrupted kills every process once a file shows that the rewind has come so far.
func TestRewindInterrupted(t *testing.T) {
	t.Parallel()
	const second = "ledger/0000000002/charter.json"
	for name, c := range map[string]struct {
		file string
		size int
		stop func(...*host)
	}{
		"preparing":  {"?/rewind-*", 3, stopAll},
		"switching":  {"?/aside/epoch-1-*", 3, stopAll},
		"disks lost": {"store/test/" + second, 1, wipeAll},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, hosts, names, before := mistaken(t, c.size)
			cmd := exec.CommandContext(t.Context(), program, "rewind", hosts[0].agentFlag(), "--at", before.Format(time.RFC3339Nano), "--yes")
			must(t, cmd.Start())
			r.eventually(30*time.Second, c.file, func() error {
				for _, pattern := range []string{c.file, "?/aside/*"} { // a poll may miss the first
					if found, _ := filepath.Glob(filepath.Join(r.dir, pattern)); len(found) > 0 {
						return nil
					}
				}
				return os.ErrNotExist
			})
			c.stop(hosts...)
			_, _ = cmd.Process.Kill(), cmd.Wait()
			_, unswitched := r.charter(second)
			startAll(hosts...)
			r.voters(60*time.Second, names...)
			if unswitched != nil {
				r.wantABC(names, 0, 30, 5)
			} else {
				r.wantABC(names, 10, 30, 0)
			}
			if left, _ := filepath.Glob(filepath.Join(r.dir, "?/rewind-*")); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

// BenchmarkRewind measures the longest gap between acknowledged writes during a rewind.
func BenchmarkRewind(b *testing.B) {
	r := newOurs(b)
	hosts, names := r.backedUp(3)
	var gaps []time.Duration
	for range 5 {
		client := r.client(names...)
		now, err := client.Put(b.Context(), "k", "v")
		must(b, err)
		writes := r.load(client, "w", 200*time.Millisecond)
		r.does("rewind", hosts[0].agentFlag(), "--at", fmt.Sprint(now.Header.Revision), "--yes")
		r.voters(40*time.Second, names...)
		r.writeMany(client, "after", 200) // the load's client has reconnected
		writes.end()
		gaps = append(gaps, writes.worst.Round(time.Millisecond))
	}
	b.Logf("longest write gap of each rewind: %v", gaps)
	b.ReportMetric(slices.Max(gaps).Seconds(), "s/gap")
}
