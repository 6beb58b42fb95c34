package etcd

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/format"
	"github.com/quorate/quorate/internal/sys/slice"
)

// What quorate keeps on a disk: the stamp inside etcd's data directory, which
// goes where the data goes, and beside it what must outlive the data.
const (
	// StampFile, in the data directory, says which epoch its data is of.
	StampFile = "quorate.json"
	diskFile  = "disk.json"
	spentFile = "spent.json"
	asideDir  = "aside"
	memberDir = "member" // in the data directory: all that is etcd's
)

// StateFiles returns the paths of the JSON files that this package keeps.
func StateFiles(dir, etcdDir string) []string {
	return []string{filepath.Join(dir, diskFile), filepath.Join(dir, spentFile), filepath.Join(dir, pidFile), filepath.Join(dir, addressFile), filepath.Join(etcdDir, StampFile)}
}

type diskNote struct {
	ID string `json:"id"`
}

// DiskReader reads what a node knows of its data directory, over and over:
// a log it has read before it reads on from there. Not for concurrent use.
type DiskReader struct {
	dir     string
	etcdDir string
	wal     walReader
	err     error // of the last Read

	last atomic.Pointer[walCursor] // where the last Read ended, for Refresh
}

// NewDiskReader reads quorate's directory dir and etcd's data directory.
func NewDiskReader(dir, etcdDir string) *DiskReader {
	return &DiskReader{dir: dir, etcdDir: etcdDir, wal: walReader{dir: datadir.ToWALDir(etcdDir)}}
}

// ReadDisk reads them once.
func ReadDisk(dir, etcdDir string) cluster.Disk { return NewDiskReader(dir, etcdDir).Read() }

// Read never fails: what it cannot read or make sense of is DiskUnread with
// the reason in Detail, and whoever decides waits. It takes no locks and may
// run beside etcd.
func (r *DiskReader) Read() cluster.Disk {
	var d cluster.Disk
	if r.err = r.read(&d); r.err != nil {
		d.State, d.Detail = cluster.DiskUnread, r.err.Error()
	}
	r.last.Store(new(r.wal.at))
	return d
}

// Refresh updates d, from an earlier Read, to where the same member's log ends now and how far it
// is committed. If that cannot be read, it leaves d unchanged and returns false. It may run
// concurrently with the other methods.
func (r *DiskReader) Refresh(d *cluster.Disk) bool {
	at := r.last.Load()
	if at == nil || d.State != cluster.DiskData {
		return false
	}
	wal := walReader{dir: datadir.ToWALDir(r.etcdDir), at: *at}
	wal.at.end.snapshots = slices.Clone(at.end.snapshots)
	if wal.advance() != nil || cluster.MemberID(wal.at.end.memberID) != d.MemberID {
		return false
	}
	last := wal.at.end.last()
	d.Term, d.Index, d.Commit = last.Term, last.Index, min(wal.at.end.commit, last.Index)
	return true
}

