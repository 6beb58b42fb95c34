package takeover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

func refused(format string, args ...any) error { return node.Refused(fmt.Errorf(format, args...)) }

// fit returns why the copy cannot become the store.
func (w *Watch) fit(ctx context.Context) error {
	switch {
	case w.Copy == nil:
		return refused("this node has no second store: set --backup-copy")
	case w.isSwapped():
		return refused("%s has just become the cluster's store", w.Copy)
	case w.Conflicts():
		return node.Refused(w.CopyDown())
	}
	switch err := ledger.Open(w.Copy, w.Cluster).Probe(ctx); {
	case errors.Is(err, ledger.ErrUnconditional), errors.Is(err, store.ErrNoConditions):
		return refused("the second store cannot become the cluster's store: %w. Copy its objects to a store that has create-if-absent, and give that as --backup-copy", err)
	case err != nil:
		return fmt.Errorf("the second store, %s, does not work: %w", w.Copy, err)
	}
	return nil
}

// Preview returns the facts as they would be after a takeover. It changes nothing.
func (w *Watch) Preview(ctx context.Context) (p control.TakeoverPreview, err error) {
	if err := w.fit(ctx); err != nil {
		return p, err
	}
	l, err := w.readLedger(ctx)
	if err != nil {
		return p, err
	}
	o := w.Latest().Observation
	if o.Ledger.Verdict.Value().FromCopy && w.Store.Down() == nil {
		return p, refused("the takeover has happened, and %s is the cluster's store; follow the recovery with `quorate status`, or run `quorate recover` without --from-copy", w.Store)
	}
	p.Store, p.Copy = w.Store.String(), w.Copy.String()
	p.StoreAnswers = w.Store.Down() == nil && o.Ledger.Charter.Known()
	if p.Observation, p.Lost = plan.AsTakenOver(o, l); !p.Observation.Ledger.Charter.Known() {
		return p, refused("the second store, %s, holds no ledger of cluster %q, and no node that responds has data", w.Copy, w.Cluster)
	}
	if lock := p.Observation.Ledger.Lock.Value(); lock.Held(o.Now) { // `quorate resume` would need the lost store
		p.Pause = new(lock)
		lock.Number, lock.Released = lock.Number+1, true
		p.Observation.Ledger.Lock = cluster.Known(lock)
	}
	if p.Backups, _, err = backup.List(ctx, backup.Sealed(w.Copy, w.Seal)); err != nil {
		return p, err
	}
	p.Observation.Ledger.Backup, err = w.newest(ctx, p.Backups)
	return p, err
}

func (w *Watch) readLedger(ctx context.Context) (l plan.Ledger, err error) {
	if l.Charter, err = node.Fact(w.second.Charter(ctx, 1)); err == nil && l.Charter.Known() {
		l.Checkpoint, err = node.Fact(w.second.Checkpoint(ctx, l.Charter.Value().Epoch))
	}
	if err == nil {
		l.Lock, err = node.Fact(w.second.Lock(ctx, 1))
	}
	return l, err
}

// newest returns the first of the copy's backups, with the end of the unbroken log after it. Neither
// is verified: the recovery does that.
func (w *Watch) newest(ctx context.Context, all []cluster.Backup) (cluster.Fact[cluster.Backup], error) {
	if len(all) == 0 {
		return cluster.Absent[cluster.Backup](), nil
	}
	c, err := w.Archive(w.Copy, w.Seal).Choose(ctx, archive.Target{Snapshot: all[0].Key}, archive.List)
	if archive.IsDamage(err) || archive.NoneUsable(err) {
		return cluster.Known(all[0]), nil
	}
	return cluster.Known(c.Plan.Backup()), err
}

// Recover makes the copy the store, with an authorization to recover there. o is from Preview. The
// record of the takeover is written last: until then nobody acts on the rest.
func (w *Watch) Recover(ctx context.Context, o plan.Observation, v cluster.Verdict) error {
	w.ordering.Lock()
	defer w.ordering.Unlock()
	err := w.mirror(ctx, o)
	if err == nil {
		err = w.second.WriteVerdict(ctx, v)
	}
	if err != nil {
		return err
	}
	return w.commit(ctx, plan.OwnCharter(o), v.By, v.Reason)
}

