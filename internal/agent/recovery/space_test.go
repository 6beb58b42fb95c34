package recovery

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// sparse makes a file that takes no space.
func sparse(t *testing.T, size int64, path ...string) {
	t.Helper()
	name := filepath.Join(path...)
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, nil, 0o600), os.Truncate(name, size)); err != nil {
		t.Fatal(err)
	}
}

func spaceRig(t *testing.T) *Recovery {
	c := node.Config{DataDir: t.TempDir()}
	c.Etcd.DataDir = filepath.Join(c.DataDir, "etcd")
	sparse(t, 0, c.Etcd.DataDir, "member", "snap", "db")
	return New(node.New(c), Parts{})
}

func TestSpaceWarning(t *testing.T) {
	const huge = 8 << 40
	rc, o := spaceRig(t), plan.Observation{Now: time.Now(), Disk: cluster.Disk{State: cluster.DiskData}}
	sparse(t, huge, rc.Etcd.DataDir, "member", "wal", "0.tmp")
	if s := rc.ObserveSpace(t.Context(), o); s.Free == 0 || s.OwnLog == 0 || s.OwnLog >= huge {
		t.Errorf("with little data: %+v", s)
	}
	sparse(t, huge, rc.Etcd.DataDir, "member", "snap", "db")
	if s := rc.ObserveSpace(t.Context(), o); !s.Short() || !strings.Contains(fmt.Sprint(noticesOf(rc.Node)), "TiB of free space in "+rc.DataDir) {
		t.Errorf("with too much data: %+v, %q", s, noticesOf(rc.Node))
	}
	sparse(t, huge+1<<30, rc.DataDir, aheadPrefix+"x", "db")
	if s := rc.ObserveSpace(t.Context(), o); s.Short() || len(noticesOf(rc.Node)) > 0 {
		t.Errorf("the early restore's own files count against it: %+v, %q", s, noticesOf(rc.Node))
	}
}

func TestRetryAwaitsSpace(t *testing.T) {
	for name, c := range map[string]struct {
		err        error
		now, later bool
	}{
		"the check has failed":       {fmt.Errorf("restoring: %w", &backup.SpaceError{Need: 1 << 60}), true, true},
		"the replay filled the disk": {fmt.Errorf("%w: %w", backup.ErrNoRoom, &backup.SpaceError{Need: 1}), true, false},
		"a write has failed":         {syscall.ENOSPC, true, false},
		"another error":              {syscall.EIO, false, false},
		"success":                    {nil, false, false},
	} {
		rc := spaceRig(t)
		rc.noteSpace(2, c.err)
		f := rc.space.failed
		waits := func(e cluster.Epoch, after time.Duration) bool { return f.awaits(e, f.at.Add(after)) > 1 }
		if waits(2, 0) != c.now || waits(2, guessFor) != c.later || waits(3, 0) {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

func noticesOf(n *node.Node) []string {
	texts, _ := n.NoticesWithKinds()
	return texts
}
