// Package handover keeps client requests from failing when leadership moves or etcd stops.
// It holds them at etcd's gate or, for an external etcd binary, at its sockets.
package handover

import (
	"context"
	"errors"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/deaf"
	"github.com/quorate/quorate/internal/etcd/gate"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Handover transfers leadership, and holds this node's clients for another node's transfer.
type Handover struct {
	*node.Node
	start   HolderStarter
	passing passing
	holding holding
	stock   stock
	known   int // pid of the etcd whose clients we have tried to reach; of the loop alone
	results *prometheus.CounterVec

	elections elections
}

// HolderStarter starts the process that pauses an external etcd's client connections; see deaf.Start.
// deaf.ErrRefused says that this machine cannot pause them.
type HolderStarter func() (*deaf.Holder, error)

// New returns a Handover that holds nothing. A nil start is deaf.Start.
func New(n *node.Node, start HolderStarter) *Handover {
	if start == nil {
		start = deaf.Start
	}
	return &Handover{Node: n, start: start,
		elections: elections{unplanned: n.Counters("unplanned_elections_total", "Leader elections that this node saw and that were no leadership transfer by an agent.").WithLabelValues()},
		results:   n.Counters("handovers_total", "Leadership transfers by this agent, by result: held (every voter held requests), unheld (some did not), failed.", "result")}
}

// Exclusive returns the lock that a leadership transfer holds. The agent takes it for its own writes to etcd.
func (ho *Handover) Exclusive() sync.Locker { return &ho.passing }

const (
	// A hand-over takes milliseconds, and raft gives it up after one election
	// timeout; etcd goes on waiting, as when all members stop at once.
	handOverLimit = 3 * time.Second

	// holdLimit bounds the wait for all voters' requests under way. It leaves of
	// gate.HoldLimit what a hand-over takes.
	holdLimit = 350 * time.Millisecond
	// farHoldLimit is how far holdLimitFor extends it for distant voters.
	farHoldLimit = 650 * time.Millisecond

	// ungatedPause lets proposals that were on their way to the old leader arrive
	// at the new one, before the old one stops, where no gate has kept them.
	ungatedPause = 300 * time.Millisecond

	// busyLimit is for how long the lead stays, round after round, while some voter has
	// its requests not done in time: then it goes, and one of them may fail.
	busyLimit = 10 * time.Second
)

// passing is held by a hand-over, and while entries that change nothing are written.
type passing struct {
	node.Turn
	busy   time.Time // since when a hand-over waits for a quieter moment
	denied bool      // etcd has refused the last one to our user
}

// ErrBusy means that the transfer was put off.
var ErrBusy = errors.New("a voter still has slow requests in flight; the leadership transfer is postponed")

// Transfer moves the lead to another voter while no voter proposes anything, so
// that nothing is dropped. A voter that cannot hold, because its etcd has no gate and
// its machine does not let package deaf do it, or because its agent is silent, may lose
// what it forwards in that moment.
func (ho *Handover) Transfer(ctx context.Context, own *etcd.Client, voters plan.Voters, to cluster.MemberID) error {
	ho.elections.announce(time.Now())
	limit := holdLimitFor(ho.readyVoters(ctx, voters))
	ho.passing.Lock()
	defer ho.passing.Unlock()
	ctx, cancel := context.WithTimeout(ctx, handOverLimit)
	defer cancel()
	own.LogIn(ctx)         // a login is a proposal, so the gate would hold it
	if ho.passing.denied { // no client waits in vain again
		if err := own.MayMoveLeader(ctx); err != nil {
			return err
		}
	}
	began, attempt := time.Now(), node.Nonce()
	cannot, late, release := ho.holdVoters(ctx, voters, attempt, limit)
	all, held := cannot+late == 0, time.Now()
	if late > 0 && ho.staysBusy(began) {
		release()
		ho.openVoters(ctx, voters, attempt)
		return ErrBusy
	}
	err := own.MoveLeader(ctx, to)
	release()
	ho.passing.denied = errors.Is(err, etcd.ErrDenied)
	if all = all && time.Since(began) < gate.HoldLimit; err == nil {
		ho.passing.busy = time.Time{}
	} else {
		ho.openVoters(ctx, voters, attempt)
	}
	ho.handedOver(all, err)
	ho.Log.Info("leadership transfer ended", "to", to.String(), "every_voter_held", all, "holding", held.Sub(began).Round(100*time.Microsecond), "moving", time.Since(held).Round(100*time.Microsecond))
	if err == nil && !all {
		clock.Sleep(ctx, ungatedPause)
	}
	return err
}

// readyVoters has every voter's agent start what it needs to hold. One that does not
// manage in time will say so when it is to hold. It returns the longest round trip to an agent.
func (ho *Handover) readyVoters(ctx context.Context, voters plan.Voters) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, readyLimit)
	defer cancel()
	var asked sync.WaitGroup
	asked.Go(func() { _ = ho.readyToHold(ctx) })
	trips := make([]time.Duration, len(voters.All)+1)
	for i, m := range voters.All {
		if m.Agent != "" && m.ID != voters.Leader {
			asked.Go(func() { trips[i] = ho.readyVoter(ctx, m.Agent) })
		}
	}
	asked.Wait()
	return slices.Max(trips)
}

