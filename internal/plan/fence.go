package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// ClaimPoll is how often a member reads the ledger for a claim on its epoch.
const ClaimPoll = 2 * time.Second

// ClaimSilence is how long a claim must stay unanswered: one poll, and as long again for the
// member's read and its veto.
const ClaimSilence = 2 * ClaimPoll

// Fence is what this node knows of the claims on the epoch that WatchedEpoch names.
type Fence struct {
	// Newest is the last entry, and Silence how long reads have shown no later one without failing.
	Newest  cluster.Fact[cluster.ClaimEntry] `json:"newest"`
	Silence time.Duration                    `json:"silence,omitempty"`
	// Slowest is the longest of those reads.
	Slowest time.Duration `json:"slowest,omitempty"`
	// Veto answered a claim that this node relied on. It is kept until the node sees that epoch's quorum.
	Veto cluster.ClaimEntry `json:"veto,omitzero"`
	// HoldsLoss says that this node's quarantined data holds lost writes that no operator has
	// acknowledged, or has not been checked yet.
	HoldsLoss bool `json:"holds_loss,omitempty"`
	// Legacy marks an observation from a release without claims, so that its journal still replays.
	Legacy bool `json:"legacy,omitempty"`
}

// AfterRead returns f after a read that found newest and lasted for took. The previous read began
// passed earlier. A long gap means that this node was frozen, and the members may have been too.
func (f Fence) AfterRead(newest cluster.Fact[cluster.ClaimEntry], passed, took time.Duration, claiming bool) Fence {
	e, before := newest.Value(), f.Newest
	f.Newest = newest
	if !before.Unknown() && e.Nonce == before.Value().Nonce {
		f.Silence, f.Slowest = f.Silence+min(passed, ClaimPoll), max(f.Slowest, took)
		return f
	}
	f.Silence, f.Slowest = 0, took
	witnessed := claiming && !before.Unknown() && e.Kind == cluster.ClaimVeto
	if witnessed && (e.Quorum || !f.Veto.Quorum) {
		f.Veto = e
	}
	return f
}

// AfterFailure returns f after a failed read. The members may not reach the store either.
func (f Fence) AfterFailure() Fence {
	f.Silence, f.Slowest = 0, 0
	return f
}

// Unanswered reports that a claim that lists these members has been open for at least d, and long
// enough for members to answer through a store that is as slow for them as for this node.
func (f Fence) Unanswered(gone []string, d time.Duration) bool {
	const requestsToVeto, margin = 4, 500 * time.Millisecond
	return f.Covers(gone) && f.Silence >= max(d, ClaimPoll+margin+requestsToVeto*f.Slowest)
}

// Covers reports that the newest entry is an open claim that lists these members.
func (f Fence) Covers(gone []string) bool {
	e := f.Newest.Value()
	return e.Kind == cluster.ClaimOpen && !slices.ContainsFunc(gone, func(m string) bool { return !slices.Contains(e.Gone, m) })
}

// Binds reports that e is a veto that contradicts a claim with these members.
func Binds(e cluster.ClaimEntry, gone []string) bool {
	return e.Quorum || slices.Contains(gone, e.Member)
}

// WatchedEpoch returns the epoch whose claims this node reads, or 0. A node reads them while it
// has data to defend, or intends to end the epoch.
func WatchedEpoch(o Observation) cluster.Epoch {
	switch {
	case !o.Settings.HasLedger(), o.OfAnother():
		return 0
	case !o.Ledger.Charter.Known():
		return o.Disk.Epoch()
	case o.Disk.State == cluster.DiskEmpty && !wouldRecover(o):
		return 0
	}
	return o.epoch()
}

// Claiming reports that this node intends to end the ledger's current epoch.
func Claiming(o Observation) bool { return wouldRecover(o) || overtakesLedger(o) }

// wouldRecover reports that the quorum counts as lost here. Recovery may still have to wait.
func wouldRecover(o Observation) bool {
	switch {
	case !o.Settings.HasLedger(), !o.Ledger.Charter.Known(), o.Ledger.Checkpoint.Unknown():
		return false
	case o.Etcd.Value().HasQuorum(), o.OfAnother():
		return false
	case !o.Settings.AutoRecover && !o.toldWhatIsLost():
		return false
	case !Bereft(o) && !holdsLog(o, o.Disk):
		return false
	}
	if o = o.withAnswers(); o.quorumLives() {
		return false
	}
	voters, lost, _, _ := census(o)
	return voters-lost < cluster.Quorum(voters)
}

// overtakesLedger reports that the leader's data is of a later epoch than the ledger's. The store
// may have been rolled back, or this may be a restored copy that was given the original's store.
func overtakesLedger(o Observation) bool {
	return o.Settings.HasLedger() && o.IsKeeper() && o.Ledger.Charter.Known() && o.Disk.Epoch() > o.epoch()
}