// Swap exchanges the roles of the stores of a running cluster.
func (w *Watch) Swap(ctx context.Context, q control.SwapRequest) (a control.SwapAnswer, err error) {
	w.ordering.Lock()
	defer w.ordering.Unlock()
	if err := w.fit(ctx); err != nil {
		return a, err
	}
	if q.Number != w.Takeovers()+1 {
		return a, refused("the stores have changed roles since the command began; see `quorate status`")
	}
	s := w.Latest()
	if err := maySwap(s); err != nil {
		return a, err
	}
	if err := w.mirror(ctx, s.Observation); err != nil {
		return a, err
	}
	mirrored := plan.OwnCharter(s.Observation)
	if err := w.stillCurrent(ctx, mirrored); err != nil {
		return a, err
	}
	a = control.SwapAnswer{Store: w.Copy.String(), Copy: w.Store.String(), Takeovers: q.Number}
	return a, w.commit(ctx, mirrored, node.Who(q.By), q.Reason)
}

// stillCurrent fails if c's epoch has ended. Mirroring it may have taken long, and a swap that is
// recorded for an epoch overtakes the next one.
func (w *Watch) stillCurrent(ctx context.Context, c cluster.Charter) error {
	read, done := store.UntilDown(ctx, func() bool { return w.Store.Down() != nil })
	defer done()
	last, err := w.home.NewestClaim(read, c.Epoch, 1)
	o := w.Latest().Observation
	switch {
	case last.Kind == cluster.ClaimStart, plan.OwnCharter(o).Nonce != c.Nonce, o.Rewind != nil:
		return refused("epoch %d is ending or has ended; run the command again", c.Epoch)
	case err != nil && !errors.Is(err, ledger.ErrNone) && w.Store.Down() == nil:
		return err
	}
	return nil
}

// maySwap requires a quorum, a copy that is current, and agents that will all follow.
func maySwap(s *node.Snapshot) error {
	o := s.Observation
	reports := append([]cluster.Report{s.Report}, o.Reports...)
	leader := slices.IndexFunc(reports, func(r cluster.Report) bool { return r.Keeper })
	switch {
	case leader < 0 && slices.ContainsFunc(reports, func(r cluster.Report) bool { return r.Etcd.HasQuorum() }):
		return refused("the leader's agent does not respond; try again once `quorate status` shows it")
	case leader < 0:
		return refused("the cluster has no quorum; if the region of its store is lost, run `quorate recover --from-copy`")
	case !o.Members.Known() || plan.OwnCharter(o).Epoch == 0:
		return refused("%s is not a healthy voter; ask another agent", o.Self.Name)
	}
	if r, found := cluster.First(reports, func(r cluster.Report) bool { return r.Copy == nil }); found {
		return refused("%s would not follow: it has no --backup-copy", r.Name)
	}
	if late := reports[leader].Copy.Late; late != "" {
		return refused("the second store is not current: %s", late)
	}
	return nil
}

// Journal writes an entry to the store that has just got the role.
func (w *Watch) Journal(ctx context.Context, e ledger.Entry) error { return w.second.Journal(ctx, e) }

func (w *Watch) commit(ctx context.Context, c cluster.Charter, by, reason string) error {
	t := cluster.Takeover{Number: w.Takeovers() + 1, Identity: c.Identity(), Epoch: c.Epoch, By: by, Reason: reason, At: time.Now()}
	if err := w.second.WriteTakeover(ctx, t); err != nil {
		return err
	}
	former, done := store.UntilDown(ctx, func() bool { return w.Store.Down() != nil })
	defer done()
	if w.Store.Down() == nil && w.Latest().Observation.Ledger.Foreign == "" { // otherwise the leader's agent does it later
		w.WarnOnce("could not record the takeover in the former store yet", w.home.WriteYielded(former, t))
	}
	return w.follow(t, w.Copy)
}
