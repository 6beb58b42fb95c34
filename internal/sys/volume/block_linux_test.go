package volume

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestBlockSize(t *testing.T) {
	for name, fs := range map[string]unix.Statfs_t{
		"virtiofs":         {Bsize: 1 << 20, Frsize: 4096},
		"without a Frsize": {Bsize: 4096},
	} {
		if got := BlockSize(&fs); got != 4096 {
			t.Errorf("%s: %d", name, got)
		}
	}
}
