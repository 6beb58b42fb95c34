// Package recovery builds the data that a new epoch starts from. It finds the best backup,
// restores it or a survivor's data into a staging directory, and installs that directory.
package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/durable"
)

// Parts are what a Recovery restores from, and whom it asks.
type Parts struct {
	node.Vault
	Builder  Builder // nil: logs are applied in child processes
	Ledger   interface{ Facts() plan.Ledger }
	Contents interface{ HearStored(cluster.Stored) }
	Backups  interface {
		MendLog(ctx context.Context, src replay.Source, b cluster.Backup, why string) bool
	}
	// EtcdFor finds the binary of a chosen etcd, and WriteRun records a version in a data directory.
	EtcdFor  func(context.Context, plan.EtcdChoice) (etcd.Candidate, error)
	WriteRun func(dir string, v cluster.Version) error
}

// Recovery is the state of this node's restores.
type Recovery struct {
	*node.Node
	Parts
	unpacked  unpacked
	spooled   spooled
	ahead     ahead
	vetoed    atomic.Bool  // a veto stands, so a search keeps nothing
	fetching  node.Turn    // held by a search that fills unpacked and spooled
	preparing node.Turn    // held while a rewind's restore is prepared
	seedFails seedFailures // of the loop alone
	crashes   crashes
	space     spaceWatch
}

// StateFiles are the JSON files that a Recovery keeps in the data directory.
var StateFiles = []string{seedFailsFile}

// New reads how often earlier agents have failed to restore. It writes nothing.
func New(n *node.Node, p Parts) *Recovery {
	p.Builder = cmp.Or(p.Builder, Builder(inChildren{}))
	return &Recovery{Node: n, Parts: p, seedFails: loadSeedFailures(n.Path(seedFailsFile)),
		crashes: crashes{kick: make(chan struct{}, 1)}}
}

func (rc *Recovery) archive() *archive.Archive {
	st := rc.Archive(rc.Store, rc.Seal)
	st.Etcds = archive.EtcdsAmong(rc.Offers)
	return st
}

// Close deletes what was downloaded or restored, and not used.
func (rc *Recovery) Close() {
	rc.ahead.current.Swap(nil).discard()
	rc.spooled.discard()
	rc.discard(rc.unpacked.Swap(nil))
}

// SeedFails returns how many restores for that epoch have failed in a row.
func (rc *Recovery) SeedFails(e cluster.Epoch) int { return rc.seedFails.of(e) }

// seedFailures counts the restores of a charter's seed that failed in a row: a
// founder that is started again after each must still come to say SeedFailed.
type seedFailures struct {
	Epoch cluster.Epoch      `json:"epoch"`
	Fails int                `json:"fails"`
	Fatal cluster.FatalEntry `json:"fatal_entry,omitzero"` // their cause, if it is one entry
}

func (s seedFailures) of(e cluster.Epoch) int {
	if s.Epoch != e {
		return 0
	}
	return s.Fails
}

// loadSeedFailures counts from none when the file is not there or makes no
// sense: the restore is tried more often.
func loadSeedFailures(path string) (s seedFailures) {
	if node.ReadJSON(path, &s) != nil {
		return seedFailures{}
	}
	return s
}

func (rc *Recovery) noteSeed(s seedFailures) {
	rc.seedFails = s
	if err := node.WriteJSON(rc.Path(seedFailsFile), s); err != nil {
		rc.Log.Warn("could not record the number of failed restores", "error", err)
	}
}

// RestoreSeed builds the staged directory from what the charter names: a
// snapshot, and the log up to an end that is the same for every founder.
func (rc *Recovery) RestoreSeed(ctx context.Context, c cluster.Charter) error {
	if c.Seed.Rewinds() && durable.Rename(rc.preparedDir(c), stagedDir(rc.Beside(), c.Epoch)) == nil {
		return nil
	}
	ctx, cancel := rc.whileWanted(ctx, c.Epoch)
	defer cancel()
	err := rc.stageFrom(ctx, c, backupSource(c.Seed), func(t backup.Target) (cluster.Version, error) { return rc.restoreBackup(ctx, c.Seed, t) })
	rc.noteSpace(c.Epoch, err)
	switch {
	case ctx.Err() != nil: // what was broken off says nothing about the seed
		return context.Cause(ctx)
	case archive.IsDamage(err), errors.Is(err, replay.ErrOtherMinor): // retrying here will not help
		rc.noteFailedSeed(ctx, c, err)
	case err == nil:
		rc.noteSeed(seedFailures{Epoch: c.Epoch})
	}
	return err
}

// restoreBackup is buildSeed from the snapshot that a search has unpacked, if there is one.
func (rc *Recovery) restoreBackup(ctx context.Context, seed cluster.Seed, t backup.Target) (cluster.Version, error) {
	rc.awaitSearch(ctx)
	t.Unpacked = rc.unpacked.Swap(nil)
	defer rc.discard(t.Unpacked)
	return rc.buildSeed(ctx, seed, t)
}

