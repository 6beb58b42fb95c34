package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// keeperSoon and orderLimit, of all until the keeper's answer, stay within the command line's own
// limit of a request, 5 s.
const (
	keeperSoon = 4 * time.Second
	orderLimit = 4500 * time.Millisecond
)

// NewestRoll is the newest roll's newest entry that this node knows.
func (a *Agent) NewestRoll() cluster.Roll {
	return a.node.Latest().Observation.Ledger.Roll.Value()
}

// Roll orders, cancels or plans a roll. The keeper alone writes orders, one after
// the other: without a store nothing else would decide between two.
func (a *Agent) Roll(ctx context.Context, q control.RollRequest) (control.RollAnswer, error) {
	soon, cancel := context.WithTimeout(ctx, orderLimit)
	defer cancel()
	return node.AtKeeper(ctx, a.node, node.Errand[control.RollAnswer]{
		Passed: q.PassedOn, Wait: keeperSoon, Tries: 1,
		Here:  func(s *node.Snapshot) (control.RollAnswer, error) { return a.rollHere(ctx, s, q) },
		There: func(k cluster.Report) (control.RollAnswer, error) { return a.rollAt(soon, k, q) },
	})
}

// rollAt passes an order on to the keeper. Who gets no answer learns whose it is,
// and what may have become of the order: it is not given twice.
func (a *Agent) rollAt(ctx context.Context, keeper cluster.Report, q control.RollRequest) (control.RollAnswer, error) {
	on := q
	on.PassedOn = true
	answer, err := control.NewClient(keeper.Agent, a.node.HTTP).Roll(ctx, on)
	if node.Undone(err) || !node.Lost(err) {
		return answer, err
	}
	became := "it is unknown whether the roll was started"
	switch {
	case q.Plan:
		became = "nothing was started"
	case q.Cancel:
		became = "it is unknown whether the roll was cancelled"
	}
	return answer, fmt.Errorf("the leader's agent, %s, does not answer, and %s: %w", keeper.Name, became, err)
}

func (a *Agent) rollHere(ctx context.Context, s *node.Snapshot, q control.RollRequest) (control.RollAnswer, error) {
	if err := control.CheckReason(q.Reason); err != nil {
		return control.RollAnswer{}, node.Refused(err)
	}
	a.orders.rolling.Lock()
	defer a.orders.rolling.Unlock()
	roll := a.book.Facts().Roll
	switch {
	case roll.Unknown():
		return control.RollAnswer{}, fmt.Errorf("%w: the store does not answer, so it is unknown whether a roll is in progress", control.ErrRefused)
	case q.Cancel:
		return a.cancelRoll(ctx, roll.Value(), q)
	}
	answer, err := a.planRoll(s.Observation, q)
	reports := append(ofMembers(s.Observation), s.Report)
	answer.Problems = slices.Concat(answer.Problems, notOurs(reports), fullDisks(reports))
	if q.Kind == cluster.RollRestart { // another version may know them
		answer.Problems = append(answer.Problems, unknownFlags(reports)...)
	}
	if len(s.Observation.Members.Value()) > 1 {
		answer.Problems = append(answer.Problems, a.notAllowed(ctx)...)
	}
	answer.Roll = roll.Value()
	switch {
	case err != nil || q.Plan:
		return answer, err
	case roll.Value().Open():
		return answer, fmt.Errorf("%w: roll %d (%s) is in progress, started by %s", control.ErrRefused, roll.Value().Ordinal(), roll.Value().Kind, roll.Value().OrderedBy)
	case len(answer.Problems) > 0:
		return answer, fmt.Errorf("%w: %s", control.ErrRefused, strings.Join(answer.Problems, "; "))
	case answer.Nothing():
		return answer, nil
	}
	newest, err := a.backupBefore(ctx, answer.Backups)
	if err != nil {
		return answer, err
	}
	known := s.Observation
	known.Ledger.Roll = roll
	order := cluster.Roll{Number: plan.NextRoll(known), ID: node.Nonce(), Nonce: node.Nonce(), Epoch: s.Observation.Ledger.Charter.Value().Epoch, Kind: answer.Kind, To: answer.To, State: cluster.RollOpen,
		Backup: newest, Reason: q.Reason, OrderedBy: node.Who(q.By), By: node.Who(q.By), At: time.Now()}
	order.Serial = roll.Value().NextSerial(order.Number)
	answer.Roll, err = a.order(ctx, order)
	return answer, err
}

