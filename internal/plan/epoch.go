package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// guardEpoch is the one gate for every decision that begins an epoch. The rules before it work
// out what is lost from the discovery provider's answers, which may be wrong. This gate requires
// evidence that does not depend on the provider.
func guardEpoch(o Observation, d Decision) Decision {
	if o.Fence.Legacy {
		return d
	}
	held, isHeld := Decision{}, false
	switch {
	case d.Verb == VerbRewind: // an operator's order, which the quorum itself carries out
	case hasStep[WriteCharter](d):
		held, isHeld = epochObstacle(o)
	case hasStep[RewriteCharter](d) && overtakesLedger(o):
		held, isHeld = awaitSilence(o)
	case len(d.Steps) == 0 && wouldRecover(o):
		held, isHeld = vetoed(o) // say so at once, not after the founding wait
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
	v, authorized := o.Ledger.Verdict.Value(), o.toldWhatIsLost()
	switch unfit := storeUnfit(o); {
	case unfit != "" && !o.Ledger.Charter.Known():
		return refuse("store_unconditional", unfit), true
	case unfit != "" && v.Via != o.Self.Name: // two writers could both succeed
		return refuse("store_unconditional", unfit, "; to start the next epoch on it anyway, run `quorate recover` against this node"), true
	case barredByLoss(o):
		return refuse("loss_unacknowledged"), true
	case !o.Settings.HasLedger(), !o.Ledger.Charter.Known(), v.OverrideVeto:
		return copyObstacle(o)
	}
	if d, held := awaitSilence(o); held {
		return d, true
	}
	if d, held := copyObstacle(o); held {
		return d, true
	}
	if deaf := cannotVeto(o); len(deaf) > 0 && !authorized {
		return refuse("claim_unanswerable", "if they are gone, run ", recoverCommand(deaf)), true
	}
	return Decision{}, false
}

// barredByLoss reports that this node begins no epoch until an operator has looked at its lost writes.
// A leader that only rewrites the ledger begins none.
func barredByLoss(o Observation) bool {
	return o.Fence.HoldsLoss && !o.toldWhatIsLost() && !overtakesLedger(o)
}

// storeUnfit returns why create-if-absent cannot be trusted. A race shows only now and then, so
// one agent's finding counts for all.
func storeUnfit(o Observation) (why string) {
	for _, r := range o.answers() {
		why = cmp.Or(why, r.StoreUnfit)
	}
	return why
}

// awaitSilence holds the next epoch back until the current one has shown no sign of life for long
// enough: no veto on an open claim, and no growth of its stored log.
func awaitSilence(o Observation) (Decision, bool) {
	if d, held := vetoed(o); held {
		return d, true
	}
	switch {
	case !o.Ledger.Grew.IsZero() && o.Ledger.Still < logSilence(o)+o.Settings.ShipDelay():
		return refuse("log_still_shipping"), true
	case !o.Fence.Unanswered(goneMembers(o), ClaimSilence):
		return wait("claim_pending"), true
	}
	return Decision{}, false
}

// LogGrows reports that the stored log has grown within the last few seconds.
func LogGrows(o Observation) bool {
	return o.Now.Sub(o.Ledger.Grew) < ClaimPoll+o.Settings.ShipDelay()
}

// vetoed holds the next epoch back after a veto, until a new claim has stayed unanswered for longer.
func vetoed(o Observation) (Decision, bool) {
	v := o.Fence.Veto
	switch {
	case !Binds(v, goneMembers(o)):
		return Decision{}, false
	case discredited(o):
		return refuse("recovery_vetoed", DescribeVeto(v), "; this node will not try again by itself until it reaches that cluster"), true
	}
	return refuse("recovery_vetoed", DescribeVeto(v)), !o.Fence.Unanswered(goneMembers(o), silenceAfterLife(o))
}

// DescribeVeto says who objected to a claim, and why.
func DescribeVeto(v cluster.ClaimEntry) string {
	at := v.At.UTC().Format(time.RFC3339)
	if v.Quorum {
		return fmt.Sprintf("%s answered through the store at %s that epoch %d has quorum", v.By, at, v.Epoch)
	}
	return fmt.Sprintf("%s answered through the store at %s that it is running and holds data of epoch %d", v.By, at, v.Epoch)
}

// silenceAfterLife is how long an epoch that has shown a sign of life must stay silent. The
// provider has then been wrong once, and a short pause must not pass for the epoch's end.
func silenceAfterLife(o Observation) time.Duration {
	if o.toldWhatIsLost() {
		return ClaimSilence
	}
	return max(ClaimSilence, o.Settings.FoundingWait)
}

// aloneAfter is how many founding waits the stored log must stand still when its writers may not
// answer claims.
const aloneAfter = 10

func logSilence(o Observation) time.Duration {
	if !o.toldWhatIsLost() && !wouldHaveVetoed(o, goneMembers(o)) {
		return aloneAfter * o.Settings.FoundingWait
	}
	return silenceAfterLife(o)
}

// discredited reports that this node looks like a machine of another group that was given this
// cluster's store: it has no data, and its provider lists no member as terminated. After a veto, such
// a node must not take over during the cluster's next outage.
func discredited(o Observation) bool {
	return o.Disk.State == cluster.DiskEmpty && !o.toldWhatIsLost() &&
		!o.lastMembers().any(func(m lastMember) bool { return listedTerminated(o, m.Member) })
}

// cannotVeto returns the members that only the provider calls gone, if their silence proves nothing.
func cannotVeto(o Observation) []string {
	names := o.lastMembers().labels(func(m lastMember) bool { return !m.responds })
	if wouldHaveVetoed(o, names) {
		return nil
	}
	return names
}

// wouldHaveVetoed reports that a quorum among these members would answer a claim, whichever of
// them reaches the store. Without a stored member list, no leader's agent has ever reached it.
func wouldHaveVetoed(o Observation, labels []string) bool {
	list := o.Ledger.Checkpoint.Value()
	voters := cluster.Voters(list.Members)
	among := slices.DeleteFunc(slices.Clone(voters), func(m cluster.Member) bool { return !slices.Contains(labels, m.Label()) })
	return len(among) < cluster.Quorum(len(voters)) ||
		!slices.ContainsFunc(among, func(m cluster.Member) bool { return !slices.Contains(list.Vetoers, m.Label()) })
}

// vetoers returns the members whose agents answer claims, for the stored member list. An
// unresponsive agent keeps its last entry.
func vetoers(o Observation, members []cluster.Member) (labels []string) {
	answers := o.answers()
	for _, m := range members {
		vetoes := slices.Contains(o.Ledger.Checkpoint.Value().Vetoers, m.Label())
		if i := slices.IndexFunc(answers, func(r cluster.Report) bool { return m.Listens(r.PeerURL) }); i >= 0 {
			vetoes = answers[i].Vetoes
		}
		if vetoes {
			labels = append(labels, m.Label())
		}
	}
	slices.Sort(labels)
	return labels
}

// goneMembers returns what a claim lists: the members that count as lost without an operator's word.
func goneMembers(o Observation) []string {
	return o.lastMembers().labels(func(m lastMember) bool {
		return m.lost() && !m.givenUp && !slices.ContainsFunc(o.answers(), func(r cluster.Report) bool { return r.Name == m.Name && holdsLog(o, r.Disk) })
	})
}

// maxFormer bounds the addresses that agents keep calling, over many recoveries.
const maxFormer = 12

// formerMembers returns the peer URLs at which the ending epoch or an earlier one may still be
// running, the most recent first.
func formerMembers(o Observation) (urls []string) {
	for _, m := range o.lastMembers() {
		if !m.responds {
			urls = append(urls, m.PeerURLs...)
		}
	}
	for _, u := range o.Ledger.Charter.Value().Former {
		if _, answers := o.reportAt(u); !answers && !slices.Contains(urls, u) {
			urls = append(urls, u)
		}
	}
	return urls[:min(len(urls), maxFormer)]
}
