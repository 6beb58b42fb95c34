package etcd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/sys/volume"
)

// The search inside the data directories is bounded, because it runs in the agent's loop.
const (
	searchDepth = 4   // as in bitnami/etcd/data/member
	searchDirs  = 500 // the shallowest first
)

// usualDirs are the names that etcd, distributions and charts give etcd's data directory.
var usualDirs = []string{"data", "default", "default.etcd", "etcd"}

// snapshotDirs are where NetApp, Snapper and ZFS show a volume's earlier states, which nobody can move away.
var snapshotDirs = []string{".snapshot", ".snapshots", ".zfs"}

// ownPrefixes begin the names under which quorate restores data.
var ownPrefixes = []string{"staged-", "staging-", "seed-scratch-", "rewind-", "unpacked-", "quorate-scratch-", "quorate-proof"}

// OtherData returns the member directory of etcd data that this node would not use, or "". It looks
// inside quorate's directory dir and etcdDir, and in the usual places next to them.
func OtherData(dir, etcdDir string) string {
	if found := OtherDataInside(dir, etcdDir); found != "" {
		return found
	}
	for _, parent := range slices.Compact([]string{filepath.Dir(dir), filepath.Dir(etcdDir)}) {
		places := []string{parent}
		for _, name := range usualDirs {
			places = append(places, filepath.Join(parent, name), filepath.Join(parent, "etcd", name))
		}
		if i := slices.IndexFunc(places, func(place string) bool { return !volume.SameFile(place, etcdDir) && abandoned(place) }); i >= 0 {
			return datadir.ToMemberDir(places[i])
		}
	}
	return ""
}

// abandoned reports that a directory which is not this node's holds a stopped etcd's keys. A running etcd
// and another agent's data are a neighbour's. A package that was only installed leaves no keys.
func abandoned(etcdDir string) (hasKeys bool) {
	if _, err := os.Stat(filepath.Join(etcdDir, StampFile)); err == nil {
		return false
	}
	_ = inDatabase(datadir.ToBackendFileName(etcdDir), func(tx *bolt.Tx) error { // it fails while etcd runs
		if b := tx.Bucket([]byte("key")); b != nil {
			first, _ := b.Cursor().First()
			hasKeys = first != nil
		}
		return nil
	})
	return hasKeys
}

// OtherDataInside is OtherData without the places next to the directories. It leaves out quarantined and
// staged data. A directory with a usual name that this user cannot read counts, and the result says so.
func OtherDataInside(dir, etcdDir string) string {
	type place struct {
		path  string
		depth int
	}
	queue := []place{{etcdDir, 0}, {dir, 0}}
	for i := 0; i < min(len(queue), searchDirs); i++ {
		at := queue[i]
		entries, err := os.ReadDir(at.path)
		switch name := filepath.Base(at.path); {
		case errors.Is(err, fs.ErrPermission) && at.depth > 0 && (name == memberDir || slices.Contains(usualDirs, name)):
			return at.path + " (not readable)"
		case isMemberDir(at.path):
			return at.path
		case at.depth == searchDepth:
			continue
		}
		for _, e := range entries {
			path := filepath.Join(at.path, e.Name())
			isDir := e.IsDir() || e.Type()&fs.ModeSymlink != 0 && slices.Contains(usualDirs, e.Name())
			if isDir && !isOwnName(e.Name()) && !slices.Contains(snapshotDirs, e.Name()) &&
				!volume.SameFile(path, etcdDir) && !volume.SameFile(path, datadir.ToMemberDir(etcdDir)) {
				queue = append(queue, place{path, at.depth + 1})
			}
		}
	}
	return ""
}

func isOwnName(name string) bool {
	return name == asideDir || slices.ContainsFunc(ownPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

func isMemberDir(path string) bool {
	_, err := os.Stat(filepath.Join(path, "snap", "db"))
	logs, _ := segments(filepath.Join(path, "wal"))
	return err == nil || len(logs) > 0
}
