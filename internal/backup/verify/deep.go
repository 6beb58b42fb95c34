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
	"github.com/quorate/quorate/internal/backup/seal"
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
			return withLog(st, b, archive.EtcdsOf(c.Etcd, c.Scratch), say)(ctx, into)
		}
		return backup.Restore(ctx, st.Sealed, b, into)
	}
	p, err := backup.Prove(ctx, st.Sealed, t)
	if err == nil {
		v.Proof, v.Revision = &p, p.Revision
	}
	return err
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

// withLog builds from a backup and all of the log behind it. A log that does not
// reach its end is damage here, though a restore could do with less.
func withLog(s *archive.Archive, b cluster.Backup, etcds replay.Etcds, say replay.Progress) func(context.Context, backup.Target) error {
	return func(ctx context.Context, into backup.Target) error {
		src := replay.Source{Store: s.Sealed, Log: s.Log, Cluster: s.Cluster, Etcds: etcds}
		plans, err := replay.Survey(ctx, src, replay.Cut{})
		if err != nil {
			return err
		}
		for _, p := range plans {
			switch {
			case p.Base.Key != b.Key:
			case p.Damage() != "":
				return fmt.Errorf("%w: %s", chain.ErrDamaged, p.Damage())
			default:
				_, err := replay.Build(ctx, src, []replay.Plan{p}, say, into)
				return err
			}
		}
		return backup.Restore(ctx, s.Sealed, b, into)
	}
}

// isDamage says that what is stored is to blame, and no store, key or disk.
func isDamage(err error) bool {
	for _, blame := range []error{backup.ErrDamaged, chain.ErrDamaged, chain.ErrGap, replay.ErrGap, replay.ErrDiverged, replay.ErrUnreplayable, seal.ErrUnsigned, seal.ErrForged} {
		if errors.Is(err, blame) {
			return true
		}
	}
	return false
}
