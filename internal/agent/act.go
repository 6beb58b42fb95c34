package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/handover"
	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/state"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// memberCall is the time limit of what a step asks of etcd.
const memberCall = 8 * time.Second

// act takes a decision's steps in their order. The first that fails ends the
// round: the next one looks again, and what was half done is seen as it is.
func (a *Agent) act(ctx context.Context, o plan.Observation, d plan.Decision) (err error) {
	a.taking(d.Steps[0])
	a.said.sayDecision(o, d)
	defer func() { a.noteTransfer(d, err) }()
	if err := a.etcd.ComesBack(ctx, d.Resumes); err != nil {
		return err
	}
	for _, s := range d.Steps {
		a.taking(s)
		if plan.Irreversible(s) && !begun(s) {
			if err := a.journal(ctx, o, d); err != nil {
				return stepFailed(s, fmt.Errorf("writing the journal: %w", err))
			}
		}
		superseded := a.inForce(o)
		if superseded != nil && bootstraps(s) { // another node was first, which is usual and needs no pause
			return nil
		}
		if err := errors.Join(a.allows(s), a.timely(o, s), superseded); err != nil {
			return stepFailed(s, err)
		}
		switch err := a.do(ctx, s); {
		case errors.Is(err, state.ErrListChanged): // usual after an election, and no failure: the next round has the list
			return nil
		case err != nil:
			return stepFailed(s, err)
		}
		a.metrics.step(s)
		if epoch := grows(o, s); epoch != 0 && !lostRace(s, a.book.Facts().Charter) {
			a.record(epoch, JournalEntry{Node: a.node.Name, Decision: d.String(), Outcome: d.Outcome(), Observation: onOneClock(o)})
		}
	}
	delete(a.said.journalled, journalledAs(d))
	return nil
}

// grows returns the epoch in which a step bootstraps the cluster or completes a join; else 0.
func grows(o plan.Observation, s plan.Step) cluster.Epoch {
	switch s := s.(type) {
	case plan.WriteCharter:
		if !plan.Irreversible(s) { // else it is in the journal already
			return s.Charter.Epoch
		}
	case plan.PromoteLearner:
		return o.Ledger.Charter.Value().Epoch
	}
	return 0
}

// bootstraps reports that a step offers the first epoch's bootstrap record.
func bootstraps(s plan.Step) bool {
	offered, ok := s.(plan.WriteCharter)
	return ok && offered.Charter.Epoch == 1
}

// lostRace reports that a step offered a bootstrap record, and another node's was stored first.
func lostRace(s plan.Step, current cluster.Fact[cluster.Charter]) bool {
	offered, ok := s.(plan.WriteCharter)
	return ok && current.Known() && current.Value().Nonce != offered.Charter.Nonce
}

// begun says that a step ends what a drain has begun, which is in the journal: who has
// stopped for it does not wait for a store.
func begun(s plan.Step) bool {
	r, removes := s.(plan.RemoveMember)
	return removes && r.Drained
}

// copiesDatabase says that a step takes as long as the database is large.
func copiesDatabase(s plan.Step) bool {
	switch s.(type) {
	case plan.RestoreSeed, plan.SeedFromSurvivor, plan.InstallSeed, plan.DefragmentData:
		return true
	}
	return false
}

var errNoEtcd = errors.New("the local etcd is not running")

// timely fails for a step that changes the membership or the store's copy of
// it, ends an etcd or a machine that may be a voter's, or begins a next epoch, when
// what it was decided on is older than plan.ActFresh. Both clocks count: the monotonic one is not
// set, the other one passes while a machine is suspended.
func (a *Agent) timely(o plan.Observation, s plan.Step) error {
	observed := o.Now
	switch s := s.(type) {
	case plan.WriteCharter:
		if s.Charter.Epoch <= 1 { // that the ledger is empty, the store says itself
			return nil
		}
	case plan.AddLearner, plan.PromoteLearner, plan.DrainMember, plan.RemoveMember, plan.UpdateMember, plan.EnableDowngrade, plan.WriteCheckpoint, plan.LapseVerdict, plan.CondemnMachine:
		observed = observed.Add(-o.MembersAge)
	case plan.TakeTurn:
		observed = observed.Add(-s.MembersAge)
	case plan.TransferLeadership, plan.ForceElection, plan.StopEtcd:
	default:
		return nil
	}
	now := time.Now()
	if age := max(now.Sub(observed), now.Round(0).Sub(observed.Round(0))); age > plan.ActFresh {
		return fmt.Errorf("%w: observed %s ago", node.ErrStale, age.Round(time.Millisecond))
	}
	return nil
}

