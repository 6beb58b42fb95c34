package backups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/history"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/plan"
)

// histories is what the agent knows about the stored history.
type histories struct {
	diverged    atomic.Pointer[divergence] // found by this node as the leader
	logsListing atomic.Int32               // stores in which hearTip is reading the log
	tipsTried   atomic.Int32               // stores for which readFirstTips has made its first attempt, or needs none
	hadQuorum   atomic.Bool                // our etcd has, since the agent started

	fork forkCheck // of the loop alone
}

// divergence is a difference between the leader's log and one stored history.
type divergence struct {
	epoch  cluster.Epoch
	member cluster.MemberID
	history.Result
	storedUntil time.Time // the end of that history
}

// appliesTo reports that the difference is of this member and epoch. d may be nil.
func (d *divergence) appliesTo(epoch cluster.Epoch, e cluster.EtcdState) bool {
	return d != nil && d.epoch == epoch && d.member == e.MemberID
}

func (bs *Backups) readTip(ctx context.Context, epoch cluster.Epoch, hint cluster.LogEnd) (history.Tip, error) {
	from, ctx, done := bs.stores.better(ctx)
	defer done()
	return bs.tipOf(ctx, from, epoch, hint)
}

func (bs *Backups) asMember(state cluster.EtcdState) history.Member {
	return history.Member{WALDir: bs.LiveWALDir(), State: state, Current: func(ctx context.Context) (cluster.EtcdState, error) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		c := bs.Dial(bs.ClientURL())
		defer c.Close()
		if err := c.Healthy(ctx); err != nil {
			return cluster.EtcdState{}, err
		}
		return c.Status(ctx)
	}}
}

// compareLog is ship.Parts.Compare.
func (bs *Backups) compareLog(ctx context.Context, member cluster.EtcdState, end cluster.LogEnd) (history.Result, error) {
	tip, err := bs.readTip(ctx, end.Epoch, end)
	if err != nil {
		return history.Result{}, err
	}
	return bs.compare(ctx, end.Epoch, tip, member)
}

// compare checks the member's log against the tip. No log continues a history that a leader has
// reported as abandoned: only the store's last entries are compared, and a follower may since have
// added entries that both have.
func (bs *Backups) compare(ctx context.Context, epoch cluster.Epoch, tip history.Tip, member cluster.EtcdState) (history.Result, error) {
	r, err := tip.Compare(ctx, bs.asMember(member))
	if err == nil && cluster.IsAbandoned(bs.Losses(), epoch, tip.History) {
		r.Diverged = cmp.Or(r.Diverged, fmt.Sprintf("a member found earlier that its Raft log differs from history %d", tip.History))
	}
	return r, err
}

// placeInHistory returns the history that a snapshot of our member belongs to. Only the leader
// starts a new one: a follower that differs from the store may differ from the leader too.
func (bs *Backups) placeInHistory(ctx context.Context, s *node.Snapshot, epoch cluster.Epoch) (cluster.History, cluster.Fork, error) {
	o := s.Observation
	tip, err := bs.readTip(ctx, epoch, bs.NewestWitness(s).Log)
	if err == nil && bs.BackupOnly && tip.Index() == 0 {
		err = bs.abandonEarlierEpoch(ctx, o)
	}
	if err != nil {
		return 0, cluster.Fork{}, err
	}
	if far := bs.Contents.Farthest(); far.Epoch == epoch && far.History > tip.History { // the store has lost it
		return far.History, cluster.Fork{At: o.Now, Reason: "the store lost the start of this history"}, nil
	}
	r, err := bs.compare(ctx, epoch, tip, o.Etcd.Value())
	if r.Unchecked != nil {
		r.Diverged = cmp.Or(r.Diverged, shipperDiverged(s, epoch, tip.History))
	}
	if bs.Observer != nil && !r.Matched && bs.Observer.HasEnded(tip.History) {
		r.Diverged = cmp.Or(r.Diverged, "etcd has started with other data")
	}
	switch {
	case err != nil || r.Diverged == "":
		return tip.History, tip.Snapshot.Fork, err
	case !node.Leads(o):
		return 0, cluster.Fork{}, fmt.Errorf("%w: %s; only the leader can start a new history", control.ErrRefused, r.Diverged)
	}
	if err := bs.abandon(ctx, o, epoch, r.History); err != nil {
		return 0, cluster.Fork{}, err
	}
	end := slices.MaxFunc([]time.Time{tip.Snapshot.At, tip.Segment.To}, time.Time.Compare)
	if old := bs.histories.diverged.Swap(&divergence{epoch, o.Etcd.Value().MemberID, r, end}); old == nil || old.epoch != epoch || old.History != r.History {
		bs.Log.Error("the cluster's history has diverged from the stored one, as after a disk revert; a full snapshot starts a new history",
			"reason", r.Diverged, "restore_abandoned_with", fmt.Sprintf("--at history=%d/%d", epoch, r.History))
		bs.Wake()
	}
	return tip.History + 1, cluster.Fork{At: o.Now.UTC(), Reason: r.Diverged}, nil
}

