// Package reserve keeps space free for etcd on its disk. Whatever quorate writes in bulk asks here
// first, and again while it writes. Restoring etcd's own data in a recovery does not.
package reserve

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/dustin/go-humanize"
)

const (
	// Least is the smallest reserve. etcd allocates its next WAL file in advance, and exits if it cannot.
	Least = 96 << 20
	// ample is the most that is kept for growth.
	ample = 1 << 30
	// leastGrowth is kept for an empty database whose WAL has all its files.
	leastGrowth = 192 << 20
	// A WAL grows to walFiles: five that etcd retains, one that it has yet to purge, and the next.
	walFile, walFiles = 64_000_000, 7
	// leastInodes are kept too, because each log segment in a directory store is a file.
	leastInodes = 200
)

// size is the reserve on a file system of total bytes. It holds a copy of the database, for a
// defragmentation or the leader's snapshot, and growth. That follows the database's size, so that a
// small cluster on a crowded disk keeps its backups. It is at most a quarter of the file system,
// or half for the WAL files that etcd has yet to create.
func size(total, database, comingWAL int64) int64 {
	growth := min(database+max(comingWAL, 0)+leastGrowth, total/4, ample)
	return database + max(Least, growth, min(total/2, comingWAL))
}

// AfterRestore is the reserve beside an etcd that has just started on a restored database, with two WAL files.
func AfterRestore(total, database int64) int64 { return size(total, database, (walFiles-2)*walFile) }

// Etcd is where an etcd writes. WALDir is empty unless it is outside DataDir.
type Etcd struct{ DataDir, WALDir string }

// protected belongs to the process, so that no store or temporary file can be opened without it.
var protected atomic.Pointer[func() []Etcd]

// Protect names the etcds beside which this process runs, in place of any named before.
func Protect(all ...Etcd) { ProtectFound(func() []Etcd { return all }) }

// ProtectFound is Protect for etcds that find looks up. Every check calls it.
func ProtectFound(find func() []Etcd) { protected.Store(&find) }

// ErrNoRoom is wrapped by every refusal.
var ErrNoRoom = errors.New("not enough free space")

// ErrKept is also wrapped if the space is there, but belongs to etcd's reserve.
var ErrKept = errors.New("must stay free for etcd")

// Refused reports that err is a refusal by a Rule.
func Refused(err error) bool { return errors.Is(err, ErrKept) }

// A Rule says why need more bytes may not be written in dir, or returns nil. A directory that
// cannot be measured passes, so that the write reports what is wrong with it.
type Rule func(dir string, need int64) error

// Check is the Rule for lasting files. It refuses nothing on a disk that etcd does not use.
func Check(dir string, need int64) error {
	d := measure(dir)
	return d.leave(d.reserved(), need)
}

// CheckScratch is the Rule for temporary files. They leave Least on any disk, because a command
// cannot find every etcd. On a tmpfs they must pass CheckMemory too.
func CheckScratch(dir string, need int64) error {
	d := measure(dir)
	return cmp.Or(CheckMemory(dir, need), d.leave(max(d.reserved(), Least), need))
}

// CheckRestore is the Rule for a database that is restored beside etcd: Check and CheckMemory.
func CheckRestore(dir string, need int64) error {
	return cmp.Or(CheckMemory(dir, need), Check(dir, need))
}

// checkRecovery is the Rule for what a recovery waits for.
func checkRecovery(dir string, need int64) error {
	d := measure(dir)
	return d.leave(min(d.reserved(), Least), need)
}

func (d disk) leave(reserved, need int64) error {
	return WithQuarantined(d.refusal(reserved, need), d.dir)
}

// refusal's text omits the free space, so that a lasting refusal is logged once.
func (d disk) refusal(reserved, need int64) error {
	switch {
	case d.total == 0 || reserved == 0:
	case d.free-reserved < need && need > checkEvery:
		return fmt.Errorf("%w in %s: %s are needed, and another %s %w", ErrNoRoom, d.dir, humanize.IBytes(uint64(need)), humanize.IBytes(uint64(reserved)), ErrKept)
	case d.free-reserved < need:
		return fmt.Errorf("%w in %s: %s %w", ErrNoRoom, d.dir, humanize.IBytes(uint64(reserved)), ErrKept)
	case d.fewInodes:
		return fmt.Errorf("%w in %s: %d inodes %w", ErrNoRoom, d.dir, leastInodes, ErrKept)
	}
	return nil
}
