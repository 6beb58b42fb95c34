package etcd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Data comes and goes by one rename, of the directory member: it is here or
// there, whole. What quorate notes about it, in small files next to it, is there
// before the data is, and goes after it.

// Beside is the directory for what is to become etcd's data, and for what was:
// a rename leads from there into the data directory and back. That is quorate's own
// directory dir, or one inside etcd's where that is elsewhere or mounted: its
// parent may be another disk, and not ours to write to.
func Beside(dir, etcdDir string) string {
	if filepath.Dir(filepath.Clean(etcdDir)) == filepath.Clean(dir) && sameMount(dir, etcdDir) {
		return dir
	}
	return within(etcdDir)
}

func within(etcdDir string) string { return filepath.Join(etcdDir, "quorate") }

// HoldsData says that there is something of etcd's in a data directory, or in one
// that is staged.
func HoldsData(etcdDir string) (bool, error) {
	_, err := os.Lstat(datadir.ToMemberDir(etcdDir))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// SetAside moves etcd's data to aside/<label>-<UTC time> in Beside and says where
// it is now. It deletes nothing, and nothing else ever does. etcd must not be
// running on it. A crash leaves the data here or there.
func SetAside(dir, etcdDir, label string, now time.Time) (_ string, err error) {
	defer failure.During(&err, "quarantining the data directory")
	aside := filepath.Join(Beside(dir, etcdDir), asideDir)
	if _, err := os.Lstat(datadir.ToMemberDir(etcdDir)); err != nil {
		return "", err
	}
	if err := durable.MkdirAll(aside, 0o700); err != nil {
		return "", err
	}
	label = strings.ReplaceAll(label, string(filepath.Separator), "_")
	base := filepath.Join(aside, label+"-"+now.UTC().Format("20060102T150405Z"))
	to := base
	for n := 2; ; n++ {
		err := os.Mkdir(to, 0o700)
		if err == nil {
			break
		} else if !errors.Is(err, fs.ErrExist) {
			return "", err
		}
		to = fmt.Sprintf("%s-%d", base, n)
	}
	err = move(to, etcdDir)
	if err == nil {
		err = dropNotes(etcdDir)
	}
	if holds, unread := HoldsData(to); !holds && unread == nil {
		err = errors.Join(err, os.RemoveAll(to)) // notes about what has stayed
	}
	return to, err
}

// Quarantined returns the paths of the data that SetAside has moved.
func Quarantined(dir, etcdDir string) (paths []string) {
	for _, place := range []string{dir, within(etcdDir)} {
		entries, _ := os.ReadDir(filepath.Join(place, asideDir)) // DiskReader reports one that cannot be read
		for _, e := range entries {
			path := filepath.Join(place, asideDir, e.Name())
			if holds, _ := HoldsData(path); holds {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// Install makes staged, which lies in Beside, etcd's data. What is there already,
// half-made before a first start, is set aside. A crash leaves the seed staged or
// installed, never a part of it.
func Install(dir, etcdDir, staged string, now time.Time) (err error) {
	defer failure.During(&err, "installing "+staged)
	if err := durable.MkdirAll(etcdDir, 0o700); err != nil {
		return err
	}
	there, err := HoldsData(etcdDir)
	if there {
		_, err = SetAside(dir, etcdDir, "unused", now)
	}
	if err == nil {
		err = dropNotes(etcdDir) // of another's data: the seed may have fewer
	}
	if err == nil {
		err = move(etcdDir, staged)
	}
	if err == nil {
		err = os.RemoveAll(staged) // its notes
	}
	return err
}

// move copies the notes, then renames the data: with it, all is there.
func move(to, from string) error {
	notes, err := notes(from)
	if err != nil {
		return err
	}
	for _, name := range notes {
		raw, err := os.ReadFile(filepath.Join(from, name))
		if err == nil {
			err = durable.WriteFile(filepath.Join(to, name), raw, 0o600)
		}
		if err != nil {
			return err
		}
	}
	if err := durable.SyncDir(filepath.Dir(to)); err != nil {
		return err
	}
	return durable.Rename(datadir.ToMemberDir(from), datadir.ToMemberDir(to))
}

// notes are the names of the files that quorate keeps in a data directory.
func notes(etcdDir string) (names []string, err error) {
	entries, err := os.ReadDir(etcdDir)
	return slice.Pick(entries, func(e os.DirEntry) (string, bool) {
		return e.Name(), e.Type().IsRegular() && strings.HasPrefix(e.Name(), "quorate")
	}), err
}

func dropNotes(etcdDir string) error {
	names, err := notes(etcdDir)
	for _, name := range names {
		err = errors.Join(err, os.Remove(filepath.Join(etcdDir, name)))
	}
	return errors.Join(err, durable.SyncDir(etcdDir))
}