// backupsSoon leaves of orderLimit what else an order takes.
const backupsSoon = 2 * time.Second

// backupBefore is the key of the backup that does not count as one taken for the roll. A
// new keeper learns of it a moment after it leads.
func (a *Agent) backupBefore(ctx context.Context, counts bool) (string, error) {
	for began := time.Now(); ; clock.Sleep(ctx, node.RetryPause) {
		switch b := a.node.Latest().Observation.Ledger.Backup; {
		case !counts || !b.Unknown():
			return b.Value().Key, nil
		case ctx.Err() != nil || time.Since(began) > backupsSoon:
			return "", fmt.Errorf("%w: the store does not answer, so its backups are unknown", control.ErrRefused)
		}
	}
}

// notAllowed says that etcd's user may not hand over the lead: a roll would restart the
// others and never end.
func (a *Agent) notAllowed(ctx context.Context) []string {
	own := a.node.Dial(a.node.ClientURL())
	defer own.Close()
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook)
	defer cancel()
	if err := own.MayMoveLeader(ctx); err != nil {
		return []string{fmt.Sprintf("etcd-user: a rolling restart or upgrade needs the root role to transfer leadership: %v", err)}
	}
	return nil
}

// ofMembers are the others' reports without those of nodes that a roll passes by, as spares.
func ofMembers(o plan.Observation) []cluster.Report {
	return slices.DeleteFunc(slices.Clone(o.Reports), func(r cluster.Report) bool {
		return !slices.ContainsFunc(o.Members.Value(), func(m cluster.Member) bool { return m.Listens(r.PeerURL) })
	})
}

// notOurs are the etcds that no agent may stop.
func notOurs(reports []cluster.Report) (problems []string) {
	for _, r := range reports {
		if r.Etcd.Foreign {
			problems = append(problems, r.Name+"'s etcd was not started by quorate; stop it, and its agent will start it again")
		}
	}
	return problems
}

// leastRoom is what a disk has free, in bytes, on which a node can write down that its turn
// has come, and which roll it knows of.
const leastRoom = 4 << 20

// fullDisks are those for whose nodes a roll would wait.
func fullDisks(reports []cluster.Report) (problems []string) {
	for _, r := range reports {
		if free := r.Care.Room; free > 0 && free < leastRoom {
			problems = append(problems, fmt.Sprintf("%s's disk is full: %d kB are free, and the roll would wait for it", r.Name, free/1000))
		}
	}
	return problems
}

// unknownFlags are the flags of the operator's that a restart would not bring into force.
func unknownFlags(reports []cluster.Report) (problems []string) {
	for _, r := range reports {
		if r.FlagsUnknown {
			problems = append(problems, r.Name+": "+r.FlagsRefused)
		}
	}
	return problems
}

