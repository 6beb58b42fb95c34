package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Fence is what this node knows of the claims on the epoch that WatchedEpoch names.
type Fence struct {
	// Newest is the last entry, and Silence how long reads have shown no later one without failing.
	Newest  cluster.Fact[cluster.ClaimEntry] `json:"newest"`
	Silence time.Duration                    `json:"silence,omitempty"`
	// Slowest is the longest of those reads.
	Slowest time.Duration `json:"slowest,omitempty"`
	// FailedClaims counts this node's failed attempts to write a claim after Newest.
	FailedClaims int `json:"failed_claims,omitempty"`
	// Asked says that a claim has been open since this node last saw a quorum.
	Asked bool `json:"asked,omitempty"`
	// Veto answered a claim that this node relied on. It is kept until the node reaches that cluster.
	// Voids is the time of the recovery authorization that stood then.
	Veto  cluster.ClaimEntry `json:"veto,omitzero"`
	Voids time.Time          `json:"voids,omitzero"`
	// Departed says that a quorum has vetoed this node's departure, in the store that it still uses.
	Departed bool `json:"departed,omitempty"`
	// HoldsLoss says that this node's quarantined data holds lost writes that no operator has
	// acknowledged, or has not been checked yet.
	HoldsLoss bool `json:"holds_loss,omitempty"`
}

// Remembered returns the part of f that outlives an epoch and an agent.
func (f Fence) Remembered() Fence { return Fence{Veto: f.Veto, Voids: f.Voids, Departed: f.Departed} }

// Intent is what a node is about to do when it reads the claims.
type Intent struct {
	Claiming   bool
	Departing  bool      // the claim is for a departure
	Authorized time.Time // of the recovery authorization; zero: none stands
	Identity   string    // of the cluster; empty: not known
	// Reached says that the node has reached the cluster since it last knew the newest entry. A veto
	// that it finds now may be from before that, and would have ended then.
	Reached bool
}

// IntentOf returns the node's intent.
func IntentOf(o Observation) Intent {
	o = o.withAnswers()
	in := Intent{Claiming: Claiming(o), Departing: isDeparture(o), Identity: OwnCharter(o).Place().Identity}
	if o.toldWhatIsLost() {
		in.Authorized = o.Ledger.Verdict.Value().At
	}
	return in
}

// AfterRead returns f after a read that found newest and lasted for took. The previous read began
// passed earlier. A long gap means that this node was frozen, and the members may have been too.
func (f Fence) AfterRead(newest cluster.Fact[cluster.ClaimEntry], passed, took time.Duration, in Intent) Fence {
	e, before := newest.Value(), f.Newest
	f.Newest, f.Asked = newest, f.Asked || e.Kind == cluster.ClaimOpen
	if !before.Unknown() && e.Nonce == before.Value().Nonce {
		f.Silence, f.Slowest = f.Silence+min(passed, ClaimPoll), max(f.Slowest, took)
		return f
	}
	f.Silence, f.Slowest, f.FailedClaims = 0, took, 0
	foreign := cluster.Place{Identity: e.Identity}.Compare(cluster.Place{Identity: in.Identity}) == cluster.AnotherCluster
	witnessed := in.Claiming && !in.Reached && !before.Unknown() && e.Kind == cluster.ClaimVeto && !foreign
	if witnessed && (e.Quorum || !f.Veto.Quorum || !f.Voids.Equal(in.Authorized)) {
		f.Veto, f.Voids, f.Departed = e, in.Authorized, in.Departing && e.Quorum || f.Departed && f.Veto.Epoch == e.Epoch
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
	return f.Covers(gone) && f.Silence >= max(d, ClaimPoll+vetoMargin+RequestsToVeto*f.Slowest)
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
// has data to defend, or sees no quorum.
func WatchedEpoch(o Observation) cluster.Epoch {
	switch {
	case !o.Settings.HasLedger(), o.OfAnother(), o.Ledger.Foreign != "":
		return 0
	case o.Disk.State == cluster.DiskEmpty && !missesQuorum(o) && !wouldRecover(o):
		return 0
	case o.Ledger.Charter.Known():
		return o.epoch()
	}
	return cmp.Or(o.Disk.Epoch(), o.Copy.Charter.Value().Epoch)
}

// Claiming reports that this node intends to end the ledger's current epoch, or to depart from its history.
func Claiming(o Observation) bool { return wouldRecover(o) || overtakesLedger(o) || isDeparture(o) }

// missesQuorum reports that an epoch which once served has had no quorum here for longer than an
// election takes. While the store is down, the copy stands in for the ledger.
func missesQuorum(o Observation) bool {
	served := o.Ledger.Ready.Known() || o.Copy.StoreDown
	return served && !o.Sight.LostAt.IsZero() && o.Now.Sub(o.Sight.LostAt) >= electionTime
}

// wouldRecover reports that the quorum counts as lost here. Recovery may still have to wait.
func wouldRecover(o Observation) bool {
	switch {
	case o.Settings.BackupOnly, !o.Settings.HasLedger(), !o.Ledger.Charter.Known(), o.Ledger.Checkpoint.Unknown():
		return false
	case o.Etcd.Value().HasQuorum(), o.OfAnother():
		return false
	case !mayRecover(o):
		return false
	case !Bereft(o) && !holdsLog(o, o.Disk):
		return false
	}
	if o.quorumLives() {
		return false
	}
	voters, lost, _, _ := census(o)
	return voters-lost < cluster.Quorum(voters)
}

// overtakesLedger reports that the leader's data is of a later epoch than the ledger's. The store
// may have been rolled back, or this may be a restored copy that was given the original's store.
func overtakesLedger(o Observation) bool {
	return o.Settings.HasLedger() && o.IsKeeper() && o.Ledger.Charter.Known() && ownOrder(o) == cluster.Later
}

// WantedClaim returns the claim that this node should append now. A node that misses the quorum posts
// one in advance, so that the wait is over when an operator comes. A veto of that one binds nobody.
func WantedClaim(o Observation) (cluster.ClaimEntry, bool) {
	o = o.withAnswers()
	_, vetoed := standingVeto(o)
	inAdvance := missesQuorum(o) && !o.Fence.Asked
	if o.Settings.BackupOnly || !inAdvance && (vetoed || !Claiming(o) || barredByLoss(o)) || o.Ledger.Verdict.Value().OverrideVeto {
		return cluster.ClaimEntry{}, false
	}
	return o.Fence.Next(cluster.ClaimEntry{Epoch: WatchedEpoch(o), By: o.Self.Name, Gone: goneMembers(o)})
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

// Veto returns this node's answer to the newest entry. hasQuorum says that its etcd has shown
// a quorum since the node saw that entry. A member without quorum objects only if it is
// wrongly taken for gone: its disk may hold acknowledged writes, and an election may be under way.
func Veto(o Observation, claim cluster.ClaimEntry, hasQuorum bool) (cluster.ClaimEntry, bool) {
	v := cluster.ClaimEntry{Epoch: claim.Epoch, Number: claim.Number + 1, Kind: cluster.ClaimVeto, By: o.Self.Name, Quorum: hasQuorum,
		Identity: OwnCharter(o).Place().Identity}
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