// WantedClaim returns the claim that this node should append now. It is posted before the founding
// wait ends, so that the two waits overlap.
func WantedClaim(o Observation) (cluster.ClaimEntry, bool) {
	if !Claiming(o) || o.Ledger.Verdict.Value().OverrideVeto || barredByLoss(o) {
		return cluster.ClaimEntry{}, false
	}
	f, gone := o.Fence, goneMembers(o)
	rests := Binds(f.Newest.Value(), gone) && f.Silence < o.Settings.FoundingWait/3
	if Binds(f.Veto, gone) && (rests || discredited(o)) {
		return cluster.ClaimEntry{}, false
	}
	return f.Next(cluster.ClaimEntry{Epoch: o.epoch(), By: o.Self.Name, Gone: gone})
}

// OperatorClaim returns the claim that a recovery with this authorization would rely on.
func OperatorClaim(o Observation, v cluster.Verdict) cluster.ClaimEntry {
	o = Remember(o)
	o.Ledger.Verdict = cluster.Known(v)
	return cluster.ClaimEntry{Epoch: o.epoch(), By: o.Self.Name, Gone: goneMembers(o)}
}

// Next returns c as the next entry, unless an open claim already covers it. Nodes share one claim,
// so c keeps the members of an open claim that it replaces.
func (f Fence) Next(c cluster.ClaimEntry) (cluster.ClaimEntry, bool) {
	e := f.Newest.Value()
	c.Kind, c.Number = cluster.ClaimOpen, e.Number+1
	c.Gone = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Gone, e.Gone))))
	return c, !f.Newest.Unknown() && !f.Covers(c.Gone) && e.Kind != cluster.ClaimStart
}

// Veto returns this node's answer to the newest entry. hasQuorum says that its etcd did a
// linearizable read after the node saw that entry. A member without quorum objects only if it is
// wrongly taken for gone: its disk may hold acknowledged writes, and an election may be under way.
func Veto(o Observation, claim cluster.ClaimEntry, hasQuorum bool) (cluster.ClaimEntry, bool) {
	v := cluster.ClaimEntry{Epoch: claim.Epoch, Number: claim.Number + 1, Kind: cluster.ClaimVeto, By: o.Self.Name, Quorum: hasQuorum}
	switch {
	case claim.Kind != cluster.ClaimOpen, OwnEpoch(o) != claim.Epoch:
		return v, false
	case hasQuorum:
		return v, true
	}
	v.Member = o.Self.Name
	if m, listed := cluster.ByID(o.Local, o.Disk.MemberID); listed {
		v.Member = m.Label()
	}
	return v, o.Disk.Index > 0 && slices.Contains(claim.Gone, v.Member)
}

// OwnEpoch returns the epoch of this node's etcd or data, or 0. Adopted data may have no stamp.
func OwnEpoch(o Observation) cluster.Epoch {
	adopted := o.Ledger.Charter.Value().Seed.ClusterID
	switch {
	case o.OfAnother():
		return 0
	case o.Disk.Stamp != nil:
		return o.Disk.Epoch()
	case adopted != 0 && (o.Disk.ClusterID == adopted || o.Etcd.Value().ClusterID == adopted):
		return o.epoch()
	}
	return 0
}

// SeesQuorumOf reports that this node or an agent that answers has read from that epoch's quorum.
func SeesQuorumOf(o Observation, e cluster.Epoch) bool {
	return slices.ContainsFunc(o.answers(), func(r cluster.Report) bool { return r.Etcd.HasQuorum() && r.Disk.Epoch() <= e })
}

// LaterEpoch returns what a report says about a later epoch of the stamped cluster. An epoch that
// a takeover has overtaken is not later, whatever its number.
func LaterEpoch(s *cluster.Stamp, r cluster.Report) (cluster.Successor, bool) {
	if s == nil || s.Charter.Identity() == "" {
		return cluster.Successor{}, false
	}
	told := []cluster.Successor{r.Successor}
	if r.Charter != nil {
		told = append(told, SuccessorIn(*r.Charter, r.Name))
	}
	if r.Disk.Stamp != nil {
		told = append(told, SuccessorIn(r.Disk.Stamp.Charter, r.Name))
	}
	for _, x := range told {
		if x.Epoch > s.Epoch && x.Identity == s.Charter.Identity() && x.Takeovers >= s.Charter.Takeovers {
			return x, true
		}
	}
	return cluster.Successor{}, false
}

// SuccessorIn returns the statement, by that node, that c's epoch exists.
func SuccessorIn(c cluster.Charter, by string) cluster.Successor {
	return cluster.Successor{Identity: c.Identity(), Epoch: c.Epoch, Nonce: c.Nonce, By: by, Takeovers: c.Takeovers}
}

// HeardOver names an agent that has reported a later epoch than the local data's, unless the ledger
// has since shown that there is none.
func HeardOver(o Observation) string {
	for _, r := range o.Reports {
		if later, told := LaterEpoch(o.Disk.Stamp, r); told && o.Ledger.Charter.Unknown() {
			return later.By
		}
	}
	return o.ToldOver
}
