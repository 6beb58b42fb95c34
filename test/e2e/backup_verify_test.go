package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup/seal"
)

// TestVerifyForeign: a snapshot of another cluster is none of ours, however whole.
func TestVerifyForeign(t *testing.T) {
	t.Parallel()
	s := lay(t, etcdversion.Version, false)
	s.rename(2)
	for _, args := range [][]string{nil, {"--all"}, {s.keys[2]}} {
		out, errOut, code := s.run(append([]string{"backup", "verify"}, args...)...)
		if code != 1 || !strings.Contains(out, "BAD   "+s.keys[2]+`: it belongs to cluster "other"`) || strings.Contains(out, "good  "+s.keys[2]) {
			t.Errorf("%v: exit code %d\n%s%s", args, code, out, errOut)
		}
		if len(args) == 0 && !strings.Contains(out, "good  "+s.keys[1]) {
			t.Errorf("the newest of ours is not read:\n%s", out)
		}
	}
}

// TestVerifyRolledBack: a store that signs, and has lost its newest backup or the end of
// its log, is no good, as it is none for a restore. By name, what is there is.
func TestVerifyRolledBack(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		log  bool
		lose func(*laid)
		says string
	}{
		"nothing":           {true, func(*laid) {}, ""},
		"the newest backup": {false, func(s *laid) { gone(s.t, s.file(s.keys[2])) }, "a signed record shows a newer one at epoch 1, revision 34"},
		"the log's end":     {true, func(s *laid) { gone(s.t, s.segment(7)) }, "the stored log previously reached epoch 1, index 73, but now ends at epoch 1, index 64"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			keys := t.TempDir()
			must(t, seal.Generate(keys))
			sign := filepath.Join(keys, "sign.pem")
			s := layBy(t, etcdversion.Version, row.log, seal.New(seal.Keys{SignKeyFile: sign}))
			row.lose(s)
			for _, args := range [][]string{nil, {"--all"}, {"--deep", "--scratch", t.TempDir()}} {
				out, errOut, code := s.run(append([]string{"backup", "verify", "--backup-sign-key-file", sign}, args...)...)
				if bad := row.says != ""; bad != (code == 1) || !strings.Contains(out, row.says) || bad != strings.Contains(out, "BAD   "+s.keys[0][:len("backups/0000000001")]) {
					t.Errorf("%v: exit code %d\n%s%s", args, code, out, errOut)
				}
			}
			if out, errOut, code := s.run("backup", "verify", "--backup-sign-key-file", sign, s.keys[1]); code != 0 {
				t.Errorf("by name: exit code %d\n%s%s", code, out, errOut)
			}
		})
	}
}

// TestVerifySegmentWithoutEtcdVersion: no etcd can replay such a segment, so it is damage.
func TestVerifySegmentWithoutEtcdVersion(t *testing.T) {
	t.Parallel()
	s := lay(t, etcdversion.Version, true)
	object, err := os.ReadFile(s.segment(6))
	must(t, err)
	must(t, os.WriteFile(s.segment(6), bytes.Replace(object, []byte(`"etcd_version"`), []byte(`"etcd_versiom"`), 1), 0o600))
	if out, errOut, code := s.run("backup", "verify"); code != 1 || !strings.Contains(out, `damaged: its header: invalid etcd version ""`) {
		t.Errorf("exit code %d\n%s%s", code, out, errOut)
	}
}

// TestVerifyReach: a manifest's and a segment's revision are lower bounds, and are
// told as such.
func TestVerifyReach(t *testing.T) {
	t.Parallel()
	s := lay(t, etcdversion.Version, true)
	out := s.verifies(t, "--all")
	for _, want := range []string{s.keys[2] + ": epoch 1, up to revision 34 or more, ", "log/0000000001/000001/: epoch 1, up to index 73, revision 64 or more, "} {
		if !strings.Contains(out, want) {
			t.Errorf("it does not say %q:\n%s", want, out)
		}
	}
	all := parsed[[]verdict](t, s.verifies(t, "--all", "-o", "json"))
	if last := all[len(all)-1]; last.Index != 73 || last.Revision != 64 {
		t.Errorf("of the log it says %+v", last)
	}
	scratch := t.TempDir()
	if out := s.verifies(t, "--deep", "--scratch", scratch); !strings.Contains(out, "up to revision 64, ") {
		t.Errorf("what is restored has an exact end:\n%s", out)
	}
	if left, err := os.ReadDir(scratch); err != nil || len(left) > 0 {
		t.Errorf("it leaves %v, %v", left, err)
	}
}

func (s *laid) verifies(t *testing.T, args ...string) string {
	t.Helper()
	out, errOut, code := s.run(append([]string{"backup", "verify"}, args...)...)
	if code != 0 {
		t.Fatalf("%v: exit code %d\n%s%s", args, code, out, errOut)
	}
	return out
}

// TestVerifyDeepBrokenLog: a proof of what no restore would bring back unasked is
// none.
func TestVerifyDeepBrokenLog(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*laid){
		"right behind the snapshot": func(s *laid) { gone(s.t, s.segment(4)) },
		"later":                     func(s *laid) { gone(s.t, s.segment(6)) },
		"a chain of its own":        func(s *laid) { s.move(5, 1, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := lay(t, etcdversion.Version, true)
			spoil(s)
			if out, errOut, code := s.run("backup", "verify", "--deep", "--scratch", t.TempDir()); code != 1 || !strings.Contains(out, "BAD   "+s.keys[2]) {
				t.Errorf("exit code %d\n%s%s", code, out, errOut)
			}
		})
	}
	s := lay(t, etcdversion.Version, true)
	gone(t, s.segment(3))
	s.verifies(t, "--deep", "--scratch", t.TempDir())
}

// TestVerifyScratch: a directory that is not there is not made.
func TestVerifyScratch(t *testing.T) {
	t.Parallel()
	s := lay(t, etcdversion.Version, false)
	none := filepath.Join(t.TempDir(), "none")
	if _, errOut, code := s.run("backup", "verify", "--deep", "--scratch", none); code != 2 || !strings.Contains(errOut, "scratch: ") {
		t.Errorf("exit code %d, %s", code, errOut)
	}
	if _, err := os.Stat(none); err == nil {
		t.Error("it is there")
	}
}
