package etcd

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/datadir"
)

func TestCatchUpEntries(t *testing.T) {
	type file struct {
		index uint64
		size  int64
	}
	for name, row := range map[string]struct {
		log  []file
		want uint64
	}{
		"no log":                           {nil, 10_000},
		"one file, still written to":       {[]file{{0, 64 << 20}}, 10_000},
		"entries of 8 KB":                  {[]file{{0, 64 << 20}, {8192, 64 << 20}}, 16384},
		"entries of 8 KB now, of 1 before": {[]file{{0, 64 << 20}, {65536, 64 << 20}, {65536 + 8192, 64 << 20}}, 16384},
		"entries of 8 KB before, of 1 now": {[]file{{0, 64 << 20}, {8192, 64 << 20}, {65536, 64 << 20}}, 16384},
		"tiny entries":                     {[]file{{0, 64 << 20}, {500_000, 64 << 20}}, 50_000},
		"entries of 1 MB":                  {[]file{{0, 64 << 20}, {64, 64 << 20}}, 0},
		"an empty file":                    {[]file{{0, 0}, {64, 64 << 20}}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.MkdirAll(datadir.ToWALDir(dir), 0o700); err != nil {
				t.Fatal(err)
			}
			for i, f := range row.log {
				path := filepath.Join(datadir.ToWALDir(dir), fmt.Sprintf("%016x-%016x.wal", i, f.index))
				if err := os.WriteFile(path, nil, 0o600); err != nil {
					t.Fatal(err)
				}
				if err := os.Truncate(path, f.size); err != nil {
					t.Fatal(err)
				}
			}
			if got := CatchUpEntries(dir); got != row.want {
				t.Errorf("got %d, want %d", got, row.want)
			}
		})
	}
}
