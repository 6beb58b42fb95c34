package e2e

import (
	"strings"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"
)

// TestPruneSaysWhatGoes: it tells what can be restored afterwards, and is content once that has gone.
func TestPruneSaysWhatGoes(t *testing.T) {
	t.Parallel()
	s := lay(t, etcdversion.Version, true)
	prune := func(flag, want string) {
		t.Helper()
		out, errOut, code := s.run("backup", "prune", flag, "--backup-window=0", "--keep-last=1", "--keep-hourly=0", "--keep-daily=0", "--keep-weekly=0")
		if code != 0 || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d, want %q:\n%s%s", flag, code, want, out, errOut)
		}
	}
	part := " of the log of epoch 1\nrestorable before:\n  every second from "
	prune("--dry-run", part)
	prune("--yes", part)
	prune("--dry-run", "nothing to delete\n")
}

// TestPruneOfADamagedLog: a log that cannot be read is told of, and stays; what else is to
// go does.
func TestPruneOfADamagedLog(t *testing.T) {
	t.Parallel()
	s := lay(t, etcdversion.Version, true)
	s.flip(s.segment(4), 20)
	for _, want := range []string{s.keys[0] + "  epoch 1", "nothing to delete\n"} {
		out, errOut, code := s.run("backup", "prune", "--yes", "--backup-window=0", "--keep-last=1", "--keep-hourly=0", "--keep-daily=0", "--keep-weekly=0")
		if code != 1 || !strings.Contains(out, want) || !strings.Contains(errOut, "pruning chain 1 of epoch 1: ") {
			t.Errorf("exit code %d, want %q:\n%s%s", code, want, out, errOut)
		}
	}
	s.segment(1) // is there
}
