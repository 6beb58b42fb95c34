package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// search is one search for a good backup.
type search struct {
	*Recovery
	key   string // the backup that an operator has named; "": the newest good one
	noLog bool
	keeps bool // what is read is kept for a restore on this node

	verified cluster.Backup
}

// Search finds the backup that a node with this disk would recover from: the one at key, or
// without a key the newest good one. verified is a snapshot that an earlier search found good,
// and that is not downloaded again.
func (rc *Recovery) Search(ctx context.Context, d cluster.Disk, key string, noLog bool, verified cluster.Backup) (plan.Backups, error) {
	b := &search{Recovery: rc, key: key, noLog: noLog, keeps: d.State == cluster.DiskEmpty && !rc.vetoed.Load(), verified: verified}
	if b.keeps {
		rc.fetching.Lock()
		defer rc.fetching.Unlock()
	}
	switch newest, outdone, err := b.outdone(ctx, d); {
	case err != nil:
		return plan.Backups{}, err
	case !outdone:
		found, err := b.best(ctx)
		unverified, _ := backup.Named(found.NoSigner)
		found.NoSignerRevision = unverified.Revision
		return found, err
	case newest.Key == "":
		return plan.Backups{Outdone: true, Backup: cluster.Absent[cluster.Backup]()}, nil
	default:
		return plan.Backups{Outdone: true, Backup: cluster.Known(newest)}, nil
	}
}

// best reads the chosen snapshot and log in full, and turns their shortfalls into facts for the planner.
func (b *search) best(ctx context.Context) (found plan.Backups, err error) {
	st := b.archive()
	target := archive.Target{Snapshot: b.key, NoLog: b.noLog && b.key != ""}
	c, err := b.choose(ctx, *st, target)
	if c.Shortfall(archive.BrokenLog) != nil && b.Backups.MendLog(ctx, st.Source(), c.Plan.Base, c.Plan.Damage()) {
		target.Rejected, b.verified = c.Rejected, c.Plan.Base
		c, err = b.choose(ctx, *st, target)
	}
	untrusted := false
	for _, p := range c.Unusable() {
		b.Log.Warn("skipping an unusable backup", "key", p.Key, "error", p.Err)
		untrusted = untrusted || errors.Is(p.Err, backup.ErrUntrusted)
		if archive.NoneUsable(err) && errors.Is(p.Err, seal.ErrForged) && backup.CompareKeys(p.Key, found.NoSigner) > 0 {
			found.NoSigner = p.Key
		}
	}
	if archive.NoneUsable(err) {
		return plan.Backups{Backup: cluster.Absent[cluster.Backup](), Untrusted: untrusted, NoSigner: found.NoSigner}, nil
	}
	// A log that needs another etcd is intact. Waiting for that etcd loses nothing.
	if err = cmp.Or(err, c.Shortfall(archive.MissingEtcd)); err == nil && !target.NoLog {
		found.Broken, err = b.noteReached(ctx, st, target, c)
	}
	if err = cmp.Or(err, c.Shortfall(archive.BackupsRolledBack)); err != nil {
		found.Untrusted = untrusted
		return found, err
	}
	found.Backup, found.Loss, found.Needs = cluster.Known(c.Plan.Backup()), lossOf(c.Plan), c.Plan.Needs()
	found.NoSigner = otherSigner(c.Plan)
	return found, nil
}

// otherSigner names what the plan leaves out because of its signature, or returns "".
func otherSigner(p replay.Plan) string {
	if passed, found := cluster.First(p.Passed, func(b replay.Passed) bool { return b.Lost && seal.QuotesForged(b.Why) }); found {
		return passed.Key
	}
	if seal.QuotesForged(p.Damage()) {
		return fmt.Sprint("the log after index ", p.End())
	}
	return ""
}

// noteReached records how far the stored log once reached, so that the planner restores less
// only with an operator's authorization. It returns why the plan ends earlier, or "".
func (b *search) noteReached(ctx context.Context, st *archive.Archive, t archive.Target, c archive.Choice) (why string, err error) {
	p := c.Plan
	why, now := p.Damage(), p.Backup().Stored()
	far, err := replay.Reached(ctx, st.Source(), p.Backup(), why)
	if t.Rejected = c.Rejected; why == "" && !now.Covers(far) && !leadsTo(ctx, st, t, far) {
		why = fmt.Sprintf("the log continues to index %d of epoch %d, but no usable snapshot leads there", far.Index, far.Epoch)
	}
	if why != "" {
		b.Log.Warn("the stored log cannot be replayed to its end", "backup", p.Base.Key, "index", now.Index, "why", why)
	}
	b.Contents.HearStored(far)
	return why, err
}

// leadsTo reports that a plan made now reaches far. An earlier plan that ends before it has
// found no damage: the log has grown since that plan was made.
func leadsTo(ctx context.Context, st *archive.Archive, t archive.Target, far cluster.Stored) bool {
	c, err := st.Choose(ctx, t, archive.List)
	return err == nil && c.Plan.Backup().Stored().Covers(far)
}

