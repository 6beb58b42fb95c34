package plan

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// Permit is what the gate has read in the stores when it lets a step leave the stored history.
// The agent reads the same again just before the step, and takes it only if nothing has changed.
type Permit struct {
	Epoch cluster.Epoch // that is left; 0 for the first bootstrap
	// Claims are the last entries on that epoch: in the store, and then in the copy if that answers.
	Claims []cluster.ClaimEntry
	// Takeovers is the cluster's newest takeover, and InCopy the nonce of the copy's newest bootstrap record.
	Identity  string
	Takeovers uint64
	InCopy    string

	Members       cluster.Checkpoint
	Authorization cluster.Verdict
	// Growths counts how often the end of the stored log has moved, or a snapshot has arrived.
	Growths int
	// Alive says that the epoch may still be running: an operator rewinds it, or overrides its veto.
	Alive bool
}

// PermitOf returns the permit for a decision on these facts.
func PermitOf(o Observation) Permit {
	p := Permit{Epoch: o.epoch(), Identity: OwnCharter(o).Place().Identity, Takeovers: o.Copy.Takeovers, InCopy: o.Copy.Charter.Value().Nonce,
		Members:       o.Ledger.Checkpoint.Value(),
		Authorization: o.Ledger.Verdict.Value(), Growths: o.Ledger.Growths, Alive: o.Ledger.Verdict.Value().OverrideVeto}
	for _, f := range o.answeringStores() {
		p.Claims = append(p.Claims, f.Newest.Value())
	}
	return p
}

// Outdated says how the stores have changed since p, given the same facts from a new read, or returns "".
func (p Permit) Outdated(now Permit) string {
	sameEntry := func(a, b cluster.ClaimEntry) bool { return a.Nonce == b.Nonce }
	switch was := p.Members; {
	case now.Takeovers != p.Takeovers:
		return "a takeover has exchanged the stores"
	case now.InCopy != p.InCopy:
		return "the second store holds another epoch"
	case !sameMembers(now.Members.Members, was.Members), !slices.Equal(now.Members.Vetoers, was.Vetoers):
		return "the stored member list has changed"
	case !now.Authorization.At.Equal(p.Authorization.At):
		return "the recovery authorization has changed"
	case p.Alive:
	case now.Growths != p.Growths:
		return fmt.Sprint("the store has received more log or another snapshot of epoch ", p.Epoch)
	case !slices.EqualFunc(now.Claims, p.Claims, sameEntry):
		return "another node has answered the claim"
	}
	return ""
}

// Start returns the entry that ends the epoch. It competes with a veto for the next number.
func (p Permit) Start(next cluster.Charter) cluster.ClaimEntry {
	return cluster.ClaimEntry{Epoch: p.Epoch, Number: p.Claims[0].Number + 1, Kind: cluster.ClaimStart, Charter: &next}
}
