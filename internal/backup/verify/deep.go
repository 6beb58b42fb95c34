package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/input"
)

// check reads one backup, and for --deep restores it.
func (c *Job) check(ctx context.Context, st *archive.Archive, b cluster.Backup, v *Verdict) error {
	c.does("checking %s, %s", b.Key, humanize.IBytes(uint64(b.StoredSize)))
	if !c.Deep {
		return backup.Verify(ctx, st.Sealed, b)
	}
	argv, err := c.server(ctx, b)
	if err != nil {
		return err
	}
	t := backup.Trial{Backup: b, Etcd: argv, Scratch: filepath.Join(cmp.Or(c.Scratch, os.TempDir()), backup.ProofDir), Compact: c.Compact, Revision: c.Revision}
	say := func(part string, done, total int64) {
		c.does("restoring %s: %d%% of the %s", b.Key, 100*done/max(total, 1), part)
	}
	t.Build = func(ctx context.Context, into backup.Target) error {
		defer c.does("starting etcd on the restored %s and hashing its keys", b.Key)
		into.Progress = func(done int64) { say("snapshot", done, b.Size) }
		if len(c.Keys) == 0 && !c.All {
			return withLog(ctx, st, b, say, into)
		}
		return backup.Restore(ctx, st.Sealed, b, into)
	}
	p, err := backup.Prove(ctx, t)
	if err == nil {
		v.Proof, v.Revision = &p, p.Revision
	}
	return err
}

// atFault returns the key of the snapshot or segment that made check fail, or "".
func (c *Job) atFault(ctx context.Context, st *archive.Archive, b cluster.Backup, err error) string {
	if errors.Is(err, backup.ErrDamaged) {
		return b.Key
	}
	if chain.IsBad(err) {
		if log, _ := c.verifyAfter(ctx, st, b); len(log) > 0 {
			return log[0].damaged
		}
	}
	return ""
}

// server is the etcd that serves what is restored: of its own minor, else the newest.
func (c *Job) server(ctx context.Context, b cluster.Backup) ([]string, error) {
	offers, err := etcd.OpenOffers(ctx, c.Etcd, cmp.Or(c.Scratch, os.TempDir()), nil)
	if err != nil {
		return nil, input.Bad(err)
	}
	wrote, _ := etcd.ParseVersion(b.Etcd) // zero is of no minor
	if same, found := offers.OfMinor(wrote); found {
		return same.Command(), nil
	}
	return offers.Newest().Command(), nil
}

// withLog restores the newest backup, b, and its log, chosen as a recovery chooses them. It
// never falls back to an older snapshot, and a broken log is damage. The build reads every byte.
func withLog(ctx context.Context, st *archive.Archive, b cluster.Backup, say replay.Progress, into backup.Target) error {
	choice, err := st.Choose(ctx, archive.Target{}, archive.List)
	if err == nil && choice.Plan.Base.Key != b.Key { // another was finished since b was listed
		choice, err = st.Choose(ctx, archive.Target{Snapshot: b.Key}, archive.List)
	}
	if err = cmp.Or(err, choice.Refusal(archive.BackupsRolledBack)); err != nil {
		return err
	}
	if broken := choice.Shortfall(archive.BrokenLog); broken != nil {
		return fmt.Errorf("%w: %w", chain.ErrDamaged, broken)
	}
	r, err := replay.Build(ctx, st.Source(), choice.Plan, say, into)
	return cmp.Or(err, r.Mismatch)
}
