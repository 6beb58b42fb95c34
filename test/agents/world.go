package agents

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/etcd"
)

const clusterName = "test"

// world is everything outside the agents: machines, network, stores, clients and the checkers.
//
// One lock guards all of it, and is never held while time passes. The methods that scenes call
// take it themselves. Those of the model etcd and of the checkers expect it to be held.
type world struct {
	owner  *owner // nil: quorate runs etcd
	trace  *trace
	root   string
	offers *etcd.Offers
	ctx    context.Context // ends with the world
	work   sync.WaitGroup

	// store and second are production's, in the roles that its flags give them. second may be nil.
	// Without --store, store stays empty, and only marks an epoch as production's.
	store, second *bucket
	production    *group
	othersCA      string
	signed        bool // see keys.go
	logins        bool // see server.login

	mu        sync.Mutex
	groups    []*group
	machines  []*machine
	wire      []func() // Raft messages under way
	ids       uint64
	noise     dice      // decides which probes are lost or late
	faultAt   time.Time // when a member or the network last failed
	rollAsked bool      // an operator has asked for a rolling restart
	history
	verdict
}

// with runs f under the lock.
func (w *world) with(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func locked[T any](w *world, f func() T) T {
	w.mu.Lock()
	defer w.mu.Unlock()
	return f()
}

// change is with for a fault or its end, which it adds to the trace.
func (w *world) change(what string, f func()) {
	w.with(func() {
		w.note(nil, "%s", what)
		before := w.quorate()
		f()
		if w.quorate() < before {
			w.faultAt = time.Now()
		}
		w.trackPaths()
	})
}

// quorate counts the members that have quorum.
func (w *world) quorate() (n int) {
	for _, m := range w.machines {
		if m.etcd.hasQuorum() {
			n++
		}
	}
	return n
}

// after runs f under the lock once d has passed.
func (w *world) after(d time.Duration, f func()) { time.AfterFunc(d, func() { w.with(f) }) }

func (w *world) nextID() uint64 {
	w.ids++
	return w.ids
}

const networkDelay = time.Millisecond

// onWire delivers a Raft message after the network's delay.
func (w *world) onWire(deliver func()) {
	if w.wire = append(w.wire, deliver); len(w.wire) > 1 {
		return
	}
	w.after(networkDelay, func() {
		due := w.wire
		w.wire = nil
		for _, deliver := range due {
			deliver()
		}
	})
}

// every runs f at an interval until the world ends.
func (w *world) every(interval time.Duration, f func()) {
	w.work.Go(func() {
		for tick := time.Tick(interval); ; f() {
			select {
			case <-tick:
			case <-w.ctx.Done():
				return
			}
		}
	})
}

func (w *world) tick() {
	w.trace.ticks.Add(1)
	w.with(func() {
		for _, m := range w.machines {
			if m.etcd.runs() {
				m.etcd.tick()
			}
		}
		w.trackPaths()
	})
}

func (w *world) linked(a, b *machine) bool {
	return a.on && b.on && a.realm == b.realm && a.side == b.side && !a.frozen && !b.frozen && !a.sick.cutFrom[b] && !b.sick.cutFrom[a]
}

// machineAt returns the machine that answers from at that URL, or nil if the packets are dropped.
func (w *world) machineAt(from *machine, at string) *machine {
	u, err := url.Parse(at)
	if err != nil {
		return nil
	}
	for _, m := range w.machines {
		if m.host == u.Hostname() && w.linked(from, m) {
			return m
		}
	}
	return nil
}

// serverAt returns the etcd that answers from at that peer URL, or nil.
func (w *world) serverAt(from *machine, peerURL string) *server {
	for _, m := range w.machines {
		if m.peerURL() == peerURL && w.linked(from, m) && m.etcd.runs() {
			return m.etcd
		}
	}
	return nil
}

// isolate cuts the machines off from all others, but not from each other or from the stores.
func (w *world) isolate(ms ...*machine) {
	w.change("partition: "+names(ms), func() {
		side := w.nextID()
		for _, m := range ms {
			m.side = side
		}
	})
}

// reconnect ends the partition of these machines.
func (w *world) reconnect(ms ...*machine) {
	w.change("reconnect: "+names(ms), func() {
		for _, m := range ms {
			m.side = 0
		}
	})
}

// ended unwinds a scene or schedule once the run has failed.
type ended struct{}

// pass lets time pass.
func (w *world) pass(d time.Duration) { w.until(d, func() bool { return false }) }

// until lets time pass until the condition holds, and reports whether it did within the limit.
func (w *world) until(limit time.Duration, condition func() bool) bool {
	for end := time.Now().Add(limit); ; time.Sleep(min(250*time.Millisecond, time.Until(end))) {
		if locked(w, func() bool { return w.failure != nil }) {
			panic(ended{})
		}
		if holds := condition(); holds || !time.Now().Before(end) {
			return holds
		}
	}
}

// await is until for what a scene requires.
func (w *world) await(limit time.Duration, what string, condition func() bool) {
	w.expect(w.until(limit, condition), "within %s: %s", limit, what)
}

// expect ends a scene that has gone differently than it should.
func (w *world) expect(holds bool, format string, args ...any) {
	if !holds {
		w.with(func() { w.fail(sceneBroken, "expected %s", fmt.Sprintf(format, args...)) })
		panic(ended{})
	}
}

func (w *world) all() []*machine {
	return locked(w, func() []*machine { return slices.Clone(w.machines) })
}
