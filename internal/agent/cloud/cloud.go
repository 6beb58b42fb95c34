// Package cloud tracks interruption notices and departing machines, and asks the cloud
// provider to hold, release or replace them.
package cloud

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Cloud does to machines what the plan asks. All methods are idempotent, safe
// for concurrent use and bounded by ctx; an error is retried by a later round.
type Cloud interface {
	// Hold keeps what the machine waits for from timing out.
	Hold(ctx context.Context, p cluster.Peer) error
	// Release lets the machine end. One that does not wait is released already.
	Release(ctx context.Context, p cluster.Peer) error
	// Condemn has the machine replaced.
	Condemn(ctx context.Context, p cluster.Peer, why string) error
	// Announce says that this machine is here for good. It returns cluster.ErrNotBalanced
	// while it has to be called again.
	Announce(ctx context.Context, self cluster.Peer, duty cluster.Duty) error
}

// Hints tells of machines before the peers source does. Run calls hear, one
// notice at a time, until ctx ends; it hides its failures and goes on. Whatever
// is missed, repeated or wrong costs nothing: the view is the truth.
type Hints interface {
	Run(ctx context.Context, hear func(cluster.Notice)) error
}

const (
	announcedFile = "announced"      // the id of the machine that has announced itself
	cloudCall     = 14 * time.Second // less than until the plan asks again
	noticeKept    = 10 * time.Minute // of a machine that the view does not show
	handledKept   = time.Hour
)

// Parts are the cloud provider and the node's view of its machines.
type Parts struct {
	Cloud     Cloud // nil: nothing can be done to machines
	Hints     []Hints
	Discovery interface {
		View() cluster.View
		Refresh()
	}
}

// Machines is what this agent remembers of machines.
type Machines struct {
	*node.Node
	Parts
	calls *prometheus.CounterVec

	mu           sync.Mutex           // guards what follows
	handled      map[string]time.Time // plan.Machines.Handled
	departsSince map[string]time.Time
	drainingAt   time.Time
	doomed       map[string]time.Time // by machine id: when first heard
	uneasy       map[string]time.Time
	announced    string // the id of the machine that has
}

// New returns a Machines that has heard no notices yet.
func New(n *node.Node, p Parts) *Machines {
	return &Machines{Node: n, Parts: p, handled: map[string]time.Time{}, departsSince: map[string]time.Time{},
		doomed: map[string]time.Time{}, uneasy: map[string]time.Time{}, announced: readAnnounced(n.Path(announcedFile)),
		calls: n.Counters("cloud_calls_total", "Cloud API calls about machines made by this agent, by step and result.", "step", "result")}
}

// Run starts listening for notices, until ctx ends.
func (cl *Machines) Run(ctx context.Context) {
	for _, h := range cl.Hints {
		if h, ok := h.(interface {
			ReportTo(func(job string, err error))
		}); ok {
			h.ReportTo(cl.LocalJobResult)
		}
		cl.Work.Go(func() {
			if err := h.Run(ctx, cl.hear); err != nil && ctx.Err() == nil {
				cl.Log.Warn("stopped listening for cloud notices; only peer discovery reports machine changes now", "error", err)
			}
		})
	}

}

// readAnnounced is empty too when the file cannot be read: announcing again
// does no harm.
func readAnnounced(path string) string {
	raw, _ := os.ReadFile(path)
	return strings.TrimSpace(string(raw))
}

// Observe returns what is known of the machines, and the view with those that will be interrupted
// marked as terminating.
func (cl *Machines) Observe(now time.Time, self plan.Self, view cluster.Fact[cluster.View], reports []cluster.Report) (plan.Machines, cluster.Fact[cluster.View]) {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	cl.learn(now, view, reports)
	m := plan.Machines{Doomed: shown(cl.doomed, view), Uneasy: shown(cl.uneasy, view), Handled: copied(cl.handled)}
	if view.Known() {
		view = cluster.Known(plan.Doom(view.Value(), m.Doomed))
		cl.noteDepartures(view.Value(), now)
	}
	m.DepartsSince, m.DrainingAt = copied(cl.departsSince), cl.drainingAt
	own, listed := view.Value().PeerAt(self.Scheme, self.PeerURL)
	m.Announced = listed && cl.announced == announcedAs(own)
	return m, view
}

// learn takes over what other agents have heard of machines that we see, and
// forgets those that are long gone.
func (cl *Machines) learn(now time.Time, view cluster.Fact[cluster.View], reports []cluster.Report) {
	hear := func(into map[string]time.Time, ids []string) {
		for _, id := range ids {
			if _, known := into[id]; !known && inView(view, id) {
				into[id] = now
			}
		}
	}
	for _, r := range reports {
		hear(cl.doomed, r.Doomed)
		hear(cl.uneasy, r.Uneasy)
	}
	for _, heard := range []map[string]time.Time{cl.doomed, cl.uneasy} {
		maps.DeleteFunc(heard, func(id string, at time.Time) bool {
			return view.Known() && !inView(view, id) && now.Sub(at) > noticeKept
		})
	}
}

