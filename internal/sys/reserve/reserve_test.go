package reserve

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestSize(t *testing.T) {
	for name, mib := range map[string]struct{ total, database, comingWAL, want int64 }{
		"a large disk":              {100_000, 2000, 300, 3024},
		"a quarter of a small one":  {2000, 10, 300, 510},
		"a small database":          {100_000, 10, 300, 512},
		"with all its WAL files":    {100_000, 10, -60, 212},
		"the WAL has yet to grow":   {800, 10, 300, 310},
		"the WAL has grown":         {800, 10, -60, 210},
		"a tiny disk keeps backups": {300, 1, 300, 151},
		"the next WAL file":         {150, 1, 0, 97},
	} {
		if got := size(mib.total<<20, mib.database<<20, mib.comingWAL<<20) >> 20; got != mib.want {
			t.Errorf("%s: %d MiB, want %d", name, got, mib.want)
		}
	}
}

func TestLeave(t *testing.T) {
	for name, tt := range map[string]struct {
		disk
		reserved, need int64
		refused        bool
	}{
		"it just fits":    {disk{total: 9, free: 5}, 3, 2, false},
		"a byte too many": {disk{total: 9, free: 5}, 3, 3, true},
		"few inodes":      {disk{total: 9, free: 5, fewInodes: true}, 3, 0, true},
		"not etcd's disk": {disk{total: 9, fewInodes: true}, 0, 3, false},
		"not measured":    {disk{}, 3, 3, false},
	} {
		if err := tt.leave(tt.reserved, tt.need); Refused(err) != tt.refused || errors.Is(err, ErrNoRoom) != tt.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestShares(t *testing.T) {
	d := disk{device: 1, total: 9e9, free: 5e9}
	for other, want := range map[disk]bool{
		{device: 1}: true,
		{device: 2, total: 9e9, free: 5e9 - 4096}: true,
		{device: 2, total: 9e9, free: 6e9}:        false,
		{device: 2, total: 8e9, free: 5e9}:        false,
	} {
		if d.shares(other) != want {
			t.Errorf("%+v: want %t", other, want)
		}
	}
}

func TestAnEmptyDataDirectoryHasNoReserve(t *testing.T) {
	e := Etcd{DataDir: t.TempDir()}
	d, snap := measure(filepath.Join(e.DataDir, "not", "made")), filepath.Join(e.DataDir, "member", "snap")
	empty := d.reservedFor(e)
	err := errors.Join(os.MkdirAll(snap, 0o700), os.WriteFile(filepath.Join(snap, "db"), nil, 0o600))
	if used := d.reservedFor(e); err != nil || empty != 0 || used < Least {
		t.Errorf("%d without data and %d with it: %v", empty, used, err)
	}
}

func TestDiskFillsMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var full atomic.Bool
		rule := Rule(func(string, int64) error { return map[bool]error{true: ErrNoRoom}[full.Load()] })
		w := rule.Writer(io.Discard, "")
		_, before := w.Write(make([]byte, checkEvery))
		during := rule.During(t.Context(), "", func(ctx context.Context) error {
			full.Store(true)
			<-ctx.Done()
			return ctx.Err()
		})
		if _, after := w.Write([]byte{0}); before != nil || during != ErrNoRoom || after != ErrNoRoom {
			t.Errorf("before %v, during %v, after %v", before, during, after)
		}
	})
}