// abandon reports a stored history as lost. No member continues it after that.
func (bs *Backups) abandon(ctx context.Context, o plan.Observation, e cluster.Epoch, h cluster.History) (err error) {
	loss := cluster.AbandonedHistory(e, h, time.Now())
	if loss.EpochNonce = plan.OwnCharter(o).Place().Nonce; bs.BackupOnly {
		switch {
		case cluster.IsAbandoned(bs.Losses(), e, h):
			return nil
		case !bs.Observer.MayAbandon(h):
			return errMayBeInUse
		}
		if loss, err = bs.byOwner(ctx, loss, o.Etcd.Value()); err != nil {
			return err
		}
	}
	bs.reportLoss(ctx, loss)
	return nil
}

var errMayBeInUse = fmt.Errorf("%w: etcd's Raft log differs from the stored one, and the agent is checking whether another cluster writes that", control.ErrRefused)

// shipperDiverged returns the difference that some node's shipper has found from that history.
func shipperDiverged(s *node.Snapshot, epoch cluster.Epoch, h cluster.History) string {
	for _, r := range append([]cluster.Report{s.Report}, s.Observation.Reports...) {
		if l := r.Log; l != nil && l.Diverged != "" && l.End.Epoch == epoch && l.End.History() == h {
			return l.Diverged
		}
	}
	return ""
}

// checkHistory compares the leader's log with the store, and reports what the store holds beyond it.
func (bs *Backups) checkHistory(ctx context.Context, s *node.Snapshot, epoch cluster.Epoch) error {
	if _, _, err := bs.placeInHistory(ctx, s, epoch); err != nil {
		return err
	}
	return bs.findCauses(ctx, epoch)
}

// divergedNow returns the divergence that still needs its snapshot, if this node leads.
func (bs *Backups) divergedNow(o plan.Observation) string {
	d := bs.histories.diverged.Load()
	if !d.appliesTo(backupEpoch(o), o.Etcd.Value()) || !node.Leads(o) || o.Stored.Epoch == d.epoch && o.Stored.History > d.History {
		return ""
	}
	return "the backups hold writes until " + d.storedUntil.UTC().Format(time.RFC3339) + ", and the cluster's data does not continue from those"
}

// forkCheck is the last comparison of the WAL with the first entries of the current history.
type forkCheck struct {
	entries cluster.Fingerprint
	member  cluster.MemberID
	index   uint64 // where the WAL ended
	off     bool
}

// ObserveHistory returns o.Disk, marked with whether its data is of the current history. A member
// that was away while the others were reverted holds the abandoned one, and Raft cannot tell.
func (bs *Backups) ObserveHistory(ctx context.Context, o plan.Observation) cluster.Disk {
	d, b := o.Disk, bs.catalog.newestBackup(o)
	if b == nil || b.Fork.Entries.Digest == "" || d.State != cluster.DiskData || b.Epoch != d.Epoch() || b.ClusterID != d.ClusterID {
		return d
	}
	f, last := b.Fork.Entries, &bs.histories.fork
	if o.Process.Running && max(d.Commit, min(d.Index, o.Etcd.Value().Applied)) < f.Last {
		return d // it is catching up
	}
	if last.entries != f || last.member != d.MemberID || d.Index < last.index || last.off && d.Index != last.index {
		same, err := raftlog.Contains(ctx, bs.WALDir(), raftlog.Applied{Index: d.Index, Term: d.Term}, f)
		*last = forkCheck{f, d.MemberID, d.Index, d.Index < f.Last || err == nil && !same}
	}
	if d.OffHistory = last.off; !last.off {
		d.History = b.History
		return d
	}
	if slices.ContainsFunc(o.Reports, func(r cluster.Report) bool {
		return r.Keeper && r.Disk.ClusterID == d.ClusterID && r.Disk.History == b.History
	}) {
		d.Damage = cmp.Or(d.Damage, fmt.Sprintf("the WAL does not belong to history %d, which the cluster began after a disk revert", b.History))
	}
	return d
}

// NewestWitness is the farthest that this node has heard of in the store, of the epoch in force.
func (bs *Backups) NewestWitness(s *node.Snapshot) (w plan.Witness) {
	epoch := s.Observation.Ledger.Charter.Value().Epoch
	for _, r := range slices.Concat(s.Observation.Reports, []cluster.Report{s.Report}) {
		if r.Log != nil && r.Log.End.Epoch == epoch && w.Log.Before(r.Log.End) {
			w.Log = r.Log.End
		}
	}
	if w.Log.Number > 0 {
		w.Key, w.Stored = chain.Key(w.Log.Epoch, w.Log.Chain, w.Log.Number), w.Log.Stored()
	}
	if b := bs.catalog.newestBackup(s.Observation); b != nil && b.Epoch == epoch {
		if full := (cluster.Stored{Epoch: b.Epoch, History: b.History, Index: b.Index, Term: b.Term}); w.Outlived(full) {
			w.Key, w.Stored = b.Key, full
		}
	}
	return w
}
