package recovery

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/durable"
)

// preparedFor is how long a prepared restore takes up disk space if no switch follows. After a
// later switch the node restores again.
const preparedFor = 30 * time.Minute

// PrepareRewind implements control.Agent.
func (rc *Recovery) PrepareRewind(ctx context.Context, next cluster.Charter) error {
	if _, named := next.Founder(rc.Name); !named || rc.Store == nil || next.Epoch != rc.Ledger.Facts().Charter.Value().Epoch+1 {
		return node.Refused(errors.New("the bootstrap record does not name this node for the next epoch"))
	}
	rc.preparing.Lock()
	defer rc.preparing.Unlock()
	for _, old := range namedIn([]string{rc.Beside()}, preparedPrefix) {
		if err := discardDir(old); err != nil {
			return err
		}
	}
	dir := rc.preparedDir(next)
	time.AfterFunc(preparedFor, func() { _ = discardDir(dir) }) // else at the agent's next start
	return rc.stageAs(next, dir+".partial", dir, func(t backup.Target) (v cluster.Version, err error) {
		t.Sparing = true
		err = afterRestoreTest(ctx, rc.DataDir, func() (err error) {
			v, err = rc.buildSeed(ctx, next.Seed, t)
			return err
		})
		return v, err
	})
}

// discardDir renames a directory before it deletes it, so that nobody installs a part of it.
func discardDir(dir string) error {
	if err := os.Rename(dir, dir+".old"); err != nil {
		return err
	}
	return os.RemoveAll(dir + ".old")
}

// preparedDir names the restore by what it is built from, so that no other record uses it.
func (rc *Recovery) preparedDir(c cluster.Charter) string {
	sum := sha256.Sum256(fmt.Append(nil, c.Nonce, c.Token, c.Founders, c.Seed.SHA256, c.Seed.Log.SHA256, c.Seed.Rewind, c.Seed.Bump))
	return filepath.Join(rc.Beside(), fmt.Sprintf("%s%x", preparedPrefix, sum[:8]))
}

// Trial restores the cluster as it was at cut into a scratch directory, returns what it held,
// and deletes it. It refuses whatever `quorate restore` refuses, but the caller checks a time after the store's end.
func (rc *Recovery) Trial(ctx context.Context, cut replay.Cut) (r replay.Result, c backup.Contents, err error) {
	st := rc.archive()
	if err := durable.MkdirAll(rc.Beside(), 0o700); err != nil {
		return r, c, err
	}
	into := backup.ScratchTarget(filepath.Join(rc.Beside(), partialPrefix+"trial"))
	into.Sparing = true
	defer os.RemoveAll(into.DataDir)
	_, err = st.Restore(ctx, archive.Target{Cut: cut, Live: true}, func(p replay.Plan) error {
		err := afterRestoreTest(ctx, rc.DataDir, func() (err error) {
			r, err = rc.Builder.Build(ctx, st.Source(), p, rc.restoring(), into)
			return err
		})
		return cmp.Or(err, archive.Incomplete(r))
	})
	if err == nil {
		c, err = backup.Inspect(datadir.ToBackendFileName(into.DataDir))
	}
	return r, c, st.WithRanges(ctx, err)
}
