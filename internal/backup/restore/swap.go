package restore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/flock"
	"github.com/quorate/quorate/internal/sys/format"
)

// This file exchanges a Site's data by renames, and deletes nothing of the old. The data directory
// itself stays, because it is often a mount point. The directory member leaves first and arrives
// last, so that etcd never finds a database beside the other cluster's WAL.

// move is one rename.
type move struct{ from, to string }

// Quarantine is where the old data is. A field is empty if there was nothing to keep.
type Quarantine struct {
	DataDir string `json:"data_dir,omitempty"`
	WALDir  string `json:"wal_dir,omitempty"`
}

// workDir is on the file system of memberDir.
func (s Site) workDir() string { return filepath.Join(filepath.Dir(s.memberDir()), "quorate") }

// stagingDir holds the new data while it is built, and stagedWAL its separate WAL.
func (s Site) stagingDir() string { return filepath.Join(s.workDir(), "restoring") }
func (s Site) stagedWAL() string  { return s.WALDir + ".restoring" }

// pendingFile describes an exchange that has begun and not ended.
func (s Site) pendingFile() string { return filepath.Join(s.workDir(), "restore-pending.json") }

// QuarantineDir holds every quarantined copy of the directory member.
func (s Site) QuarantineDir() string { return filepath.Join(s.workDir(), "aside") }

func (s Site) quarantine(name string) (q Quarantine) {
	if q.DataDir = filepath.Join(s.QuarantineDir(), name); s.WALDir != "" {
		q.WALDir = s.WALDir + "." + name // its disk may be another, and etcd may delete what is inside it
	}
	return q
}

