package backups

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/history"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

// This file learns, at the agent's start, how far each store goes in the epoch of the local data.
// A reverted disk has forgotten that, and the store may have been reverted with it.

// tipRetry is the pause after a failed read.
const tipRetry = 2 * time.Second

// readFirstTips reads each store until that succeeds, or the local etcd has had quorum.
func (bs *Backups) readFirstTips(ctx context.Context) {
	o := bs.Latest().Observation
	if bs.Store == nil || o.Disk.Stamp == nil || o.OfAnother() || o.Process.Running {
		bs.histories.tipsTried.Store(2)
		bs.Wake()
		return
	}
	if bs.Copy == nil {
		bs.histories.tipsTried.Add(1)
	} else {
		bs.stores.copyUnchecked.Store(true)
		bs.Go(ctx, func(ctx context.Context) { bs.checkCopy(ctx, o) })
	}
	bs.readFirstTip(ctx, bs.Store, o)
	bs.checkRestart(ctx, o.Disk)
}

// checkRestart compares the member's log with the store where the disk ended at the agent's start. If the
// disk was reverted, that is where the two part. Their ends may agree all the same: in a repeated term,
// an intact member stores the abandoned entries and then the new leader's.
func (bs *Backups) checkRestart(ctx context.Context, start cluster.Disk) {
	for ; bs.Deltas && ctx.Err() == nil; clock.Pause(ctx, tipRetry) {
		s := bs.Latest()
		o, end := s.Observation, bs.NewestWitness(s).Log
		switch {
		case o.Disk.State != cluster.DiskUnread && o.Disk.MemberID != start.MemberID:
			return
		case !o.Etcd.Value().Healthy, end.Epoch != start.Epoch(), end.Index <= start.Index:
		case bs.compareAfter(ctx, o, end.History(), start.Index) == nil:
			return
		}
	}
}

func (bs *Backups) compareAfter(ctx context.Context, o plan.Observation, h cluster.History, index uint64) error {
	if o.Disk.History != h || o.Disk.OffHistory { // then this member is the one that differs
		return nil
	}
	tip, err := history.After(ctx, bs.Archive(bs.Store, bs.Seal).Log, o.Disk.Epoch(), h, index)
	if err != nil {
		return err
	}
	r, err := tip.Compare(ctx, bs.asMember(o.Etcd.Value()))
	if err == nil && r.Diverged != "" {
		err = bs.abandon(ctx, o, o.Disk.Epoch(), h)
	}
	return err
}

// readFirstTip reports whether it has read the tip before etcd started.
func (bs *Backups) readFirstTip(ctx context.Context, from *store.Store, o plan.Observation) bool {
	for first := true; ; first = false {
		err := bs.hearTip(ctx, from, o) // the ledger's reader reports a failing store
		inTime := !bs.histories.hadQuorum.Load() && !bs.Latest().Observation.Process.Running
		if first {
			bs.histories.tipsTried.Add(1)
		}
		if bs.Wake(); err == nil {
			return inTime
		}
		if clock.Sleep(ctx, tipRetry); ctx.Err() != nil || bs.histories.hadQuorum.Load() {
			return false
		}
	}
}

// TipRead reports whether the first attempt to read each store has ended. If so, Contents has the result.
func (bs *Backups) TipRead() bool { return bs.histories.tipsTried.Load() == 2 }

func (bs *Backups) tipOf(ctx context.Context, from *store.Store, epoch cluster.Epoch, hint cluster.LogEnd) (history.Tip, error) {
	st := bs.Archive(from, bs.Seal).PastUnreadable()
	return history.ReadTip(ctx, st.Sealed, st.Log, epoch, hint)
}

// ListingLog reports that a store has answered for its snapshots, and the end of its log is still being read.
func (bs *Backups) ListingLog() bool { return bs.histories.logsListing.Load() > 0 }