// noteFailedSeed counts a failed restore, and looks for the entry on which it has crashed.
func (rc *Recovery) noteFailedSeed(ctx context.Context, c cluster.Charter, cause error) {
	s := seedFailures{Epoch: c.Epoch, Fails: rc.seedFails.of(c.Epoch) + 1}
	if s.Fails > 1 {
		s.Fatal = rc.seedFails.Fatal
	}
	if errors.Is(cause, replay.ErrUnreplayable) && s.Fatal.Index == 0 {
		var err error
		s.Fatal, err = rc.fatalInStore(ctx, c.Seed)
		rc.WarnOnce("could not check whether one entry makes the restore crash", err)
	}
	rc.noteSeed(s)
}

// buildSeed restores a seed into the target and returns the etcd version to run on it.
func (rc *Recovery) buildSeed(ctx context.Context, seed cluster.Seed, t backup.Target) (v cluster.Version, err error) {
	b, err := backup.Seeded(ctx, rc.Sealed(), seed)
	if err != nil {
		return v, err
	}
	wrote, _ := cluster.ParseVersion(b.Etcd)
	v = plan.SeedAs(rc.Offers.Versions(), wrote)
	st := rc.archive()
	src := st.Source()
	if spool := rc.spooled.take(seed.Log); spool != nil {
		defer spool.Close()
		src.Log.Objects = spool
	}
	p, err := replay.Fixed(ctx, src, b, seed.Log)
	if err != nil {
		return v, err
	}
	p.Cut.Index = seed.Rewind.Index
	if seed.Rewinds() {
		p.Exact.Index, p.Exact.Revision = seed.Rewind.Index, seed.Rewind.Revision
	}
	rc.Log.Info("restoring the backup", "backup", b.Key, "bytes", b.Size, "revision", b.Revision, "segments", p.Segments, "index", max(p.Last.Index, b.Index), "unpacked", t.Unpacked.Is(b))
	r, err := rc.Builder.Build(ctx, src, p, rc.restoring(), t)
	for _, text := range r.Warnings() {
		rc.Log.Warn("the restored data could not be confirmed", "reason", text)
	}
	if r.Entries > 0 {
		rc.Log.Info("replayed the log", "entries", r.Entries, "index", r.Index, "revision", r.Revision, "checked_revision", r.Checked)
		debug.FreeOSMemory() // the etcd that comes next has use for it
	}
	return v, err
}

// whileWanted ends once this agent is to end, or a newer charter is in force: what
// takes minutes is not waited for then.
func (rc *Recovery) whileWanted(ctx context.Context, e cluster.Epoch) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		look := time.Tick(time.Second)
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-rc.Stopping:
				cancel(errors.New("the agent is stopping"))
			case <-look:
				if now := rc.Ledger.Facts().Charter.Value().Epoch; now > e {
					cancel(fmt.Errorf("%w: the current epoch is now %d", node.ErrStale, now))
				}
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// restoring logs how far a restore is, every few seconds.
func (rc *Recovery) restoring() replay.Progress {
	last := time.Now()
	return func(what string, done, total int64) {
		if time.Since(last) < 3*time.Second {
			return
		}
		last = time.Now()
		rc.Log.Info("restoring the backup", "part", what, "done", done, "total", total)
	}
}

// SeedFromSurvivor builds the staged directory from our own data, WAL included.
func (rc *Recovery) SeedFromSurvivor(ctx context.Context, s plan.SeedFromSurvivor) error {
	c := s.Charter
	wrote, err := rc.EtcdFor(ctx, s.Etcd)
	if err != nil {
		return err
	}
	ctx, cancel := rc.whileWanted(ctx, c.Epoch)
	defer cancel()
	stopped := etcd.ReadDisk(rc.DataDir, rc.Etcd.DataDir) // its log may have grown since the bootstrap record
	err = rc.stageFrom(ctx, c, logSource(stopped, s.Etcd.Version, s.Last), func(t backup.Target) (cluster.Version, error) {
		return wrote.Version, rc.Builder.SeedFromSurvivor(ctx, backup.Survivor{
			Etcd: wrote.Command(), DataDir: rc.Etcd.DataDir, Last: s.Last,
			Scratch: filepath.Join(rc.Beside(), scratchPrefix+fmt.Sprint(c.Epoch)), Target: t})
	})
	rc.noteSpace(c.Epoch, err)
	if errors.Is(err, backup.ErrCrashed) && s.Last == 0 {
		f, failed := rc.fatalInData(ctx, rc.Etcd.DataDir, c.Epoch-1, wrote.Command())
		rc.noteFatal(c.Seed.Member, f, failed)
	}
	return err
}
