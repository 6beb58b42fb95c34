package backups

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/limits"
)

// proofFitsMemory says why a restore test may not start beside etcd, or returns nil. It has etcd
// count its keys only if the worst case does not fit.
func (bs *Backups) proofFitsMemory(ctx context.Context, c *etcd.Client, live etcd.Hash) error {
	fits := func(keys int64) error {
		return limits.FitsMemory(limits.OwnMemory(), backup.ProofMemory(bs.DataDir, bs.dbSize(), keys, live.Revision-live.Compact))
	}
	if fits(backup.UnknownKeys) == nil {
		return nil
	}
	keys, err := c.KeyCount(ctx, 0)
	if err != nil {
		return err
	}
	return fits(keys)
}

// skipped adds the remedy to a restore test's lack of memory or disk space.
func skipped(lack error) error {
	remedy := "free space, or enlarge the file system"
	if errors.Is(lack, limits.ErrNoMemory) {
		remedy = "add memory, or raise MemoryMax or the container's limit"
	}
	return fmt.Errorf("skipped to protect etcd: %w; %s; or set --backup-verify-interval 0 and run `quorate backup verify --deep` elsewhere", lack, remedy)
}