// hearTip notes the newest snapshot before it reads the log. That can take much longer, and the
// snapshot alone shows an older disk to be behind.
func (bs *Backups) hearTip(ctx context.Context, from *store.Store, o plan.Observation) error {
	st := bs.Archive(from, bs.Seal).PastUnreadable()
	newest, err := backup.Newest(ctx, st.Sealed, o.Disk.Epoch())
	if err != nil {
		return err
	}
	walUnread := o.Disk.ClusterID == 0 && from == bs.Store
	isOurs := newest.Key != "" && (newest.ClusterID == o.Disk.ClusterID || walUnread)
	if isOurs {
		bs.Contents.HearStored(newest.Stored())
	}
	bs.histories.logsListing.Add(1)
	defer bs.histories.logsListing.Add(-1)
	tip, err := history.ReadTipFrom(ctx, newest, st.Log, o.Disk.Epoch(), cluster.LogEnd{})
	if err != nil {
		return err
	}
	if h := tip.Segment; h.Number > 0 && h.ClusterID == o.Disk.ClusterID {
		bs.Contents.HearStored(cluster.Stored{Epoch: h.Epoch, History: tip.History, Index: h.Last, Term: h.LastTerm, Logged: true})
	}
	if b := tip.Snapshot; b.Key != "" && isOurs {
		bs.catalog.hearTip(b)
	}
	return nil
}

// checkCopy reads the copy's tip. If etcd has started without it, the copy may hold writes that
// the cluster has left behind. So it may if this disk is behind, because other members may have
// started without it. They are reported before this node adds to the copy.
func (bs *Backups) checkCopy(ctx context.Context, first plan.Observation) {
	defer bs.stores.copyUnchecked.Store(false)
	inTime := bs.readFirstTip(ctx, bs.Copy, first)
	if far := bs.Contents.Farthest(); inTime && (far.Epoch != first.Disk.Epoch() || far.Index <= first.Disk.Index) {
		return
	}
	for ; ctx.Err() == nil; clock.Sleep(ctx, 250*time.Millisecond) {
		o := bs.Latest().Observation
		switch {
		case o.Disk.Epoch() != first.Disk.Epoch():
			return
		case !o.Etcd.Value().Healthy || bs.Second.CopyDown() != nil:
		case bs.compareCopy(ctx, o, inTime) == nil:
			return
		default:
			clock.Sleep(ctx, tipRetry)
		}
	}
}

func (bs *Backups) compareCopy(ctx context.Context, o plan.Observation, inTime bool) error {
	e := o.Disk.Epoch()
	tip, err := bs.tipOf(ctx, bs.Copy, e, cluster.LogEnd{})
	if far := bs.Contents.Farthest(); err != nil || far.Epoch == e && far.History > tip.History { // abandoned, and reported as such
		return err
	}
	r, err := tip.Compare(ctx, bs.asMember(o.Etcd.Value()))
	if err == nil && r.Diverged != "" && (inTime || bs.BackupOnly) { // after a departure or an owner's restore the store has those writes too, and the leader reports them
		stored, err := bs.tipOf(ctx, bs.Store, e, cluster.LogEnd{})
		copyLags := bs.BackupOnly && stored.History == tip.History && stored.Index() > tip.Index()
		if err == nil && (stored.History > tip.History || stored.Segment.Digest == tip.Segment.Digest || copyLags) {
			return nil
		}
	}
	if err == nil && r.Diverged != "" {
		bs.reportLoss(ctx, cluster.Loss{InStore: true, Path: bs.Copy.String(), Epoch: e, MissingIn: e, FirstRevision: 1, Uncertain: true, At: time.Now().UTC()})
	}
	return err
}

// reportLoss does not wait for the store: the loss is saved locally and in the reports first.
func (bs *Backups) reportLoss(ctx context.Context, l cluster.Loss) {
	bs.WarnOnce("could not record lost writes in the store", bs.Lost(ctx, l))
}
