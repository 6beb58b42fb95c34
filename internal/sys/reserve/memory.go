package reserve

import (
	"cmp"
	"fmt"
	"os"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/sys/limits"
	"github.com/quorate/quorate/internal/sys/scratch"
	"github.com/quorate/quorate/internal/sys/volume"
)

// ownMemory is replaced in tests.
var ownMemory = limits.OwnMemory

// CheckMemory is the Rule for files on a tmpfs, whose free space is only a limit: they must fit
// into the memory that can be spared beside etcd. It refuses nothing on a disk.
func CheckMemory(dir string, need int64) error {
	dir = cmp.Or(dir, os.TempDir())
	// A need of 0 asks whether files may go on growing.
	if !scratch.InMemory(volume.Nearest(dir)) || limits.FitsMemory(ownMemory(), uint64(max(need, 1))) == nil {
		return nil
	}
	// The text omits the free memory, so that a lasting refusal is logged once.
	if need > checkEvery {
		return fmt.Errorf("%w in %s: it is a tmpfs, and there is %w for %s", ErrNoRoom, dir, limits.ErrNoMemory, humanize.IBytes(uint64(need)))
	}
	return fmt.Errorf("%w in %s: it is a tmpfs, and there is %w", ErrNoRoom, dir, limits.ErrNoMemory)
}
