package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// guardEpoch is the one gate for every decision that leaves the stored history: a new epoch, a
// ledger that is rewritten over an earlier one, and a departure. The rules before it trust the
// discovery provider and the disks, which may be wrong. The gate asks the epoch itself.
func guardEpoch(o Observation, d Decision) Decision {
	held, isHeld := Decision{}, false
	starts := d.Code == codeResume
	switch {
	case d.StopsEtcd():
	case d.Verb == VerbRewind: // an operator's order, which the quorum itself carries out
	case starts && !isDeparture(o):
		held, isHeld = laterInCopy(o)
		isHeld = isHeld && !o.Sight.Seen && !o.quorumLives()
	case authorizationVetoed(o):
		held, isHeld = do(VerbRefuse, "authorization_vetoed", nil, LapseVerdict{o.Ledger.Verdict.Value()}), true
	case starts:
		held, isHeld = departureObstacle(o)
	case hasStep[WriteCharter](d):
		held, isHeld = epochObstacle(o)
	case hasStep[RewriteCharter](d) && overtakesLedger(o):
		held, isHeld = awaitSilence(o, o.Fence)
	case len(d.Steps) == 0 && wouldRecover(o):
		held, isHeld = contradicted(o) // say so at once, not after the founding wait
	case d.Code == codeRecoveryDisabled, d.Code == CodeOtherGroup:
		held, isHeld = vetoed(o) // the cluster runs, so do not ask for a recovery
	case d.Verb == VerbWait && !cmp.Or(o.Fence.Voids, o.Copy.Claims.Voids).IsZero():
		held, isHeld = vetoed(o) // the operator must learn why nothing follows
	}
	if isHeld {
		return held
	}
	return d
}

func hasStep[S Step](d Decision) bool {
	return slices.ContainsFunc(d.Steps, func(s Step) bool {
		_, is := s.(S)
		return is
	})
}

// epochObstacle returns why this node must not write the next bootstrap record now.
func epochObstacle(o Observation) (Decision, bool) {
	switch unfit := storeUnfit(o); {
	case unfit != "" && !o.Ledger.Charter.Known():
		return refuse("store_unconditional", unfit), true
	case unfit != "" && o.Ledger.Verdict.Value().Via != o.Self.Name: // two writers could both succeed
		return refuse("store_unconditional", unfit, "; to start the next epoch on it anyway, order a recovery through this node"), true
	case barredByLoss(o):
		return refuse("loss_unacknowledged"), true
	case len(agentlessQuorum(o)) > 0 && !o.Ledger.Verdict.Value().OverrideVeto:
		return refuse("quorum_without_agents", join2(agentlessQuorum(o))), true
	case !o.Settings.HasLedger(), !o.Ledger.Charter.Known():
		return copyObstacle(o)
	}
	if d, held := contradicted(o); held {
		return d, true
	}
	if reverted(o) {
		return departureObstacle(o)
	}
	if d, held := storesObstacle(o); held {
		return d, true
	}
	deaf := cannotVeto(o)
	return refuse("claim_unanswerable", "if they are gone, run ", recoverCommand(deaf)), len(deaf) > 0 && !o.toldWhatIsLost()
}

// departureObstacle returns why reverted or copied disks must not start now.
func departureObstacle(o Observation) (Decision, bool) {
	switch {
	case o.cannotAskOriginals():
		return obstacleWithoutLedger(o)
	case o.Ledger.Charter.Absent() && VetoedCopy(o):
		return vetoed(o)
	case o.Ledger.Charter.Absent(): // no member can be asked, and no history is stored
		return laterInCopy(o)
	}
	d, held := storesObstacle(o)
	switch d.Code {
	case "claim_pending":
		d = wait("departure_pending")
	case "copy_unanswered", "ledger_is_copy":
		d = d.offering("name every member: ", toGiveUp(o))
	}
	return d, held
}

// storesObstacle requires an unanswered claim in each store. Only an operator can do without the copy.
func storesObstacle(o Observation) (Decision, bool) {
	if d, held := awaitSilence(o, o.Fence); held {
		return d, true
	}
	if d, held := copyObstacle(o); held {
		return d, true
	}
	if d, held := awaitSilence(o, o.answeringStores()...); held {
		return d, true
	}
	return refuse("copy_unanswered", o.Ledger.Unpulled), o.Ledger.Unpulled != "" && !o.toldWhatIsLost()
}

// answeringStores returns the claims in the store, and those in the copy unless that fails.
func (o Observation) answeringStores() []Fence {
	if o.Copy.Configured && o.Copy.Failing == "" {
		return []Fence{o.Fence, o.Copy.Claims}
	}
	return []Fence{o.Fence}
}

