package plan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Moved disks look like copies, and only the store can ask whether the originals still run. While it
// fails, an operator may answer for it. The order waives nothing else, and ends no epoch.

// CodeCopiesAwaitStore is the reason for not starting etcd on such disks.
const CodeCopiesAwaitStore Code = "departure_ledger_unread"

func (o Observation) ledgerUnread() bool {
	return o.Ledger.Charter.Unknown() || o.Ledger.Charter.Known() && o.Ledger.Checkpoint.Unknown()
}

// claimAttempts is how often a claim must fail before the store counts as taking no writes.
const claimAttempts = 3

// cannotAskOriginals reports that the store is failing, or takes no claim, as when it is full.
// A stored log that grows answers without a claim: the originals run.
func (o Observation) cannotAskOriginals() bool {
	return o.ledgerUnread() || o.Fence.FailedClaims >= claimAttempts && !o.Fence.Covers(goneMembers(o)) && !logStillShips(o)
}

// obstacleWithoutLedger is departureObstacle while the originals cannot be asked through the store.
func obstacleWithoutLedger(o Observation) (Decision, bool) {
	order := orderForSelf(o)
	veto, isVetoed := standingVeto(o)
	switch {
	case order != nil && order.OverrideVeto:
	case isVetoed:
		return wait(CodeCopiesAwaitStore, DescribeVeto(veto)), true
	case order == nil:
		return wait(CodeCopiesAwaitStore, "if the original members are permanently off, ", recoverCommand(votersOnDisks(o)),
			" starts etcd without the store; if they still run, that makes two clusters"), true
	case o.Copy.Configured && o.Copy.Failing == "" && !o.Copy.Claims.Unanswered(nil, o.Settings.ClaimWait()):
		return wait("departure_pending"), true
	}
	return laterInCopy(o)
}

// orderForSelf returns an order that covers this agent, or nil.
func orderForSelf(o Observation) *cluster.StartOrder {
	r, _ := cluster.First(o.answers(), func(r cluster.Report) bool { return r.StartOrder.Covers(o.Self.PeerURL, o.Self.Since) })
	return r.StartOrder
}

func votersOnDisks(o Observation) []string {
	return slices.Sorted(slices.Values(withLedgerFromDisks(o).lastMembers().labels(func(m lastMember) bool { return m.vote == isVoter })))
}

// StartOrderEnds reports that the order which this agent took is used up or has expired. It outlasts
// the wait for a veto in the second store.
func StartOrderEnds(o Observation) bool {
	return o.StartOrder != nil && (o.quorumLives() || o.Now.Sub(o.StartOrder.At) > o.Settings.ClaimWait()+time.Minute)
}

// NeedsStartOrder reports that `quorate recover --lost` means an order to start, and not a recovery.
func NeedsStartOrder(o Observation) bool {
	if astray(o) {
		return o.cannotAskOriginals()
	}
	return !o.quorumLives() && slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return Code(r.Code) == CodeCopiesAwaitStore })
}

// StartPreview is what an order to start would do.
type StartPreview struct {
	Order cluster.StartOrder
	Epoch cluster.Epoch
	// Starts are the members that respond with their data, and Missing the voters that do not.
	Starts, Missing []string
	// Lacks is how many entries the newest of those disks is behind what the store once held.
	Lacks uint64
	// Obstacle is why the order is refused; "": it is not.
	Obstacle string
}

// PreviewStart works out the order of an operator who says that the originals of these members are off.
func PreviewStart(o Observation, off []string, overrideVeto bool) StartPreview {
	p := StartPreview{Order: cluster.StartOrder{Agents: map[string]time.Time{}, OverrideVeto: overrideVeto, At: o.Now}, Epoch: o.Disk.Epoch()}
	voters, onDisks := votersOnDisks(o), withLedgerFromDisks(o)
	for _, m := range onDisks.lastMembers() {
		switch r := m.holder; {
		case m.vote != isVoter:
		case !m.holds() || m.disk == diskDamaged:
			p.Missing = append(p.Missing, m.Label())
		case r.PeerURL == o.Self.PeerURL:
			p.Starts, p.Order.Agents[r.PeerURL] = append(p.Starts, m.Label()), o.Self.Since
		default:
			p.Starts, p.Order.Agents[r.PeerURL] = append(p.Starts, m.Label()), r.Launched
		}
	}
	slices.Sort(p.Starts)
	newest := newestHolder(onDisks).Disk.Index
	p.Lacks = max(knownCommit(onDisks), newest) - newest
	_, isVetoed := standingVeto(o)
	switch {
	case !NeedsStartOrder(o):
		p.Obstacle = "no copied disks are waiting for the store; see `quorate status`"
	case o.Disk.State != cluster.DiskData:
		p.Obstacle = "the store is failing, and " + o.Self.Name + " has no data: ask the agent of a member that has, with --agent"
	case !slices.Equal(slices.Compact(slices.Sorted(slices.Values(off))), voters):
		p.Obstacle = "the store is failing, so no recovery can start. If every original member is permanently off, " + recoverCommand(voters).String() + " starts etcd on the copied disks"
	case len(p.Starts) < cluster.Quorum(len(voters)):
		p.Obstacle = fmt.Sprintf("a quorum needs %d members that respond with their data: start the agents on %s", cluster.Quorum(len(voters)), strings.Join(p.Missing, ", "))
	case len(sortVoters(o).current) == 0: // yieldElection would still hold them back
		p.Obstacle = "these disks lack committed writes that " + strings.Join(p.Missing, ", ") + " may hold: start the agents there, or restore access to the store"
	case !overrideVeto && (isVetoed || slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return r.Stranger })):
		p.Obstacle = "the original cluster was seen running after these disks were copied. Restore access to the store. If that cluster has since been lost, add --override-veto"
	}
	return p
}
