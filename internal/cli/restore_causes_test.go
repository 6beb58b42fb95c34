package cli

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// TestRestoreNamesTheCause: a file is in the way of each directory, which neither sudo nor a mount repairs.
func TestRestoreNamesTheCause(t *testing.T) {
	s := &damagedStore{t: t}
	s.dir, _ = storefixture.Write(t, etcdversion.Version, false, nil)
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, nil, 0o600))
	below := filepath.Join(file, "a", "b")
	for _, args := range [][]string{
		{"restore", "--to", below},
		{"restore", "--in-place", "--to", below},
		{"restore", "--in-place", "--to", t.TempDir(), "--wal-dir", below},
		{"backup", "export", below},
	} {
		_, err := s.run(args...)
		if said := fmt.Sprint(err); !strings.HasSuffix(said, "not a directory") {
			t.Errorf("%q: %s", args, said)
		}
	}
}

func TestSudoAdvice(t *testing.T) {
	for _, cause := range []syscall.Errno{syscall.EACCES, syscall.EPERM, syscall.EROFS, syscall.ENOSPC} {
		said := withSudoAdvice(&fs.PathError{Op: "mkdir", Path: "/data", Err: cause}).Error()
		if want := cause == syscall.EACCES && os.Geteuid() != 0; strings.Contains(said, "sudo") != want || !strings.Contains(said, cause.Error()) {
			t.Errorf("user %d: %s", os.Geteuid(), said)
		}
	}
}
