// Package members holds what the leader's agent knows about etcd's members: health probes,
// invitations and the removal in progress. It also checks a joining node's invitation.
package members

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// Members is this node's record of the other members.
type Members struct {
	*node.Node
	Checker Checker

	mu      sync.Mutex // guards probes and invited
	probes  map[cluster.MemberID]*probe
	invited map[cluster.MemberID]string

	// Of the loop alone.
	listened    time.Time // when the last round looked
	drain       draining
	log         stillLog
	cancelTried time.Time // when a downgrade was last taken back, tried or done
	queue       plan.Queue
	setbacks    plan.Setbacks
}

// New returns a Members that has probed nobody yet.
func New(n *node.Node) *Members {
	return &Members{Node: n, Checker: Checker{Node: n}, probes: map[cluster.MemberID]*probe{}, invited: map[cluster.MemberID]string{}}
}

// Facts are what the leader's agent knows of the members, in the terms of plan.Observation.
type Facts struct {
	Probes      map[cluster.MemberID]plan.Probe
	Invitations map[cluster.MemberID]string
	Drain       plan.Drain
	CancelTried time.Time
}

// Observe returns the probes, the invitations and the removal in progress. It needs the reports
// and o.Care.Own. quota stands in for that of a member which has not told its own.
func (ms *Members) Observe(o plan.Observation, quota int64) Facts {
	o.Drain = ms.drainIn(o.Etcd.Value().Term)
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.excuseUnreached(o)
	o.Probes, o.Invitations = ms.probeResults(o.Now, quota), maps.Clone(ms.invited)
	return Facts{Probes: ms.listen(o), Invitations: o.Invitations, Drain: o.Drain, CancelTried: ms.cancelTried}
}

// ObserveOrder returns this node's planned restart with its place in the queue, and the setbacks that
// order the joining nodes. Every agent keeps those, so that they outlast a change of leader.
func (ms *Members) ObserveOrder(o plan.Observation) (cluster.Stale, plan.Setbacks) {
	ms.queue, ms.setbacks = ms.queue.After(o), ms.setbacks.After(o)
	return ms.queue.Announce(o.Process.Stale), ms.setbacks
}

// Probe is the keeper's own look at one member's etcd. Guarded by Members.mu.
type probe struct {
	plan.Probe
	client   *etcd.Client
	endpoint string
	asking   bool
	isSlow   bool               // its agent reports a slow etcd that has quorum
	giveUp   context.CancelFunc // ends the request that is under way
	answered time.Time          // when the member last did, or failed to
	freed    time.Time          // when it was last defragmented
	received int64              // bytes of the leader's database, by its agent's word
	quota    int64              // likewise; 0: it has said nothing
}

// Probe asks every other member's etcd, while this node is the keeper.
func (ms *Members) Probe(ctx context.Context, o plan.Observation) {
	e := o.Etcd.Value()
	isKeeper := o.Members.Known() && e.Leader == e.MemberID || o.IsKeeper()
	ms.mu.Lock()
	defer ms.mu.Unlock()
	for id, p := range ms.probes {
		_, listed := cluster.ByID(o.Members.Value(), id)
		switch {
		case isKeeper && listed:
		case p.asking:
			p.giveUp()
		default:
			p.close()
			delete(ms.probes, id)
			delete(ms.invited, id)
		}
	}
	if !isKeeper {
		clear(ms.invited)
		return
	}
	for _, m := range o.Members.Value() {
		if m.ID == e.MemberID {
			continue
		}
		p := ms.probes[m.ID]
		if p == nil {
			p = &probe{Probe: plan.Probe{FirstSeen: o.Now, ProgressAt: o.Now, UnhealthySince: o.Now}}
			ms.probes[m.ID] = p
		}
		p.hear(m, o)
		if p.asking {
			continue
		}
		p.connect(ms.Node, endpointOf(m, o))
		if p.client == nil {
			continue
		}
		call, giveUp := context.WithTimeout(ctx, node.EtcdPatience)
		p.asking, p.giveUp = true, giveUp
		ms.Work.Go(func() {
			defer giveUp()
			ms.look(call, p, m.ID, e)
		})
	}
}

// hear notes how much of the leader's database has reached the member, which its
// etcd tells nobody, and its quota, which one before 3.6 does not tell. What is sent again after a lost connection counts once: a
// transfer that never gets further gets nowhere.
func (p *probe) hear(m cluster.Member, o plan.Observation) {
	p.isSlow = false
	for _, r := range o.Reports {
		if !m.Listens(r.PeerURL) {
			continue
		}
		if got := r.Care.Catching.Bytes; got > p.received {
			p.received, p.ProgressAt = got, o.Now
		}
		p.quota, p.isSlow = cmp.Or(r.Etcd.Quota, p.quota), r.Etcd.Slow
	}
}

func (p *probe) connect(n *node.Node, endpoint string) {
	if p.endpoint == endpoint && p.client != nil {
		return
	}
	p.close()
	p.endpoint = endpoint
	if endpoint != "" {
		p.client = n.Dial(endpoint)
	}
}

func (p *probe) close() {
	if p.client != nil {
		p.client.Close()
		p.client = nil
	}
}

