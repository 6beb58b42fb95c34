package replay

import (
	"context"
	"errors"
	"fmt"
	"os"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// Lookup returns a snapshot's exact revision and its wanted keys, through a temporary file in dir.
func Lookup(ctx context.Context, src Source, b cluster.Backup, dir string, say Progress, wanted func(key []byte) bool) (int64, []*mvccpb.KeyValue, error) {
	db, err := src.scratch(ctx, b, dir, say)
	if err != nil {
		return 0, nil, err
	}
	revision, found, err := keytable.Lookup(db, wanted, keysProgress(ctx, b, say))
	return revision, found, keysError(b, err)
}

// scratch returns a snapshot's database in a temporary file, which the caller closes.
func (s Source) scratch(ctx context.Context, b cluster.Backup, dir string, say Progress) (*os.File, error) {
	s.Log.Kept.Spare(2 * b.Size) // for the next snapshot, and the values that are written after it
	return s.Last.open(b.Key, func() (*os.File, error) {
		return backup.Scratch(ctx, s.Store, b, dir, func(done int64) { say("snapshot", done, b.Size) })
	})
}

func keysProgress(ctx context.Context, b cluster.Backup, say Progress) func(done int64) error {
	return func(done int64) error {
		say("keys", done, b.Size)
		return context.Cause(ctx)
	}
}

// keysError words an error of package keytable, or returns nil.
func keysError(b cluster.Backup, err error) error {
	if errors.Is(err, keytable.ErrUnreadable) {
		err = fmt.Errorf("%w: %w", backup.ErrDamaged, err)
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", b.Key, err)
	}
	return nil
}