func (r *DiskReader) read(d *cluster.Disk) error {
	var note diskNote
	if _, err := readJSON(filepath.Join(r.dir, diskFile), &note); err != nil {
		return err
	}
	d.ID = note.ID
	if _, err := readJSON(filepath.Join(r.dir, spentFile), &d.Spent); err != nil {
		return err
	}
	for _, place := range []string{r.dir, within(r.etcdDir)} { // both, whatever Beside says now
		aside, err := os.ReadDir(filepath.Join(place, asideDir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		d.Aside = append(d.Aside, slice.Map(aside, fs.DirEntry.Name)...)
	}
	stamp, stamped, err := ReadStamp(r.etcdDir)
	if err != nil {
		return err
	}
	if stamped {
		d.Stamp = &stamp
	}
	if err := readClone(r.etcdDir, d); err != nil {
		return err
	}
	return r.readData(d)
}

// readData tells data, nothing, and what is neither apart.
func (r *DiskReader) readData(d *cluster.Disk) error {
	for _, path := range []string{r.etcdDir, datadir.ToMemberDir(r.etcdDir), datadir.ToWALDir(r.etcdDir), datadir.ToSnapDir(r.etcdDir)} {
		if err := noDanglingLink(path); err != nil {
			return err
		}
	}
	names, err := segments(datadir.ToWALDir(r.etcdDir))
	if err != nil {
		return err
	}
	if len(names) == 0 {
		if err := noTrace(r.etcdDir); err != nil {
			return blameData(err)
		}
		d.State = cluster.DiskEmpty
		return nil
	}
	end, err := r.wal.read()
	switch {
	case err != nil:
		return blameData(fmt.Errorf("reading etcd's WAL: %w", err))
	case end.metadata == nil:
		return badData{errors.New("etcd's WAL has no metadata")}
	}
	if _, err := os.Stat(datadir.ToBackendFileName(r.etcdDir)); errors.Is(err, fs.ErrNotExist) {
		return badData{fmt.Errorf("there is a WAL but no database: %w", err)}
	} else if err != nil {
		return err
	}
	last := end.last()
	d.State = cluster.DiskData
	d.ClusterID, d.MemberID = cluster.ClusterID(end.clusterID), cluster.MemberID(end.memberID)
	d.Term, d.Index = last.Term, last.Index
	if end.torn {
		d.Detail = "the WAL's last record is torn; the records before it are used"
	}
	return nil
}

// errCreating is the state of a first start: etcd holds its database and has no WAL yet.
var errCreating = errors.New("etcd is still creating its files")

// noTrace finds no sign that a directory without a log ever held data. Votes
// are in the log alone, so a log deleted by hand before its first entry was
// applied leaves no sign: the spent identities guard against that. A first
// start makes the database before the log, and an etcd that cannot reach its
// cluster stops in between: so a database in which nothing was ever applied is
// no trace. Any other database, and any snapshot, is.
func noTrace(etcdDir string) error {
	entries, err := os.ReadDir(filepath.Dir(datadir.ToBackendFileName(etcdDir)))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		switch {
		case e.Name() == filepath.Base(datadir.ToBackendFileName(etcdDir)):
			if err := newborn(datadir.ToBackendFileName(etcdDir)); errors.Is(err, bolterrors.ErrTimeout) {
				return errCreating
			} else if err != nil {
				return fmt.Errorf("there is a database but no WAL: %w", err)
			}
		case strings.Contains(e.Name(), ".snap"):
			return fmt.Errorf("there is a snapshot, %s, but no WAL", e.Name())
		}
	}
	return nil
}

// newborn says why a database is not one that etcd made and never used.
func newborn(path string) error {
	if info, err := os.Stat(path); err == nil && info.Size() == 0 {
		return nil
	}
	return inDatabase(path, func(tx *bolt.Tx) error {
		if meta := tx.Bucket([]byte("meta")); meta != nil && len(meta.Get([]byte("consistent_index"))) > 0 {
			return errors.New("it has applied Raft entries")
		}
		for _, name := range []string{"key", "members", "lease", "authUsers"} {
			if b := tx.Bucket([]byte(name)); b != nil {
				if k, _ := b.Cursor().First(); k != nil {
					return fmt.Errorf("its bucket %q is not empty", name)
				}
			}
		}
		return nil
	})
}

// Removed says that a stopped etcd's own data tells that the member has been
// removed: etcd writes that down when it applies a removal, for ever. A database
// that a running etcd holds is not waited for: that is an error.
func Removed(etcdDir string, id cluster.MemberID) (bool, error) {
	removed := false
	err := inDatabase(datadir.ToBackendFileName(etcdDir), func(tx *bolt.Tx) error {
		if b := tx.Bucket([]byte("members_removed")); b != nil {
			removed = b.Get([]byte(id.String())) != nil
		}
		return nil
	})
	if err != nil {
		return false, fmt.Errorf("reading whether member %s has been removed: %w", id, err)
	}
	return removed, nil
}

// inDatabase reads a database that no etcd holds; one that is held, or is none,
// is an error. So is a damaged one: bbolt panics over a bad page, and a file that
// was cut short faults, which would end the agent in each of its rounds.
func inDatabase(path string, read func(*bolt.Tx) error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%s is damaged: %v", path, p)
		}
	}()
	if info, err := os.Stat(path); err == nil && info.IsDir() { // bbolt would call it an invalid database
		return &fs.PathError{Op: "open", Path: path, Err: syscall.EISDIR}
	}
	db, err := bolt.Open(path, 0, &bolt.Options{ReadOnly: true, Timeout: 100 * time.Millisecond})
	if err != nil {
		return err
	}
	defer db.Close()
	return db.View(read)
}

// noDanglingLink refuses a link into nowhere, which a missing file system
// leaves: a disk that is not mounted is not empty.
func noDanglingLink(path string) error {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	_, err := os.Stat(path)
	return err
}

// EnsureDiskID gives the disk's nonce, made durably at the first call; later ones
// write nothing, and need no room. It is lost when the disk is, and by nothing else.
func EnsureDiskID(dir string) (string, error) {
	path := filepath.Join(dir, diskFile)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if err := nameDisk(path); err != nil {
			return "", fmt.Errorf("assigning the disk ID: %w", err)
		}
	}
	var note diskNote
	if _, err := readJSON(path, &note); err != nil {
		return "", fmt.Errorf("assigning the disk ID: %w", err)
	}
	if note.ID == "" {
		return "", fmt.Errorf("assigning the disk ID: %s contains no ID", path)
	}
	return note.ID, nil
}

// nameDisk writes a nonce, unless another has been faster.
func nameDisk(path string) error {
	b, err := format.Marshal(diskNote{ID: rand.Text()})
	if err == nil {
		err = durable.MkdirAll(filepath.Dir(path), 0o700)
	}
	if err == nil {
		err = durable.CreateFile(path, b, 0o600)
	}
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

// MarkSpent records durably that this disk starts an etcd under an identity:
// call it before the first start. Marking twice is marking once.
func MarkSpent(dir, identity string) (err error) {
	defer failure.During(&err, "recording member identity "+identity+" as used")
	var spent []string
	if _, err := readJSON(SpentPath(dir), &spent); err != nil || slices.Contains(spent, identity) {
		return err
	}
	return ReplaceSpent(dir, append(spent, identity))
}

// ReadStamp reads the data directory's metadata; ok is false if it has none.
func ReadStamp(etcdDir string) (stamp cluster.Stamp, ok bool, err error) {
	ok, err = readJSON(filepath.Join(etcdDir, StampFile), &stamp)
	return stamp, ok, err
}

// WriteStamp says in the data directory which epoch its data belongs to; it
// makes the directory when there is none.
func WriteStamp(etcdDir string, stamp cluster.Stamp) error {
	err := durable.MkdirAll(etcdDir, 0o700)
	if err == nil {
		err = format.WriteFile(filepath.Join(etcdDir, StampFile), stamp, 0o600)
	}
	if err != nil {
		return fmt.Errorf("writing the data directory metadata: %w", err)
	}
	return nil
}

// readJSON reads a file into v; false when there is none.
func readJSON(path string, v any) (bool, error) {
	b, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	}
	if err := format.Unmarshal(b, v); err != nil {
		return false, fmt.Errorf("reading %s: %w", path, err)
	}
	return true, nil
}
