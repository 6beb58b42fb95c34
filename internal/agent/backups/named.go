package backups

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/store"
)

// backupAs is the leader's part of `backup create`. Without a name, retention applies to the snapshot.
func (bs *Backups) backupAs(ctx context.Context, name string) (cluster.Backup, error) {
	if name != "" {
		bs.naming.Lock()
		defer bs.naming.Unlock()
		if err := bs.mayName(ctx, name); err != nil {
			return cluster.Backup{}, err
		}
	}
	return bs.backupBy(ctx, bs.taker(), name)
}

func (bs *Backups) mayName(ctx context.Context, name string) error {
	all, err := bs.List(ctx)
	if err != nil && !errors.Is(err, backup.ErrUntrusted) && !errors.Is(err, backup.ErrDamaged) {
		return fmt.Errorf("checking that the name is free: %w", err)
	}
	if b, err := backup.ByName(all, name); err == nil {
		return node.Refused(fmt.Errorf("keep: the snapshot of %s is already named %s; choose another name, or run `quorate backup release %[2]s`", b.At.UTC().Format(time.RFC3339), name))
	}
	return nil
}

// Release leaves a named snapshot to retention, in both stores. A second store that fails now gets
// the release with the next snapshot that is copied.
func (bs *Backups) Release(ctx context.Context, name string) (cluster.Backup, error) {
	if bs.Store == nil {
		return cluster.Backup{}, fmt.Errorf("%w: this cluster has no store: set --store", control.ErrRefused)
	}
	b, err := backup.Release(ctx, bs.Sealed(), name)
	unknown := errors.Is(err, backup.ErrNoSuchName)
	if (err == nil || unknown) && bs.Copy != nil && bs.stores.CopyUnready() == nil {
		if copied, err := backup.Release(ctx, backup.Sealed(store.Lenient{Store: bs.Copy}, bs.Seal), name); err == nil && unknown {
			return copied, nil
		}
	}
	if unknown {
		err = node.Refused(err)
	}
	return b, err
}
