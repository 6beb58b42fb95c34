package agent

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/state"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/slice"
)

// An operator's word on what is lost (`quorate recover`) is taken only while no
// quorum lives, and lapses when one does: what it calls lost has come back, or is
// the keeper's to replace. Left standing it would count against members that have
// long been back, at the next outage of theirs.

// quorumWait is how long a word waits for what is known of a quorum to be of now:
// a member that has just lost its leader says so a round or two later. It stays
// within the command line's own limit of a request, 5 s.
const quorumWait = 3500 * time.Millisecond

// lastRound is for how much longer it waits for a second round that says the same.
const lastRound = time.Second

// noQuorum returns once no agent that answers is beside an etcd which has read from
// a quorum; a follower proves that as well as the leader. Two rounds must say so: in one
// alone etcd may have been too busy to answer.
func (a *Agent) noQuorum(ctx context.Context) (*node.Snapshot, error) {
	until := time.Now().Add(quorumWait)
	var seen *node.Snapshot
	without := 0 // rounds in a row
	reader := ""
	for {
		s := a.node.Latest()
		with, lives := cluster.First(append([]cluster.Report{s.Report}, s.Observation.Reports...), func(r cluster.Report) bool { return r.Etcd.HasQuorum() })
		switch {
		case lives:
			without, reader = 0, with.Name
		case s != seen:
			without++
		}
		seen = s
		late := time.Since(until)
		switch {
		case without >= 2, without == 1 && late > lastRound && reader == "": // its rounds are slow, and none has seen one
			return s, nil
		case late > 0 && lives, late > lastRound:
			return nil, fmt.Errorf("%w: the cluster has quorum: the etcd of %s serves linearizable reads", control.ErrRefused, reader)
		}
		if err := clock.Sleep(ctx, 100*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

// Recover records an operator's word. It is refused while a quorum answers:
// then nothing is lost that the keeper cannot replace.
func (a *Agent) Recover(ctx context.Context, q control.RecoverRequest) (cluster.Verdict, error) {
	if err := checkRecover(q); err != nil {
		return cluster.Verdict{}, err
	}
	if err := a.backups.MayRestore(ctx, q.Backup); err != nil {
		return cluster.Verdict{}, err
	}
	s, err := a.noQuorum(ctx)
	if err != nil {
		return cluster.Verdict{}, err
	}
	if q.StartCopies {
		return a.orderStart(s.Observation, q)
	}
	o := plan.Remember(s.Observation)
	word, err := a.authorize(o, s.Report, q)
	if err != nil {
		return word, err
	}
	err = a.book.WriteVerdict(ctx, word)
	if err == nil && o.Settings.HasLedger() { // which may have lost the charter, or gone back, unnoticed
		err = a.book.RewriteCharter(ctx, o.Ledger.Charter.Value())
	}
	a.node.Spread()
	a.node.Wake()
	return word, err
}

// checkRecover refuses a request that makes no sense in any state.
func checkRecover(q control.RecoverRequest) error {
	switch {
	case control.CheckReason(q.Reason) != nil:
		return fmt.Errorf("%w: %w", control.ErrRefused, control.CheckReason(q.Reason))
	case q.NoLog && q.Backup == "":
		return fmt.Errorf("%w: no-log: name the backup to restore without its log, with --backup", control.ErrRefused)
	case q.StartCopies && (q.Empty || q.Backup != "" || q.BeforeEntry > 0):
		return fmt.Errorf("%w: start_copies: it restores nothing, so it takes only the members' names", control.ErrRefused)
	case len(q.GiveUp) > 0 && !q.Empty:
		return fmt.Errorf("%w: give-up: it requires --empty", control.ErrRefused)
	case len(q.Lost) == 0 && !q.Empty && q.Backup == "" && q.BeforeEntry == 0:
		return fmt.Errorf("%w: say which members are lost (--lost), which backup to restore (--backup), or --empty", control.ErrRefused)
	}
	return nil
}

// authorize returns the recovery authorization for a request, or why nothing would follow from it.
func (a *Agent) authorize(o plan.Observation, own cluster.Report, q control.RecoverRequest) (cluster.Verdict, error) {
	if err := misnamed(o, append([]cluster.Report{own}, o.Reports...), q); err != nil {
		return cluster.Verdict{}, err
	}
	v := cluster.Verdict{Epoch: o.Ledger.Charter.Value().Epoch, Lost: q.Lost, Empty: q.Empty, GiveUp: q.GiveUp, Backup: q.Backup, NoLog: q.NoLog,
		Reason: q.Reason, Via: a.node.Name, OverrideVeto: q.OverrideVeto, Deadlock: plan.EndsDeadlock(o, q.Lost)}
	if q.BeforeEntry > 0 {
		v.Before = plan.KnownFatal(o)
	}
	if err := mayPassOver(o, v); err != nil {
		return cluster.Verdict{}, err
	}
	stakes := plan.AtStake(o, v)
	if err := BesideQuorum(stakes, q.OverrideVeto); err != nil {
		return cluster.Verdict{}, err
	}
	if why := stakes.Obstacle; why != "" {
		return cluster.Verdict{}, fmt.Errorf("%w: %s", control.ErrRefused, why)
	}
	v.By, v.At = node.Who(q.By), state.After(o.Ledger.Verdict.Value().At)
	return v, nil
}

// BesideQuorum refuses a recovery while enough etcds for a quorum answer without their agents.
func BesideQuorum(s plan.Stakes, overrideVeto bool) error {
	if len(s.Agentless) == 0 || overrideVeto {
		return nil
	}
	return fmt.Errorf("%w: etcd still answers on %s, although the agents there do not. A recovery would start a second cluster beside them, so nothing was done. "+
		"Start those agents, or stop their etcd. To recover all the same, add --override-veto", control.ErrRefused, strings.Join(s.Agentless, ", "))
}

// Claim implements control.Agent.
func (a *Agent) Claim(ctx context.Context, q control.ClaimRequest) (control.ClaimAnswer, error) {
	o := a.node.Latest().Observation
	claim := plan.OperatorClaim(o, cluster.Verdict{Lost: q.Lost})
	if q.Takeover > 0 { // every member that counts as lost is named
		claim = cluster.ClaimEntry{Epoch: q.Takeover, By: o.Self.Name}
	}
	if !o.Settings.HasLedger() || claim.Epoch == 0 {
		return control.ClaimAnswer{}, fmt.Errorf("%w: no bootstrap record is known from a store, so nobody can be asked", control.ErrRefused)
	}
	got, err := a.fence.Ask(ctx, claim, q.Takeover > 0)
	return control.ClaimAnswer{Veto: got.Veto, LogGrows: plan.LogGrows(a.node.Latest().Observation), Unasked: failure.Text(got.Unasked)}, err
}

// Acknowledge implements control.Agent.
func (a *Agent) Acknowledge(ctx context.Context, q control.AcknowledgeRequest) (control.AcknowledgeAnswer, error) {
	closed, err := a.losses.Acknowledge(ctx, node.Who(q.By))
	return control.AcknowledgeAnswer{Losses: append([]cluster.Loss{}, closed...)}, err
}

// Misnamed refuses an operator's word whose names are wrong, as the agent with these
// facts would.
func Misnamed(o plan.Observation, q control.RecoverRequest) error {
	o = plan.Remember(o)
	own := cluster.Report{Name: o.Self.Name, PeerURL: o.Self.PeerURL, Disk: o.Disk}
	return misnamed(o, append([]cluster.Report{own}, o.Reports...), q)
}

func misnamed(o plan.Observation, reports []cluster.Report, q control.RecoverRequest) error {
	if why := o.Ledger.Foreign; why != "" {
		return fmt.Errorf("%w: %s: check --store and --data-dir", control.ErrRefused, why)
	}
	if !o.Ledger.Charter.Known() {
		return fmt.Errorf("%w: no bootstrap record is known, so there is nothing to recover", control.ErrRefused)
	}
	if why := plan.Unheard(o, q.Lost); why != "" {
		return fmt.Errorf("%w: the ledger is lost, and %s", control.ErrRefused, why)
	}
	switch f := plan.KnownFatal(o); {
	case q.BeforeEntry > 0 && f.Index == 0:
		return fmt.Errorf("%w: before-entry: no agent has found an entry on which etcd crashes; `quorate status` names one when it is found", control.ErrRefused)
	case q.BeforeEntry > 0 && f.Index != q.BeforeEntry:
		return fmt.Errorf("%w: before-entry: etcd crashes on entry %d, not %d", control.ErrRefused, f.Index, q.BeforeEntry)
	}
	epoch := o.Ledger.Charter.Value().Epoch
	for _, r := range reports {
		for _, lost := range q.Lost {
			named := r.Name == lost || cluster.SameURL(r.PeerURL, lost)
			if named && r.Disk.Damage == "" && plan.HoldsEpoch(o, r.Disk) && !plan.MayNameHolders(o) && !plan.IsNamesake(o, r) {
				return fmt.Errorf("%w: %s is responding and holds data of epoch %d", control.ErrRefused, lost, epoch)
			}
		}
	}
	known := append(plan.LastMembers(o), bestMembers(&node.Snapshot{Observation: o}, reports)...)
	asMember := func(r cluster.Report) cluster.Member { return cluster.Member{Name: r.Name} }
	known = append(known, slice.Map(slice.Where(reports, func(r cluster.Report) bool { return r.Disk.Damage != "" }), asMember)...)
	if unknown := unknownNames(q.Lost, known); len(unknown) > 0 {
		return fmt.Errorf("%w: lost: no such member: %s", control.ErrRefused, strings.Join(unknown, ", "))
	}
	known = append(known, slice.Map(reports, asMember)...)
	if unknown := unknownNames(q.GiveUp, known); len(unknown) > 0 {
		return fmt.Errorf("%w: give-up: no such node: %s", control.ErrRefused, strings.Join(unknown, ", "))
	}
	return nil
}

// mayPassOver refuses an empty cluster beside a disk that answers with data which
// the word does not name, and which does not seed by itself.
func mayPassOver(o plan.Observation, word cluster.Verdict) error {
	if !word.Empty {
		return nil
	}
	s := plan.AtStake(o, word)
	if _, survives := s.Newest(); survives {
		return nil
	}
	names := slice.Pick(s.Passed, func(p plan.Passed) (string, bool) { return p.Name, !p.GivenUp })
	if len(names) > 0 {
		return fmt.Errorf("%w: empty: the disks of %s still hold data that an empty cluster would discard; inspect that data, or name them with --give-up", control.ErrRefused, strings.Join(names, ", "))
	}
	return nil
}

// unknownNames are those that no member goes by: one that has never said its
// name goes by its peer URL.
func unknownNames(names []string, members []cluster.Member) []string {
	return slice.Without(names, slice.Map(members, cluster.Member.Label))
}