// inForce fails for any step once a newer charter has come: what was decided in an
// epoch that is over is not done in the next.
func (a *Agent) inForce(o plan.Observation) error {
	if now := a.book.Facts().Charter.Value().Epoch; now > o.Ledger.Charter.Value().Epoch {
		return fmt.Errorf("%w: the current epoch is now %d", node.ErrStale, now)
	}
	return nil
}

// do takes one step, with no other facts than the step carries. The comment of each case says what a crash in it leaves.
func (a *Agent) do(ctx context.Context, s plan.Step) error {
	switch s := s.(type) {
	case plan.WriteCharter: // the charter, a start entry that any reader completes, or neither
		return a.beginEpoch(ctx, s)
	case plan.RewriteCharter: // charters before it, by which nobody founds
		if err := a.checkPermit(ctx, s.Permit, false); err != nil {
			return err
		}
		return a.book.RewriteCharter(ctx, s.Charter)
	case plan.GrantCharter: // the grant, or none
		return a.book.Grant(s.Charter)
	case plan.RestoreSeed: // a partial directory, swept at the next start
		return a.recovery.RestoreSeed(ctx, s.Charter)
	case plan.SeedFromSurvivor: // a copy, swept at the next start; our data is untouched
		return a.recovery.SeedFromSurvivor(ctx, s)
	case plan.WriteStartedMark: // our own mark: the same disk may go on
		return a.book.MarkStarted(ctx, cluster.StartedMark{Epoch: s.Epoch, Name: a.node.Name, DiskID: s.DiskID, At: s.At})
	case plan.InstallSeed: // a spent identity beside the complete seed, or the seed installed
		return a.recovery.InstallSeed(s)
	case plan.StartEtcd: // a spent identity, or an etcd that the next agent adopts
		return a.start(ctx, s)
	case plan.StopEtcd: // an etcd that may still be ending
		return a.etcd.Stop(ctx)
	case plan.PlanRemoval: // our own note
		a.members.PlanRemoval(s.At)
		return nil
	case plan.DrainMember: // a wish that nobody has heard; it counts from now, for the journal may have taken its time
		a.members.Drain(s)
		return nil
	case plan.TakeTurn: // a turn that is taken again, if etcd runs on
		return a.etcd.TakeTurn(s)
	case plan.GiveUpRoll: // the failure, or none: it is found again
		return a.etcd.GiveUpRoll(s)
	case plan.WriteRoll: // the entry, or none
		return a.book.WriteRoll(ctx, s.Roll)
	case plan.SetDataAside: // the data here, or there
		if err := a.losses.BeforeQuarantine(s.Disk); err != nil {
			return err
		}
		return a.etcd.Quarantine(s)
	case plan.MarkClone: // the mark, or none: the original is found again
		return etcd.MarkClone(a.node.Etcd.DataDir, s.Of)
	case plan.AdoptData: // the stamp, or none
		return etcd.WriteStamp(a.node.Etcd.DataDir, a.node.Stamp(s.Charter))
	case plan.WriteReadyMark: // the mark, or none
		return a.book.MarkReady(ctx, cluster.ReadyMark{Epoch: s.Epoch, By: a.node.Name, At: s.At})
	case plan.WriteCheckpoint: // the old list or the new
		return a.book.WriteCheckpoint(ctx, cluster.Checkpoint{Epoch: s.Epoch, Members: s.Members, Vetoers: s.Vetoers, Site: s.Site, Volumes: s.Volumes,
			BackupOnly: s.BackupOnly, MutualTLS: s.MutualTLS, Adoption: s.Adoption, Term: s.Term, Index: s.Index, By: a.node.Name, At: s.At}, s.Replaces)
	case plan.LapseVerdict: // the word, or none
		return state.Lapse(ctx, a.node, a.book, s.Verdict)
	case plan.TransferLeadership: // gates that open by themselves
		if a.etcd.Client() == nil {
			return errNoEtcd
		}
		return a.handover.Transfer(ctx, a.etcd.Client(), s.Voters, s.To)
	case plan.ForceElection: // an election, or none
		a.care.NoteElection()
		return a.failover.Force(ctx, s)
	case plan.RemoveMember: // a gate that opens by itself
		a.handover.HoldLeaver(ctx, s)
	case plan.TakeBackup: // at most an object without a manifest
		a.backups.StartBackup(ctx, s.By)
		return nil
	case plan.CompareHashes:
		a.care.StartComparing(ctx, s)
		return nil
	case plan.Compact:
		a.care.StartCompacting(ctx, s)
		return nil
	case plan.Defragment:
		return a.care.StartDefragmenting(ctx, s)
	case plan.DefragmentData: // a copy beside the database, removed before the next
		return a.care.DefragmentData(ctx, s.InUse)
	case plan.HoldMachine: // a hook that runs on; of these four another keeper asks again
		a.cloud.Ask(ctx, s, s.On, func(ctx context.Context, p cluster.Peer) error { return a.cloud.Cloud.Hold(ctx, p) })
		return nil
	case plan.ReleaseMachine:
		a.cloud.Ask(ctx, s, s.On, func(ctx context.Context, p cluster.Peer) error { return a.cloud.Cloud.Release(ctx, p) })
		return nil
	case plan.CondemnMachine:
		a.cloud.Ask(ctx, s, s.On, func(ctx context.Context, p cluster.Peer) error { return a.cloud.Cloud.Condemn(ctx, p, s.Why) })
		return nil
	case plan.AnnounceReady:
		a.cloud.Ask(ctx, s, s.On, func(ctx context.Context, p cluster.Peer) error { return a.cloud.Announce(ctx, p, s.As) })
		return nil
	}
	return a.changeMembership(ctx, a.etcd.Client(), s)
}

