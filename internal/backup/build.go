package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/datadir"
)

// build makes data directories around one database, which fill writes to the
// name it is given: one that is checked, or never had a hash. On an error the
// directories are gone again.
func build(ctx context.Context, into []Target, fill func(db string) error) (err error) {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	defer func() {
		for _, t := range into {
			if err != nil {
				err = errors.Join(err, os.RemoveAll(t.DataDir))
			}
		}
	}()
	if into[0].Settle != nil { // the token is part of what is planted, so the database comes first
		first := into[0].DataDir + ".settling"
		defer os.Remove(first)
		if into, err = settle(ctx, into, first, fill); err != nil {
			return err
		}
		fill = func(db string) error { return os.Rename(first, db) }
	}
	for _, t := range into {
		if err := plant(t); err != nil {
			return fmt.Errorf("building %s: %w", t.DataDir, err)
		}
	}
	if err := fill(newDB(into[0])); err != nil {
		return err
	}
	for i, t := range slices.Backward(into) { // the first last: the others copy from it
		if err := finish(ctx, t, newDB(into[0]), i > 0); err != nil {
			return fmt.Errorf("building %s: %w", t.DataDir, err)
		}
	}
	return context.Cause(ctx)
}

// settle fills db, and returns the targets with the token and the bump that follow from it.
func settle(ctx context.Context, into []Target, db string, fill func(db string) error) ([]Target, error) {
	if err := fill(db); err != nil {
		return into, err
	}
	token, bump, err := into[0].Settle(ctx, db)
	settled := slices.Clone(into)
	for i := range settled {
		settled[i].Token, settled[i].Bump = token, bump
	}
	return settled, err
}

// Rebuild builds the target's data directory from one that was restored without a bump, on the same
// file system. It moves the database and does not read it, so the time does not depend on its size.
func Rebuild(ctx context.Context, restored string, into Target) error {
	if err := vacant(into.DataDir); err != nil {
		return err
	}
	return build(ctx, []Target{into}, func(db string) error { return os.Rename(datadir.ToBackendFileName(restored), db) })
}

// newDB is where a target's database waits for its graft.
func newDB(t Target) string { return datadir.ToBackendFileName(t.DataDir) + ".new" }

func finish(ctx context.Context, t Target, db string, copied bool) error {
	if copied {
		if err := copyPaced(ctx, newDB(t), db); err != nil {
			return err
		}
	}
	if err := graft(newDB(t), t); err != nil || t.Scratch {
		return err
	}
	return syncTree(t.DataDir)
}

func copyPaced(ctx context.Context, dst, src string) error {
	in, err := os.Open(src)
	if err != nil {
		return err
	}
	defer in.Close()
	f, err := os.OpenFile(dst, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	out := newPaced(f)
	_, err = io.CopyBuffer(out, struct{ io.Reader }{&remember{r: in, ctx: ctx}}, make([]byte, 1<<20))
	return errors.Join(err, out.Close())
}
