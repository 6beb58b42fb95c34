package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/reserve"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// Scratch downloads and checks a backup's database into a file without a name, on the file
// system of dir. progress is told the bytes so far. The caller closes the file.
func Scratch(ctx context.Context, st Store, b cluster.Backup, dir string, progress func(done int64)) (*os.File, error) {
	if err := reserve.CheckScratch(dir, b.Size); err != nil {
		return nil, err
	}
	f, err := scratch.File(dir)
	if err != nil {
		return nil, err
	}
	to := reserve.Rule(reserve.CheckScratch).Writer(&gentle{File: f}, dir)
	if err := unpack(ctx, st, b, io.MultiWriter(to, &teller{tell: progress})); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Sparing runs work that writes temporary files in dir, and ends it with ErrNoRoom when it
// reaches etcd's reserve.
func Sparing(ctx context.Context, dir string, work func(context.Context) error) error {
	return reserve.Rule(reserve.CheckScratch).During(ctx, dir, work)
}

// WithTempAdvice adds the way out if the system's temporary directory is full or read-only.
func WithTempAdvice(err error) error {
	if isUnusable := errors.Is(err, ErrNoRoom) || errors.Is(err, syscall.EROFS); !isUnusable || strings.Contains(err.Error(), "set TMPDIR") {
		return err
	}
	return fmt.Errorf("%w; set TMPDIR to a directory on a disk with more free space", err)
}

// ScratchTarget is for a restore that no etcd will serve.
func ScratchTarget(dir string) Target {
	const url = "http://localhost:2380"
	return Target{DataDir: dir, Name: "trial", PeerURL: url, InitialCluster: "trial=" + url, Token: "trial", Scratch: true}
}