// planRoll is what the order comes to, and what is in its way.
func (a *Agent) planRoll(o plan.Observation, q control.RollRequest) (control.RollAnswer, error) {
	facts := plan.UpgradeFacts(o)
	answer := control.RollAnswer{Kind: q.Kind, To: q.To, Backups: a.backups.Store != nil, Members: plan.RollOrder(o)}
	answer.From = oldestOf(facts)
	switch q.Kind {
	case cluster.RollRestart:
		answer.To, answer.Backups = cluster.Version{}, false
		answer.Problems = slices.Concat(plan.HalfDown(facts, cluster.Version{}), plan.Silent(facts), plan.Stranded(facts))
		return answer, nil
	case cluster.RollUpgrade:
	default:
		return answer, fmt.Errorf("%w: kind: %q: want %s or %s", control.ErrRefused, q.Kind, cluster.RollRestart, cluster.RollUpgrade)
	}
	if answer.To.Zero() {
		answer.To = plan.NewestCommon(facts)
	}
	switch down := !answer.To.Zero() && plan.GoesDown(facts, answer.To); {
	case answer.To.Zero():
		answer.Problems = offersNothing(facts)
		return answer, nil
	case down && q.To.Zero():
		answer.Problems = []string{fmt.Sprintf("the newest etcd that every member's --etcd provides is %s, older than the running one; use --to %s to downgrade", answer.To, answer.To)}
		return answer, nil
	case down:
		answer.Kind = cluster.RollDowngrade
	}
	answer.Hops, answer.Problems = plan.UpgradePath(facts, answer.To)
	if q.To.Zero() && len(answer.Hops) == 0 {
		answer.Problems = append(answer.Problems, plan.Behind(facts, answer.To)...)
	}
	if others := withVersion(facts); answer.From.Zero() && len(others) > 0 && allRun(others, answer.To) {
		answer.Problems = append(answer.Problems, fmt.Sprintf("found nothing to %s: every other member already runs etcd %s", answer.Kind, answer.To))
	}
	return answer, nil
}

// oldestOf is the oldest version that a member runs; zero: not every member says.
func oldestOf(members []plan.VersionFacts) (oldest cluster.Version) {
	for i, m := range members {
		if i == 0 || m.Runs.Less(oldest) {
			oldest = m.Runs
		}
	}
	return oldest
}

func withVersion(members []plan.VersionFacts) []plan.VersionFacts {
	return slices.DeleteFunc(slices.Clone(members), func(m plan.VersionFacts) bool { return m.Runs.Zero() })
}

func allRun(members []plan.VersionFacts, v cluster.Version) bool {
	return !slices.ContainsFunc(members, func(m plan.VersionFacts) bool { return m.Runs != v })
}

// offersNothing is why there is no version to go to: a member whose agent is
// silent offers none.
func offersNothing(members []plan.VersionFacts) (problems []string) {
	for _, m := range members {
		if len(m.Offers) == 0 {
			problems = append(problems, m.Name+" has not reported its available etcd versions")
		}
	}
	if len(problems) == 0 {
		problems = []string{"no etcd version is available on every member; check --etcd"}
	}
	return problems
}

func (a *Agent) cancelRoll(ctx context.Context, r cluster.Roll, q control.RollRequest) (control.RollAnswer, error) {
	if !r.Open() {
		return control.RollAnswer{Roll: r}, fmt.Errorf("%w: no roll is in progress", control.ErrRefused)
	}
	if r.OrderedBy != node.Who(q.By) && !q.Force {
		return control.RollAnswer{Roll: r}, fmt.Errorf("%w: roll %d was started by %s; use --force to cancel it anyway", control.ErrRefused, r.Ordinal(), r.OrderedBy)
	}
	r = r.Next(cluster.RollCancelled, node.Nonce())
	r.Why, r.By, r.At = "cancelled by "+node.Who(q.By), node.Who(q.By), time.Now()
	if q.Reason != "" {
		r.Why += ": " + q.Reason
	}
	stands, err := a.order(ctx, r)
	return control.RollAnswer{Roll: stands, Kind: stands.Kind, To: stands.To}, err
}

// order writes an entry, and says whether it is the one that stands.
func (a *Agent) order(ctx context.Context, r cluster.Roll) (cluster.Roll, error) {
	if err := a.book.WriteRoll(ctx, r); err != nil {
		return cluster.Roll{}, err
	}
	a.node.Wake()
	stands := a.book.Facts().Roll.Value()
	if stands.Number == r.Number && stands.Nonce != r.Nonce {
		return stands, fmt.Errorf("%w: entry %d was written by %s at the same moment: %s", control.ErrRefused, stands.Number, stands.By, stands.State)
	}
	return stands, nil
}