func (cl *Machines) noteDepartures(v cluster.View, now time.Time) {
	for _, p := range v.Peers {
		if _, seen := cl.departsSince[p.Name]; !seen && p.State == cluster.Terminating {
			cl.departsSince[p.Name] = now
		}
		if p.Draining {
			cl.drainingAt = now
		}
	}
	maps.DeleteFunc(cl.departsSince, func(name string, _ time.Time) bool {
		p, in := v.Peer(name)
		return !in || p.State != cluster.Terminating
	})
}

// shown are the ids, sorted, that the view shows.
func shown(heard map[string]time.Time, v cluster.Fact[cluster.View]) []string {
	return slice.Where(slices.Sorted(maps.Keys(heard)), func(id string) bool { return inView(v, id) })
}

func inView(v cluster.Fact[cluster.View], id string) bool {
	return id != "" && slices.ContainsFunc(v.Value().Peers, func(p cluster.Peer) bool { return p.ID == id })
}

// copied is nil of an empty map: most observations have no Machines at all.
func copied(m map[string]time.Time) map[string]time.Time {
	if len(m) == 0 {
		return nil
	}
	return maps.Clone(m)
}

// announcedAs names the machine whose announcement is remembered: a data
// directory may move on to another.
func announcedAs(p cluster.Peer) string { return p.Region + "/" + p.ID }

// Ask has the cloud do something to a machine, in the background: what
// happens between us and a cloud ends no round and keeps nobody waiting. The
// attempt counts from now on, whatever becomes of it.
func (cl *Machines) Ask(ctx context.Context, s plan.Step, m plan.Machine, call func(context.Context, cluster.Peer) error) {
	if cl.Cloud == nil || m.Peer == nil {
		return
	}
	p, key := *m.Peer, s.String()
	cl.mu.Lock()
	maps.DeleteFunc(cl.handled, func(_ string, at time.Time) bool { return m.At.Sub(at) > handledKept })
	pause := min(m.At.Sub(cl.handled[key]), handledKept)
	cl.handled[key] = m.At
	cl.mu.Unlock()
	cl.Work.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, cloudCall)
		defer cancel()
		err := call(ctx, p)
		if errors.Is(err, cluster.ErrNotBalanced) {
			cl.Log.Info("waiting to signal the stack", "reason", err)
			return
		}
		cl.calls.WithLabelValues(plan.KindOf(s), node.Result(err)).Inc()
		cl.sayCloud(plan.Describe(s), p, err)
		job := "calling the cloud provider (" + plan.Describe(s) + ")"
		cl.LocalJobResult(job, err)
		cl.ExpireJob(job, 2*pause+cloudCall) // unless the planner repeats it
	})
}

// sayCloud logs an outcome; the same failure once.
func (cl *Machines) sayCloud(step string, p cluster.Peer, err error) {
	if cl.WarnOnce("cloud request failed; retrying", err, "step", step, "machine", p.ID); err == nil {
		cl.Log.Info("cloud request succeeded", "step", step, "machine", p.ID)
		cl.Discovery.Refresh()
	}
}

// Announce is AnnounceReady: what has been announced is kept, so that the next
// agent on this machine does not do it again.
func (cl *Machines) Announce(ctx context.Context, p cluster.Peer, duty cluster.Duty) error {
	if err := cl.Cloud.Announce(ctx, p, duty); err != nil {
		return err
	}
	if err := durable.WriteFile(cl.Path(announcedFile), []byte(announcedAs(p)+"\n"), 0o600); err != nil {
		return err
	}
	cl.mu.Lock()
	cl.announced = announcedAs(p)
	cl.mu.Unlock()
	return nil
}

// hear takes a notice: it makes the agent look now, and of an interruption it
// is the only word there will be.
func (cl *Machines) hear(n cluster.Notice) {
	if cl.foreignGroup(n.Group) {
		cl.Log.Debug("ignoring a notice about another group's machine", "kind", n.Kind, "machine", n.PeerID, "group", n.Group)
		return
	}
	cl.mu.Lock()
	into := map[cluster.NoticeKind]map[string]time.Time{cluster.NoticeSpot: cl.doomed, cluster.NoticeRebalance: cl.uneasy}[n.Kind]
	_, known := into[n.PeerID]
	if into != nil && !known {
		into[n.PeerID] = time.Now()
	}
	cl.mu.Unlock()
	if into != nil && !known {
		cl.Log.Info("the cloud announced a machine's interruption", "kind", n.Kind, "machine", n.PeerID)
	}
	cl.Discovery.Refresh()
	cl.Wake()
}

// foreignGroup says that the view shows groups, and not this one.
func (cl *Machines) foreignGroup(group string) bool {
	groups, ours := false, false
	for _, p := range cl.Discovery.View().Peers {
		groups, ours = groups || p.Group != "", ours || p.Group == group
	}
	return group != "" && groups && !ours
}
