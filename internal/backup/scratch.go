package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// scratchSpare is what temporary files leave free on a disk, where an etcd may need a WAL file.
const scratchSpare = walRoom

// Scratch downloads and checks a backup's database into a file without a name, on the file
// system of dir. progress is told the bytes so far. The caller closes the file.
func Scratch(ctx context.Context, st Store, b cluster.Backup, dir string, progress func(done int64)) (*os.File, error) {
	if err := roomFor(dir, b.Size+scratchSpare); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoRoom, err)
	}
	f, err := scratch.File(dir)
	if err != nil {
		return nil, err
	}
	if err := unpack(ctx, st, b, io.MultiWriter(&gentle{File: f}, &teller{tell: progress})); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Sparing runs work that writes temporary files in dir, and ends it with ErrNoRoom before the
// disk is full.
func Sparing(ctx context.Context, dir string, work func(context.Context) error) error {
	return leaving(ctx, scratchSpare/2, dir, work)
}

// CompleteIndex gives a database the Raft index of its manifest, if its etcd version did not
// record every entry.
func CompleteIndex(db string, b cluster.Backup) error { return completeIndex(db, b) }