// lossOf describes the writes of an unusable newer backup that the plan may lack, or returns "".
func lossOf(p replay.Plan) string {
	revision := max(p.Base.Revision, p.Backup().Log.Revision)
	for _, passed := range p.Passed {
		b, _ := backup.Named(passed.Key)
		newer := replay.LineOf(b) != replay.LineOf(p.Base) || b.Revision > revision
		if newer && (passed.Lost || passed.Wants > 0) {
			return fmt.Sprintf("restored from an older snapshot, up to revision %d of epoch %d; later writes up to revision %d of epoch %d are lost, because %s cannot be used: %s",
				revision, p.Base.Epoch, b.Revision, b.Epoch, passed.Key, passed.Why)
		}
	}
	return ""
}

// outdone says that no backup, and no log behind one, can hold what the log of this
// disk lacks, and which backup is the newest. Who looks for the one that an operator
// has named is not asked, nor is a node without the space to restore its own log.
func (b *search) outdone(ctx context.Context, d cluster.Disk) (newest cluster.Backup, yes bool, err error) {
	if d.State != cluster.DiskData || d.Damage != "" || b.key != "" || d.Space.Short() {
		return cluster.Backup{}, false, nil
	}
	all, problems, err := backup.ListBackTo(ctx, b.Sealed(), func(x cluster.Backup) bool { return x.Cluster == "" || x.Cluster == b.Cluster })
	if err != nil {
		return cluster.Backup{}, false, err
	}
	all = slices.DeleteFunc(all, func(x cluster.Backup) bool { return x.Cluster != b.Cluster })
	if len(all) > 0 {
		newest = all[0]
	}
	needsKey := func(p backup.Problem) bool {
		return errors.Is(p.Err, seal.ErrForged) && backup.CompareKeys(p.Key, newest.Key) > 0
	}
	if slices.ContainsFunc(problems, needsKey) || slices.ContainsFunc(all, func(x cluster.Backup) bool { return plan.MayOutrun(x, d) }) {
		return newest, false, nil
	}
	longer, err := b.logMayOutrun(ctx, d)
	return newest, !longer, err
}

// logMayOutrun says that the log in the store may hold what the log of this disk
// lacks. One whose end is damaged may: only reading it tells.
func (rc *Recovery) logMayOutrun(ctx context.Context, d cluster.Disk) (bool, error) {
	end, err := rc.archive().Log.End(ctx, d.Epoch())
	if archive.IsDamage(err) {
		return true, nil
	}
	return plan.MayOutrun(cluster.Backup{Epoch: end.Epoch, Log: end}, d), err
}

// unpacked is the backup that this agent has read whole while it looked for a
// good one, kept because the next charter will most likely name it. It lies
// beside the data as long as this disk is empty and no quorum answers. A next
// agent knows nothing of it, and sweeps it away. Whoever swaps it out must discard it.
type unpacked = atomic.Pointer[backup.Unpacked]

// verify reads a backup whole, and keeps nothing.
func (b *search) verify(ctx context.Context, snapshot cluster.Backup) error {
	if v := b.verified; v.Key == snapshot.Key && v.SHA256 == snapshot.SHA256 {
		return nil
	}
	b.sayReading(snapshot)
	return backup.Verify(ctx, b.Sealed(), snapshot)
}

// unpack reads a backup whole into a file that a restore of it takes, unless
// that is there already. Without room for it, it is read all the same: the
// restore says what is missing.
func (b *search) unpack(ctx context.Context, snapshot cluster.Backup) error {
	if b.unpacked.Load().Is(snapshot) || b.ahead.restores(snapshot) {
		return nil
	}
	b.discard(b.unpacked.Swap(nil))
	began := time.Now()
	b.sayReading(snapshot)
	file, err := backup.Unpack(ctx, b.Sealed(), snapshot, filepath.Join(b.Beside(), unpackPrefix+node.Nonce()))
	switch {
	case errors.Is(err, backup.ErrNoRoom):
		b.Log.Warn("not enough free space to keep the verified backup; the restore will download it again", "backup", snapshot.Key, "error", err)
		return b.verify(ctx, snapshot)
	case err == nil:
		b.Log.Info("verified the backup and unpacked it for the restore", "backup", snapshot.Key, "bytes", snapshot.Size, "took", time.Since(began).Round(time.Millisecond))
		b.unpacked.Store(file)
	}
	return err
}

// awaitSearch waits for a search that is downloading the files that a restore would take.
func (rc *Recovery) awaitSearch(ctx context.Context) {
	if rc.fetching.LockContext(ctx) == nil {
		rc.fetching.Unlock()
	}
}

func (rc *Recovery) sayReading(b cluster.Backup) {
	rc.Log.Info("verifying a backup", "backup", b.Key, "bytes", b.Size)
}

// DiscardUnneeded frees the disk of a backup that no charter will have us restore.
func (rc *Recovery) DiscardUnneeded(o plan.Observation) {
	rc.vetoed.Store(plan.Vetoed(o))
	if o.Disk.State != cluster.DiskEmpty || plan.Led(o) || rc.vetoed.Load() {
		rc.spooled.discard()
		rc.discard(rc.unpacked.Swap(nil))
	}
}

func (rc *Recovery) discard(file *backup.Unpacked) {
	if err := file.Discard(); err != nil {
		rc.Log.Warn("could not delete an unpacked backup", "error", err)
	}
}
