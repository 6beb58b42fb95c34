package restore

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// Result is what a restore says at its end.
type Result struct {
	replay.Result
	AsOf  time.Time     `json:"as_of"` // of the last write in it, or a little later
	Keys  int64         `json:"keys"`
	Took  time.Duration `json:"took"`
	Token string        `json:"token"`
	Bump  uint64        `json:"bump"`
	Dirs  []string      `json:"data_dirs"`
	// IsRepeat says that Token and Bump depend on the cluster's earlier restores.
	IsRepeat bool `json:"-"`
	// Voters are those of the cluster that was backed up with --backup-only, if they are known.
	Voters []cluster.Member `json:"-"`
}

// read calls use with the restored keys, and with their point before the bump.
func (r *Result) read(ctx context.Context, use func(cluster.Point, *keytable.Table) error) error {
	db, err := os.Open(datadir.ToBackendFileName(r.Dirs[0]))
	if err != nil {
		return err
	}
	keys, err := keytable.Load(db, r.Dirs[0], nil, func(int64) error { return context.Cause(ctx) })
	if err != nil {
		return err
	}
	defer keys.Close()
	return use(cluster.Point{Epoch: r.Plan.Base.Epoch, History: r.Plan.Base.History, Revision: r.Revision, Time: r.AsOf.UTC()}, keys)
}

// progressTo says how far a restore is, every few seconds.
func progressTo(out io.Writer) replay.Progress {
	var mu sync.Mutex
	last := time.Now()
	return func(what string, done, total int64) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(last) < 2*time.Second {
			return
		}
		last = time.Now()
		if what != "log" {
			done, total = done>>20, total>>20
		}
		fmt.Fprintf(out, "%s: %d of %d %s\n", what, done, total, map[string]string{"snapshot": "MiB", "keys": "MiB", "defragmenting": "MiB", "log": "segments"}[what])
	}
}

func (c *Job) result(r replay.Result, took time.Duration) Result {
	all := Result{Result: r, AsOf: r.Plan.Reaches(), Took: took, Token: c.settled.token, Bump: c.settled.bump, IsRepeat: c.settled.isRepeat}
	for _, t := range c.targets(c.To) {
		dir := t.DataDir
		if c.alone() {
			dir = c.To
		}
		all.Dirs = append(all.Dirs, filepath.Clean(dir))
	}
	return all
}