// readyVoter returns the round trip to the agent, or 0 if it fails. A slow call is repeated,
// because the first may also have opened a connection or started a process.
func (ho *Handover) readyVoter(ctx context.Context, agent string) (trip time.Duration) {
	for range 2 {
		began := time.Now()
		if control.NewClient(agent, ho.HTTP).Hold(ctx, control.HoldRequest{Ready: true}) != nil {
			return 0
		}
		if trip = time.Since(began); holdLimitFor(trip) == holdLimit {
			break
		}
	}
	return trip
}

// holdLimitFor allows three round trips: one to ask a voter, and two for a write that it has
// just forwarded to the leader.
func holdLimitFor(trip time.Duration) time.Duration {
	return min(max(3*trip+150*time.Millisecond, holdLimit), farHoldLimit)
}

// staysBusy says that the lead had better wait for a quieter moment still.
func (ho *Handover) staysBusy(now time.Time) bool {
	if now.Sub(ho.passing.busy) > 2*busyLimit { // it is another hand-over
		ho.passing.busy = now
	}
	return now.Sub(ho.passing.busy) < busyLimit
}

// Hurry ends the wait for a quieter moment: the next transfer is not postponed. Requests stay
// slow for as long as a sick member leads.
func (ho *Handover) Hurry() {
	ho.passing.Lock()
	defer ho.passing.Unlock()
	ho.passing.busy = time.Now().Add(-busyLimit)
}

// holdVoters has every voter's gate shut, ours too, and says how many cannot, and how
// many have not in time: with none of either nobody proposes anything. The others open
// by themselves.
func (ho *Handover) holdVoters(ctx context.Context, voters plan.Voters, attempt string, limit time.Duration) (cannot, late int, release func()) {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	lead := voters.Leader
	var mu sync.Mutex
	count := func(err error) {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err == nil:
		case errors.Is(err, gate.ErrNone) || errors.Is(err, gate.ErrPassed) || errors.Is(err, control.ErrRefused) || errors.Is(err, syscall.ECONNREFUSED):
			cannot++ // nor a moment later
		default:
			late++
			ho.Log.Warn("a voter did not pause its client requests in time", "error", err)
		}
	}
	release = func() {}
	if len(voters.All) == 0 {
		return 1, 0, release // we may not know of a voter
	}
	var asked sync.WaitGroup
	for _, m := range voters.All {
		if m.ID == lead {
			asked.Go(func() {
				open, err := ho.hold(limited, uint64(lead))
				if err == nil {
					release = open
				}
				count(err)
			})
			continue
		}
		if m.Agent == "" {
			count(gate.ErrNone)
			continue
		}
		asked.Go(func() {
			count(control.NewClient(m.Agent, ho.HTTP).Hold(limited, control.HoldRequest{Leader: lead, Attempt: attempt}))
		})
	}
	asked.Wait()
	return cannot, late, release
}

// openVoters has the others' gates opened, as the lead stays: by themselves they open
// once it has moved, or late.
func (ho *Handover) openVoters(ctx context.Context, voters plan.Voters, attempt string) {
	ctx = context.WithoutCancel(ctx)
	for _, m := range voters.All {
		if m.Agent != "" && m.ID != voters.Leader {
			ho.Work.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, gate.HoldLimit)
				defer cancel()
				_ = control.NewClient(m.Agent, ho.HTTP).Hold(ctx, control.HoldRequest{Attempt: attempt, Open: true})
			})
		}
	}
}

// HoldLeaver holds the clients of a voter that is about to be removed while it still serves, as
// the last of two must. Its gate then sends them to another member. A failure does not stop the removal.
func (ho *Handover) HoldLeaver(ctx context.Context, s plan.RemoveMember) {
	ctx, cancel := context.WithTimeout(ctx, holdLimit)
	defer cancel()
	for _, v := range s.Serving {
		if err := control.NewClient(v.Agent, ho.HTTP).Hold(ctx, control.HoldRequest{Leader: s.Leader, Attempt: node.Nonce()}); err != nil {
			ho.Log.Warn("a voter did not pause its client requests before its removal; some may fail", "name", v.Name, "error", err)
		}
	}
}

// Hold shuts our etcd's gate for the leader's agent, which is about to hand over,
// once nothing is under way behind it. It opens by itself.
func (ho *Handover) Hold(ctx context.Context, q control.HoldRequest) error {
	if q.Ready {
		ho.elections.announce(time.Now())
		return ho.readyToHold(ctx)
	}
	if q.Open {
		ho.holding.end(q.Attempt)
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, farHoldLimit) // ctx ends at the leader's own limit
	defer cancel()
	open, err := ho.hold(limited, uint64(q.Leader))
	if err == nil {
		ho.holding.begin(q.Attempt, open)
	}
	if errors.Is(err, gate.ErrNone) || errors.Is(err, gate.ErrPassed) {
		return errors.Join(control.ErrRefused, err)
	}
	return err
}

func (ho *Handover) handedOver(held bool, err error) {
	result := "unheld"
	switch {
	case err != nil:
		result = "failed"
	case held:
		result = "held"
	}
	ho.results.WithLabelValues(result).Inc()
}

// holding is our newest hold for another member's hand-over.
type holding struct {
	mu      sync.Mutex
	attempt string
	open    func()
	ended   string // the attempt that was ended last: it may have been before its hold was there
}

func (h *holding) begin(attempt string, open func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.attempt, h.open = attempt, open; attempt != "" && attempt == h.ended {
		open()
	}
}

// end opens what is held for that attempt, and for no later one.
func (h *holding) end(attempt string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ended = attempt; h.open != nil && h.attempt == attempt {
		h.open()
		h.open = nil
	}
}