// changeMembership takes the steps that etcd itself carries out: each is one
// raft proposal, done whole or not at all, whatever becomes of us.
func (a *Agent) changeMembership(ctx context.Context, own *etcd.Client, s plan.Step) error {
	ctx, cancel := context.WithTimeout(ctx, memberCall)
	defer cancel()
	if own == nil {
		return errNoEtcd
	}
	defer a.etcd.AskAgain()
	switch s := s.(type) {
	case plan.AddLearner: // an entry without an invitation: its joiner disowns it
		return a.members.AddLearner(ctx, own, s)
	case plan.PromoteLearner:
		return own.Promote(ctx, s.ID)
	case plan.RemoveMember:
		return a.members.Remove(ctx, own, s.ID)
	case plan.UpdateMember:
		return own.Update(ctx, s.ID, []string{s.PeerURL})
	case plan.EnableDowngrade:
		return own.EnableDowngrade(ctx, s.To)
	case plan.CancelDowngrade:
		return a.members.CancelDowngrade(ctx, own)
	case plan.EnableAuth: // four proposals, each safe to repeat
		return own.EnableAuth(ctx)
	case plan.DisarmAlarm:
		return own.Disarm(ctx, s.Alarm)
	}
	panic(fmt.Sprintf("agent: no way to do %T", s))
}

// poorLeader are the reasons for a transfer that happens at most once a minute.
var poorLeader = []plan.Code{plan.LeaderSlow, plan.LeaderBadLink, plan.LeaderLate, plan.LeaderStoreless}

// noteTransfer remembers an attempt at a leadership transfer that must stay rare. A postponed
// placement counts too: its next attempt then comes too late for handover to force it.
func (a *Agent) noteTransfer(d plan.Decision, err error) {
	switch {
	case d.Code == plan.LeaderMisplaced, d.Code == plan.LeaderAdopted:
		a.care.NotePlacement()
	case !slices.Contains(poorLeader, d.Code):
	case errors.Is(err, handover.ErrBusy):
		a.handover.Hurry()
	default:
		a.care.NoteUnburdened(err == nil && (d.Code == plan.LeaderSlow || d.Code == plan.LeaderBadLink))
	}
}

// start starts etcd. A joining node first checks that the members list its entry.
func (a *Agent) start(ctx context.Context, s plan.StartEtcd) error {
	if err := a.checkPermit(ctx, s.Permit, false); err != nil {
		return err
	}
	if s.State == etcd.StateExisting {
		if err := a.members.Vouched(ctx, s); err != nil {
			return err
		}
	}
	err := a.etcd.Start(ctx, s)
	if err == nil {
		a.backups.Reconnect()
	}
	return err
}