// open creates the directories for the new data, and keeps other restores out until release, which
// removes what is left of the new data.
func (s Site) open() (release func(), err error) {
	made := missing(s.workDir())
	if err := durable.MkdirAll(s.workDir(), 0o700); err != nil {
		return nil, err
	}
	if err := s.handOverParents(made); err != nil {
		return nil, err
	}
	lock, err := os.Open(s.workDir())
	if err != nil {
		return nil, err
	}
	if errors.Is(flock.File(lock, 0), flock.ErrHeld) {
		lock.Close()
		return nil, fmt.Errorf("another restore is running in %s; wait for it to finish", s.DataDir)
	}
	clear := func() (err error) {
		if s.WALDir != "" {
			err = errors.Join(os.RemoveAll(s.stagedWAL()), os.RemoveAll(s.stagedWAL()+".tmp")) // see etcd.CopyDir
		}
		return errors.Join(err, os.RemoveAll(s.stagingDir()))
	}
	release = func() {
		_ = clear()                // the next run tries again
		_ = os.Remove(s.workDir()) // only if it is empty
		lock.Close()
	}
	if err = clear(); err == nil {
		err = os.Mkdir(s.stagingDir(), 0o700)
	}
	if err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// handOverParents gives etcd's user the directories that were made from top down, and an empty data directory.
func (s Site) handOverParents(top string) error {
	dataDir := filepath.Dir(s.workDir())
	if entries, _ := os.ReadDir(dataDir); top == s.workDir() && (len(entries) == 1 || len(entries) == 2 && entries[0].Name() == "lost+found") {
		top = dataDir // a new disk
	}
	top = cmp.Or(top, s.workDir())
	for dir := s.workDir(); len(dir) >= len(top); dir = filepath.Dir(dir) {
		if err := s.chown(dir); err != nil {
			return err
		}
	}
	return nil
}

func (s Site) chown(path string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	return os.Lchown(path, s.Owner.UID, s.Owner.GID)
}

// prepare finishes a staged data directory: it moves a separate WAL to its disk, and gives all to etcd's user.
func (s Site) prepare(staged string) error {
	trees := []string{s.stagingDir()}
	if s.WALDir != "" {
		wal := datadir.ToWALDir(staged)
		if err := etcd.CopyDir(s.stagedWAL(), wal); err != nil {
			return fmt.Errorf("writing the new WAL: %w", err)
		}
		if err := errors.Join(os.RemoveAll(wal), os.Symlink(s.WALLink, wal), durable.SyncDir(filepath.Dir(wal))); err != nil { // the agent needs the link
			return err
		}
		trees = append(trees, s.stagedWAL())
	}
	for _, tree := range trees {
		err := filepath.WalkDir(tree, func(path string, _ fs.DirEntry, err error) error { return errors.Join(err, s.chown(path)) })
		if err != nil {
			return fmt.Errorf("giving the new data to etcd's user: %w", err)
		}
	}
	return nil
}

// exchange is the renames that put a prepared directory in place.
type exchange struct {
	name  string // of the quarantine that has the old data afterwards
	moves []move
}

// planExchange goes on with the quarantine of an interrupted exchange, so that the old database and its WAL stay a pair.
func (s Site) planExchange(staged string, now time.Time) (x exchange) {
	fresh := "before-restore-" + now.UTC().Format("20060102T150405Z")
	for n, base := 2, fresh; exist(s.quarantine(fresh).DataDir) || exist(s.quarantine(fresh).WALDir); n++ {
		fresh = fmt.Sprint(base, "-", n)
	}
	x.name = fresh
	if pending := s.pending().Quarantine; pending != "" && !s.HoldsData() {
		x.name = pending
	}
	old := s.quarantine(x.name)
	if s.HoldsData() {
		x.moves = append(x.moves, move{s.memberDir(), datadir.ToMemberDir(old.DataDir)})
	}
	if s.WALDir != "" {
		if exist(old.WALDir) { // what is in its place is the interrupted run's
			old = s.quarantine(fresh)
		}
		if exist(s.WALDir) {
			x.moves = append(x.moves, move{s.WALDir, old.WALDir})
		}
		x.moves = append(x.moves, move{s.stagedWAL(), s.WALDir})
	}
	x.moves = append(x.moves, move{datadir.ToMemberDir(staged), s.memberDir()})
	return x
}

// pendingExchange is the content of pendingFile. It has the WAL's place, because the link to that is in quarantine.
type pendingExchange struct {
	Quarantine string `json:"quarantine"`
	WALDir     string `json:"wal_dir,omitempty"`
	WALLink    string `json:"wal_link,omitempty"`
}

// pending returns the zero value if no exchange was interrupted.
func (s Site) pending() (p pendingExchange) {
	raw, _ := os.ReadFile(s.pendingFile())
	if format.Unmarshal(raw, &p) != nil || p.Quarantine != filepath.Base(p.Quarantine) {
		return pendingExchange{}
	}
	return p
}

// carryOut leaves pendingFile for the caller to remove, once it has told where the old data is.
func (s Site) carryOut(x exchange) error {
	if s.HoldsData() {
		dir := s.quarantine(x.name).DataDir
		if err := errors.Join(durable.MkdirAll(dir, 0o700), s.chown(s.QuarantineDir()), s.chown(dir)); err != nil {
			return err
		}
	}
	if err := format.WriteFile(s.pendingFile(), pendingExchange{x.name, s.WALDir, s.WALLink}, 0o600); err != nil {
		return err
	}
	for _, m := range x.moves {
		err := durable.Rename(m.from, m.to)
		if err == nil {
			err = s.kept(x.name).linkWAL()
		}
		if err != nil {
			return fmt.Errorf("%w; do not start etcd, and run this command again", err)
		}
	}
	return nil
}

// linkWAL makes a quarantined directory whole. Its own link leads to the place that the new WAL takes.
func (q Quarantine) linkWAL() error {
	link := datadir.ToWALDir(q.DataDir)
	if q.DataDir == "" || q.WALDir == "" || SamePath(q.WALDir, link) {
		return nil
	}
	if os.Remove(link) != nil && exist(link) { // a directory from before --wal-dir
		_ = os.Rename(link, link+".unused") // else Symlink fails
	}
	return errors.Join(os.Symlink(q.WALDir, link), durable.SyncDir(filepath.Dir(link)))
}

// kept returns what a quarantine holds.
func (s Site) kept(name string) (q Quarantine) {
	places := s.quarantine(name)
	if exist(places.WALDir) {
		q.WALDir = places.WALDir
	}
	if exist(datadir.ToMemberDir(places.DataDir)) {
		q.DataDir = places.DataDir
	}
	return q
}