// barredByLoss reports that this node begins no epoch until an operator has looked at its lost writes.
// A leader that only rewrites the ledger begins none, and neither does a departure.
func barredByLoss(o Observation) bool {
	return o.Fence.HoldsLoss && !o.toldWhatIsLost() && !overtakesLedger(o) && !astray(o)
}

// storeUnfit returns why create-if-absent cannot be trusted. A race shows only now and then, so
// one agent's finding counts for all.
func storeUnfit(o Observation) (why string) {
	for _, r := range o.answers() {
		why = cmp.Or(why, r.StoreUnfit)
	}
	return why
}

// awaitSilence holds back until the current epoch has shown no sign of life for long enough: no
// veto, no growth of its stored log, and an unanswered claim in each of these stores.
func awaitSilence(o Observation, stores ...Fence) (Decision, bool) {
	if d, held := vetoed(o); held || o.Ledger.Verdict.Value().OverrideVeto {
		return d, held
	}
	if logStillShips(o) {
		return refuse("log_still_shipping"), true
	}
	gone, window := goneMembers(o), ClaimWindow(o)
	return wait("claim_pending"), slices.ContainsFunc(stores, func(f Fence) bool { return !f.Unanswered(gone, window) })
}

// ClaimWindow is how long this node's claim must stay unanswered. Only the platform can shorten it.
func ClaimWindow(o Observation) time.Duration {
	if quorumDestroyed(o) {
		return ClaimSilence
	}
	return o.Settings.ClaimWait()
}

// LogGrows reports that the stored log has grown within the last few seconds.
func LogGrows(o Observation) bool {
	return o.Now.Sub(o.Ledger.Grew) < ClaimPoll+o.Settings.ShipDelay()
}

// logStillShips reports that the stored log has grown, and has not stood still for long enough since.
func logStillShips(o Observation) bool {
	return !o.Ledger.Grew.IsZero() && o.Ledger.Still < logSilence(o)+o.Settings.ShipDelay()
}

// logSilence is how long a stored log that has grown must stand still.
func logSilence(o Observation) time.Duration {
	switch {
	case o.toldWhatIsLost():
		return logStopped
	case !wouldHaveVetoed(o, goneMembers(o)):
		return o.Settings.unvetoedLogWait()
	}
	return o.Settings.ClaimWait()
}

// contradicted holds back a node that has seen the cluster alive while it took it for lost.
func contradicted(o Observation) (Decision, bool) {
	if d, held := vetoed(o); held {
		return d, true
	}
	return refuse("members_unlisted", "if the cluster is lost, run ", recoverCommand(toGiveUp(o))), amongStrangers(o) && !o.toldWhatIsLost()
}

// standingVeto returns a veto that this node has seen in either store. It stands until the node
// reaches that cluster, or an operator authorizes the recovery after it.
func standingVeto(o Observation) (cluster.ClaimEntry, bool) {
	v := o.Ledger.Verdict.Value()
	for _, f := range []Fence{o.Fence, o.Copy.Claims} {
		outdated := v.Stands() && (v.OverrideVeto || !v.At.Equal(f.Voids))
		if f.Veto.Kind != "" && !outdated && Binds(f.Veto, goneMembers(o)) {
			return f.Veto, true
		}
	}
	return cluster.ClaimEntry{}, false
}

// authorizationVetoed reports that a veto has followed the operator's authorization.
func authorizationVetoed(o Observation) bool {
	_, stands := standingVeto(o)
	return stands && o.toldWhatIsLost()
}

func vetoed(o Observation) (Decision, bool) {
	v, stands := standingVeto(o)
	if !stands {
		return Decision{}, false
	}
	d := refuse("recovery_vetoed", DescribeVeto(v))
	if lost := toGiveUp(o); len(lost) > 0 && !o.quorumLives() {
		d = d.offering("if that cluster has since been lost, run ", lost)
	}
	return d, true
}

// toGiveUp returns the members that an operator must declare lost, for this node to recover.
func toGiveUp(o Observation) []string {
	all := astray(o)
	return o.lastMembers().labels(func(m lastMember) bool { return all || !m.holds() })
}

// DescribeVeto says who objected to a claim, and why.
func DescribeVeto(v cluster.ClaimEntry) string {
	at := v.At.UTC().Format(time.RFC3339)
	if v.Quorum {
		return fmt.Sprintf("%s answered through the store at %s that epoch %d has quorum", v.By, at, v.Epoch)
	}
	return fmt.Sprintf("%s answered through the store at %s that it is running and holds data of epoch %d", v.By, at, v.Epoch)
}
