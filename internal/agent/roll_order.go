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
	if q.Plan && q.Kind == cluster.RollUpgrade {
		s = a.onceHealthy(ctx, s)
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
	answer, err := a.planRoll(s, q)
	if err != nil {
		return answer, err
	}
	if len(s.Observation.Members.Value()) > 1 {
		answer.Problems = append(answer.Problems, a.notAllowed(ctx)...)
	}
	answer.Roll = roll.Value()
	switch {
	case q.Plan:
		return answer, nil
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

// probeLag is how much later than status the leader's probes can show that a member is back: two rounds.
const probeLag = 2500 * time.Millisecond

// onceHealthy returns the first snapshot within probeLag in which every member is healthy, or else s.
// An upgrade usually comes right after a restart of the agents.
func (a *Agent) onceHealthy(ctx context.Context, s *node.Snapshot) *node.Snapshot {
	ctx, cancel := context.WithTimeout(ctx, probeLag)
	defer cancel()
	for latest := s; ; latest = a.node.Latest() {
		members := plan.UpgradeFacts(latest.Observation)
		if len(members) > 0 && !slices.ContainsFunc(members, func(m plan.VersionFacts) bool { return !m.Healthy }) {
			return latest
		}
		if clock.Sleep(ctx, node.RetryPause) != nil {
			return s
		}
	}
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

// planRoll answers a request with the planner's preview.
func (a *Agent) planRoll(s *node.Snapshot, q control.RollRequest) (control.RollAnswer, error) {
	if q.Kind != cluster.RollRestart && q.Kind != cluster.RollUpgrade {
		return control.RollAnswer{}, fmt.Errorf("%w: kind: %q: want %s or %s", control.ErrRefused, q.Kind, cluster.RollRestart, cluster.RollUpgrade)
	}
	p := plan.PreviewRoll(s.Observation, s.Report, q.Kind, q.To)
	return control.RollAnswer{Kind: p.Kind, From: p.From, To: p.To, Hops: p.Hops, Members: p.Members, Problems: p.Problems,
		Backups: a.backups.Store != nil && p.Kind != cluster.RollRestart}, nil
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