func endpointOf(m cluster.Member, o plan.Observation) string {
	if len(m.ClientURLs) > 0 {
		return m.Endpoint(o.Self.PeerURL)
	}
	for _, r := range o.Reports {
		if m.Listens(r.PeerURL) {
			m.ClientURLs = []string{r.Client}
			return m.Endpoint(o.Self.PeerURL)
		}
	}
	return ""
}

// lateAfter is how long a member stays healthy while it does not answer a probe. A slow one
// gets node.ReportFresh.
const lateAfter = time.Second

// look asks a member for its status. A late answer still counts, so a slow member is never taken for dead.
func (ms *Members) look(ctx context.Context, p *probe, id cluster.MemberID, leader cluster.EtcdState) {
	began := time.Now()
	late := time.AfterFunc(lateAfter, func() {
		ms.mu.Lock()
		defer ms.mu.Unlock()
		if !p.answered.After(began) && !p.isSlow {
			ms.setHealthy(p, false, time.Now())
		}
	})
	s, err := p.client.Status(ctx)
	late.Stop()
	now := time.Now()
	ms.mu.Lock()
	defer ms.mu.Unlock()
	p.asking, p.answered = false, now
	if p.freed.After(began) { // its size is from before
		s.DBSize, s.DBInUse = p.State.DBSize, p.State.DBInUse
	}
	if err == nil && s.MemberID == id && s.Applied > p.State.Applied {
		p.ProgressAt = now
	}
	ms.setHealthy(p, err == nil && s.MemberID == id && s.ClusterID == leader.ClusterID && s.Leader == leader.Leader, now)
	if p.Healthy {
		p.UnhealthySince, p.Silent, p.State = time.Time{}, 0, s
	}
}

// setHealthy is called with mu held.
func (ms *Members) setHealthy(p *probe, isHealthy bool, now time.Time) {
	if !isHealthy && p.UnhealthySince.IsZero() {
		p.UnhealthySince = now
	}
	if p.Healthy != isHealthy {
		p.Healthy = isHealthy
		ms.Wake()
	}
}

// listen adds what this round has heard to what is known of the members' lives. A
// round that comes late has not listened before. Called with mu held.
func (ms *Members) listen(o plan.Observation) map[cluster.MemberID]plan.Probe {
	passed := o.Now.Sub(ms.listened)
	if ms.listened = o.Now; passed > node.ReportFresh {
		passed = 0
	}
	probes := plan.Listen(o, passed)
	for id, p := range probes {
		if known := ms.probes[id]; known != nil {
			known.Silent, known.Ailed, known.Blocking = p.Silent, p.Ailed, p.Blocking
		}
	}
	return probes
}

// probeResults copies what is known. That a member was healthy says nothing once it
// is as old as a report may be: a round that was held up has asked nobody. Called
// with mu held.
func (ms *Members) probeResults(now time.Time, quota int64) map[cluster.MemberID]plan.Probe {
	out := map[cluster.MemberID]plan.Probe{}
	for id, p := range ms.probes {
		result := p.Probe
		result.State.Quota = cmp.Or(result.State.Quota, p.quota, quota)
		if result.Healthy && now.Sub(p.answered) > node.ReportFresh {
			result.Healthy, result.UnhealthySince = false, now
		}
		out[id] = result
	}
	return out
}

// Defragmented notes that a member's database has just shrunk. now is its state since, or
// nil if it did not answer.
func (ms *Members) Defragmented(id cluster.MemberID, now *cluster.EtcdState) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if p := ms.probes[id]; p != nil {
		if p.freed = time.Now(); now != nil {
			p.State = *now
		}
	}
}

// draining is what the keeper has begun of a removal, and the term in which it led.
type draining struct {
	plan.Drain
	term uint64
}

// drainIn returns the removal in progress. It drops one from another term, because another member
// may have led since. Term 0 means that etcd did not answer, which proves no such thing.
func (ms *Members) drainIn(term uint64) plan.Drain {
	if term != 0 && term != ms.drain.term {
		ms.drain = draining{term: term}
	}
	return ms.drain.Drain
}

// PlanRemoval notes since when a voter's removal has been announced.
func (ms *Members) PlanRemoval(since time.Time) { ms.drain.Drain = plan.Drain{Since: since} }

// Drain notes that a voter is asked, from now on, to stop before its removal.
func (ms *Members) Drain(s plan.DrainMember) {
	ms.drain.ID, ms.drain.At, ms.drain.Why = s.ID, time.Now(), s.Why
}

// Remove removes a member and ends the drain.
func (ms *Members) Remove(ctx context.Context, own *etcd.Client, id cluster.MemberID) error {
	err := own.Remove(ctx, id)
	if err == nil { // the next one has time of its own
		ms.drain.Drain = plan.Drain{}
	}
	return err
}

// AddLearner adds a learner and invites the disk that may start as it.
func (ms *Members) AddLearner(ctx context.Context, own *etcd.Client, s plan.AddLearner) error {
	id, _, err := own.AddLearner(ctx, s.PeerURL)
	if err != nil {
		return err
	}
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.invited[id] = s.DiskID
	now := time.Now()
	ms.probes[id] = &probe{Probe: plan.Probe{FirstSeen: now, ProgressAt: now, UnhealthySince: now}}
	return nil
}

// CancelDowngrade cancels etcd's downgrade, and notes the attempt even if it fails.
func (ms *Members) CancelDowngrade(ctx context.Context, own *etcd.Client) error {
	ms.cancelTried = time.Now()
	return own.CancelDowngrade(ctx)
}
