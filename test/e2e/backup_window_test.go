//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// TestNamedSnapshot: it outlasts retention, every command takes its name, and a release lets it go.
func TestNamedSnapshot(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--backup-keep", "1", "--backup-keep-hourly", "0", "--backup-keep-daily", "0", "--backup-keep-weekly", "0", "--backup-window", "1h", "--backup-verify-interval", "0")
	a, b, c := r.trio()
	startAll(a, b, c)
	r.voters(60*time.Second, "a", "b", "c")
	etcd := r.client("a", "b", "c")
	says := func(want string, args ...string) {
		t.Helper()
		if out := r.does(append(args, r.storeFlags(nil)...)...); !strings.Contains(out, want) {
			t.Errorf("%v: want %q:\n%s", args, want, out)
		}
	}
	r.putStored(etcd, "k", "early")
	r.does("backup", "create", a.agentFlag(), "--keep", "before")
	r.fails(1, "already named before", "backup", "create", b.agentFlag(), "--keep", "before")
	r.fails(2, "must be a letter", "backup", "create", b.agentFlag(), "--keep", "2026-01-31")
	r.putStored(etcd, "k", "late")
	r.putStored(etcd, "added", "x")
	r.does("backup", "create", c.agentFlag(), "--keep", "after")
	r.putStored(etcd, "k", "last")
	says("added", "data", "log", "--from", "before", "--to", "after")
	r.backup(a)
	prune := []string{"backup", "prune", "--yes", "--backup-window=0", "--keep-last=1", "--keep-hourly=0", "--keep-daily=0", "--keep-weekly=0"}
	says("the log of epoch 1", prune...)
	says("before", "backup", "list")
	says("early", "data", "get", "k", "--at", "before")
	says("added", "data", "diff", "--from", "before", "--to", "after")
	says("restored revision 2 ", "restore", "--at", "before", "--to", filepath.Join(t.TempDir(), "data"))
	says("", "backup", "export", filepath.Join(t.TempDir(), "x.db"), "--at", "before")
	r.fails(2, "the names are after, before", append([]string{"restore", "--dry-run", "--at", "other"}, r.storeFlags(nil)...)...)
	r.does("rewind", a.agentFlag(), "--at", "after", "--prefix", "k", "--yes")
	r.wantValue(etcd, "k", "late")
	r.does("backup", "release", "after", b.agentFlag())
	r.fails(1, "no snapshot is named", "backup", "release", "after", b.agentFlag())
	r.does("rewind", a.agentFlag(), "--at", "before", "--yes")
	r.wantValue(r.client("a", "b", "c"), "k", "early")
	says("released before", "backup", "release", "before")
	says("", prune...)
	if out := r.does("backup", "list", a.agentFlag()); strings.Contains(out, "Z-2-") || strings.Contains(out, "NAME") {
		t.Errorf("after the release:\n%s", out)
	}
}

// TestReleasedRecoversFromAPackedStore: the last release reads the packs, so an operator can go back to it.
func TestReleasedRecoversFromAPackedStore(t *testing.T) {
	t.Parallel()
	old := releasedProgram(t, lastRelease)
	r := newRig(t, "--size", "1")
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(60*time.Second, "a")
	st, err := store.Open(t.Context(), r.store, "test")
	must(t, err)
	defer st.Close()
	etcd := r.client("a")
	writeUntil := func(segment uint64) {
		r.eventually(3*time.Minute, "a long log", func() error {
			r.put(etcd, "filler", "x")
			_, err := st.Size(t.Context(), chain.Key(1, 1, segment))
			return err
		})
	}
	early := r.putStored(etcd, "k", "early")
	writeUntil(66)
	r.does("backup", "create", a.agentFlag(), "--keep", "named")
	writeUntil(90)
	last := r.putStored(etcd, "k", "last")
	wipeAll(a)

	stored := archive.New(st, "test", nil, nil)
	all, _, unlisted := backup.List(t.Context(), st)
	must(t, unlisted)
	s, packed := retention.NewSurvey(stored, plan.Retention{Last: 10, Window: 168 * time.Hour}, all, nil, retention.Tested{WithLog: []string{all[0].Key}}, nil), 0
	s.Now = s.Now.Add(time.Hour)
	must(t, errors.Join(s.ListLog(t.Context()), s.Pack(t.Context(), t.TempDir(), func(n int) { packed += n }), chain.NoteStarts(t.Context(), st)))
	if packed < 66 {
		t.Fatalf("%d segments were packed", packed)
	}
	r.storeSays("early", "data", "get", "k", "--at", fmt.Sprint(early+5))
	out, err := exec.CommandContext(t.Context(), old, append([]string{"restore", "--to", filepath.Join(t.TempDir(), "data")}, r.storeFlags(nil)...)...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), fmt.Sprintf("restored revision %d ", last)) {
		t.Fatalf("%v, want revision %d:\n%s", err, last, out)
	}
	a.program = old
	a.start()
	r.voters(2*time.Minute, "a")
	r.wantValue(r.client("a"), "k", "last")
}
