package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestLocalDirectoryIsPrivate(t *testing.T) {
	for _, root := range []fs.FileMode{0o700, 0o755, 0o775, 0o777 | fs.ModeSetgid} {
		dir := t.TempDir()
		if err := os.Chmod(dir, root); err != nil {
			t.Fatal(err)
		}
		s, err := Open(t.Context(), "file://"+dir, "c")
		if err == nil {
			err = errors.Join(s.Create(t.Context(), "a/b", nil), s.Put(t.Context(), "a/c", nil))
		}
		if err != nil || s.IsShared() {
			t.Fatal("want a local store: ", err)
		}
		for _, name := range []string{"c", "c/a", "c/a/b", "c/a/c"} {
			if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode().Perm()&0o077 != 0 {
				t.Errorf("below %s: %s: %v, %v", root, name, info.Mode(), err)
			}
		}
	}
}

func TestShareInheritsItsGroupsRights(t *testing.T) {
	defer func(real func(string) bool) { isLocal = real }(isLocal)
	isLocal = func(string) bool { return false }
	if !IsShared(t.TempDir()) {
		t.Error("a network share is not shared")
	}
	for root, want := range map[fs.FileMode][2]fs.FileMode{
		0o700:                 {0, 0o600},
		0o755:                 {0, 0o600},
		0o770:                 {0o770, 0o660},
		0o777 | fs.ModeSetgid: {0o770 | fs.ModeSetgid, 0o660},
	} {
		dir := t.TempDir()
		if err := os.Chmod(dir, root); err != nil {
			t.Fatal(err)
		}
		s, err := Open(t.Context(), "file://"+dir, "c")
		if err == nil {
			err = s.Create(t.Context(), "a/b", nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		sub, _ := os.Stat(filepath.Join(dir, "c", "a"))
		file, _ := os.Stat(filepath.Join(dir, "c", "a", "b"))
		if mode := sub.Mode() &^ fs.ModeDir; file.Mode() != want[1] || want[0] != 0 && mode != want[0] || want[0] == 0 && mode&0o027 != 0 {
			t.Errorf("below %s: %s and %s, want %s", root, sub.Mode(), file.Mode(), want)
		}
	}
}

func TestRemoveNewDirectories(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(t.Context(), "file://"+dir+"/new/store?create_dir=true", "c")
	if err != nil {
		t.Fatal(err)
	}
	for _, keep := range []bool{false, true} {
		if err := s.Put(t.Context(), "a/b", nil); err != nil {
			t.Fatal(err)
		}
		if !keep {
			_ = s.Delete(t.Context(), "a/b")
		}
		s.RemoveNewDirectories(t.Context())
		if left, _ := os.ReadDir(dir); len(left) > 0 != keep {
			t.Errorf("with an object %v: %v is left", keep, left)
		}
	}
}
