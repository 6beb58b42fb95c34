// Package gossip learns about the other nodes. It polls the discovery provider, exchanges
// reports with their agents, and passes the ledger news in those reports on.
package gossip

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// Parts are where a Gossip gets its input, and whom it tells. Ledger, Proven and Fence are called
// with its lock held, and must not call it back.
type Parts struct {
	Source Source
	Own    func() cluster.Report
	Ledger interface {
		Facts() plan.Ledger
		Hear(cluster.Report)
	}
	Proven func(key string) // another node has restore-tested this backup
	// Fence hears late reports too: a later epoch never goes away. calledAt is the peer URL beside
	// the agent that this one has called, or "" if the other agent has called.
	Fence func(r cluster.Report, calledAt string)
}

// Gossip is what this node has heard of the others.
type Gossip struct {
	*node.Node
	Parts
	silent prometheus.Counter

	mu           sync.Mutex // guards what follows
	view         cluster.Fact[cluster.View]
	lastView     cluster.View
	viewErr      error
	viewErrSince time.Time
	tracing      tracing
	heard        map[string]*contact     // other agents, by agent URL
	guests       map[string]*heardReport // by peer address
	speeds       map[string]*lateness    // of their reports, by peer URL
	reached      bool                    // every voter has connected to this agent once
	others       map[string]bool         // agents of other clusters that have been logged, by peer URL

	// A status must not wait for mu, which is held while the ledger hears a report.
	lastMu sync.Mutex
	last   map[string]status.Heard // by peer address
	onset  status.Onset
}

// New returns a Gossip that has heard of nobody yet.
func New(n *node.Node, p Parts) *Gossip {
	return &Gossip{Node: n, Parts: p, heard: map[string]*contact{}, guests: map[string]*heardReport{}, speeds: map[string]*lateness{}, others: map[string]bool{},
		last:   map[string]status.Heard{},
		silent: n.Counters("silent_exchanges_total", "Status exchanges that another agent did not answer.").WithLabelValues()}
}

// Facts are what a Gossip knows, in the terms of plan.Observation.
type Facts struct {
	View                                   cluster.Fact[cluster.View]
	Reports                                []cluster.Report
	Strangers, Untried, Others, Distrusted []string
	Ledger                                 plan.Ledger
	Surveying                              bool
}

// Observe returns the discovered peers, the reports and the ledger. It reads them under the lock
// that is held while the ledger hears a report, so a decision never sees a report without
// the ledger news in it. own holds the settings and what this node knows of its own etcd.
func (gs *Gossip) Observe(own plan.Observation) Facts {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	f := Facts{Others: gs.listedOthers(own.Now), Distrusted: gs.distrusted(), Ledger: gs.Ledger.Facts()}
	f.Reports, f.Strangers = gs.freshReports(own.Now)
	f.Untried = gs.untried(f.Reports)
	f.Surveying = f.Ledger.Asking || gs.view.Unknown() && gs.viewErr == nil || len(f.Untried) > 0
	own.View, own.Reports, own.Strangers, own.Ledger = gs.view, f.Reports, f.Strangers, f.Ledger
	f.View = gs.viewWithLeft(own)
	return f
}

// Reports returns the fresh reports, which may be newer than the last round's. They are screened.
func (gs *Gossip) Reports() []cluster.Report {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	reports, _ := gs.freshReports(time.Now())
	return plan.ScreenReports(reports, plan.OwnCharter(gs.Latest().Observation))
}

// contact is another agent that this one asks each second.
type contact struct {
	peerURL   string
	asking    bool
	exchanger *control.Exchanger // nil: whole reports. Used without the lock, while asking
	asked     time.Time
	report    cluster.Report
	at        time.Time     // when report came; zero: never
	tried     time.Time     // when it was last clear whether anybody answers there; zero: never yet
	seen      time.Time     // when no agent but an etcd last answered there
	skew      time.Duration // of its clock against ours, as of its last report; 0: too little to report
	clock     time.Time     // what its clock showed at clockAt
	clockAt   time.Time     // unlike at, it stays when the agent exits
	err       error         // of the last exchange
	refused   bool          // its machine refused the last connection
	other     string        // which other cluster's agent last answered there
	otherAt   time.Time
	// distrust is why TLS keeps us from that agent; told is what was last logged of that.
	distrust, told string
}

type heardReport struct {
	report cluster.Report
	at     time.Time
}

// Round exchanges reports with every agent that may matter: those of the view,
// and those at the addresses of known members. Each exchange runs by itself, so
// that a silent agent delays nobody.
func (gs *Gossip) Round(ctx context.Context, o plan.Observation) {
	targets := gs.targets(o)
	gs.forgetHeard(targets)
	gs.mu.Lock()
	defer gs.mu.Unlock()
	gs.Notice("clocks", gs.skewed(time.Now()))
	gs.Notice(node.UnavailablePrefix+"secret", gs.failedWith(control.ErrProofRejected))
	gs.Notice("unproven", gs.failedWith(control.ErrUnproven))
	news := gs.TakeNews()
	for agentURL, c := range gs.heard {
		if news {
			c.asked = time.Time{}
		}
		if _, wanted := targets[agentURL]; !wanted && !c.asking {
			delete(gs.heard, agentURL)
		}
	}
	for agentURL, peerURL := range targets {
		c := gs.heard[agentURL]
		if c == nil {
			c = &contact{}
			gs.heard[agentURL] = c
		}
		c.peerURL = peerURL
		if c.asking || time.Since(c.asked) < gs.callPause(c, time.Now()) {
			continue
		}
		c.asking, c.asked = true, time.Now()
		if !passesLargePackets(o, c.report) {
			c.exchanger = nil
		} else if c.exchanger == nil {
			c.exchanger = new(control.Exchanger)
		}
		gs.Work.Go(func() { gs.exchange(ctx, agentURL, peerURL, c) })
	}
}

// targets maps agent URLs to peer URLs.
func (gs *Gossip) targets(o plan.Observation) map[string]string {
	out := map[string]string{}
	atPeer := map[string]bool{cluster.Address(gs.PeerURL()): true}
	add := func(agentURL, peerURL string) {
		if !atPeer[cluster.Address(peerURL)] {
			out[agentURL] = peerURL
			atPeer[cluster.Address(peerURL)] = true
		}
	}
	for _, p := range o.View.Value().Peers {
		add(p.AgentURL(gs.Secure.Agent), p.PeerURL(gs.Secure.Peer))
	}
	for _, r := range o.Reports {
		add(r.Agent, r.PeerURL)
	}
	lists := [][]cluster.Member{o.Members.Value(), o.Ledger.Checkpoint.Value().Members, o.Ledger.Charter.Value().InitialMembers()}
	if o.View.Unknown() && !o.Ledger.Checkpoint.Known() { // only the local data tells who the members are
		lists = append(lists, o.Local, o.Disk.Members)
	}
	for _, list := range lists {
		for _, m := range list {
			for _, u := range m.PeerURLs {
				add(gs.agentBeside(u), u)
			}
		}
	}
	delete(out, gs.AgentURL())
	delete(out, "")
	return out
}

// agentBeside guesses the agent of a member that no view lists: our own agent
// port on the member's host.
func (gs *Gossip) agentBeside(peerURL string) string {
	u, err := url.Parse(peerURL)
	if err != nil || u.Hostname() == "" || u.Hostname() == gs.Host {
		return ""
	}
	return gs.Secure.Agent + "://" + net.JoinHostPort(u.Hostname(), strconv.Itoa(gs.AgentPort))
}

func (gs *Gossip) exchange(ctx context.Context, agentURL, peerURL string, c *contact) {
	asked := time.Now()
	r, err := gs.hearFrom(ctx, agentURL, c.exchanger)
	stranger := err != nil && ctx.Err() == nil && gs.etcdAnswers(ctx, peerURL)
	gs.mu.Lock()
	defer gs.mu.Unlock()
	c.asking, c.tried, c.err = false, time.Now(), err
	if stranger {
		c.seen = c.tried
	}
	gs.distrust(c, tlsfiles.Failure(err))
	gs.noteRefusal(c, errors.Is(err, syscall.ECONNREFUSED))
	if err != nil {
		gs.silent.Inc()
		return
	}
	c.told = ""
	now := time.Now()
	if !gs.ours(r) {
		c.other, c.otherAt, c.at = gs.ofAnother(r), now, time.Time{}
		return
	}
	skew := skewOf(r, asked, now)
	c.other, c.skew = "", steady(c.skew, skew)
	if gs.Fence(r, peerURL); gs.isLate(r, now) {
		return
	}
	news := c.at.IsZero() || now.Sub(c.at) > node.ReportFresh || Matters(c.report, r) || !c.report.Launched.Equal(r.Launched)
	c.report, c.at, c.clock, c.clockAt = r, now, now.Round(0).Add(skew), now
	gs.learn(r, news)
}

// noteRefusal drops an agent's report when its machine begins to refuse connections: the agent
// has exited. Reports that it sends after that count, as through a one-way firewall. Called with mu held.
func (gs *Gossip) noteRefusal(c *contact, refused bool) {
	if refused && !c.refused && !c.at.IsZero() {
		c.at = time.Time{}
		delete(gs.guests, cluster.Address(c.report.PeerURL))
		gs.Wake()
	}
	c.refused = refused
}

// Refusing returns the peer URLs for cluster.Report.Refusing.
func (gs *Gossip) Refusing() (urls []string) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	for _, c := range gs.heard {
		if c.refused && !c.seen.Equal(c.tried) {
			urls = append(urls, c.peerURL)
		}
	}
	slices.Sort(urls)
	return urls
}

func (gs *Gossip) hearFrom(ctx context.Context, agentURL string, e *control.Exchanger) (r cluster.Report, err error) {
	ctx, cancel := context.WithTimeout(ctx, plan.ExchangeLimit)
	defer cancel()
	c := gs.Agent(agentURL)
	if gs.ReadOnly {
		return c.Report(ctx)
	}
	if e == nil {
		r, err = c.Exchange(ctx, gs.Own())
	} else {
		r, err = e.Exchange(ctx, c, gs.Own())
	}
	if errors.Is(err, control.ErrProofRejected) && !gs.BackupOnly { // it must know whose etcd someone else runs
		return c.Report(ctx)
	}
	return r, err
}

// etcdAnswers has time of its own: a firewall that lets only etcd's ports through
// has the agent take all of its.
func (gs *Gossip) etcdAnswers(ctx context.Context, peerURL string) bool {
	ctx, cancel := context.WithTimeout(ctx, plan.ExchangeLimit)
	defer cancel()
	there, err := gs.AtPeer(ctx, peerURL)
	return err == nil && !plan.IsOtherEtcd(gs.Latest().Observation, there.ClusterID, there.Members)
}

// Exchange takes note of a report that another agent has sent us.
func (gs *Gossip) Exchange(r cluster.Report) {
	if r.PeerURL == "" || cluster.SameURL(r.PeerURL, gs.PeerURL()) {
		return
	}
	gs.mu.Lock()
	defer gs.mu.Unlock()
	now := time.Now()
	if !gs.ours(r) {
		return
	}
	if gs.Fence(r, ""); gs.isLate(r, now) {
		return
	}
	old, known := gs.guests[cluster.Address(r.PeerURL)]
	gs.guests[cluster.Address(r.PeerURL)] = &heardReport{r, now}
	gs.learn(r, !known || Matters(old.report, r))
}

// learn passes on what a report tells of the ledger. Called with mu held.
func (gs *Gossip) learn(r cluster.Report, news bool) {
	gs.noteHeard(r)
	own := gs.Ledger.Facts().Charter.Value()
	if own.Epoch == 0 {
		own = plan.OwnCharter(gs.Latest().Observation)
	}
	if plan.IsKin(r, own) {
		gs.Ledger.Hear(r)
		gs.Proven(r.Proven)
	} else if news {
		gs.Log.Warn("another agent is in a rival epoch of this cluster, as after a drill or a takeover", "cluster", r.Cluster, "name", r.Name, "peer_url", r.PeerURL)
	}
	if news {
		gs.Wake()
	}
}

// Matters says that two reports of one agent differ in what a decision reads.
func Matters(a, b cluster.Report) bool {
	epoch := func(r cluster.Report) cluster.Epoch { return cmp.Or(r.Charter, &cluster.Charter{}).Epoch }
	grant := func(r cluster.Report) string { return cmp.Or(r.Grant, &cluster.Charter{}).Nonce }
	roll := func(r cluster.Report) uint64 { return cmp.Or(r.Roll, &cluster.Roll{}).Number }
	return a.Successor != b.Successor || len(cluster.OpenLosses(a.Losses)) != len(cluster.OpenLosses(b.Losses)) ||
		roll(a) != roll(b) || a.Rolled != b.Rolled || a.Etcd.Healthy != b.Etcd.Healthy || a.Etcd.Slow != b.Etcd.Slow || a.Stale.Why != b.Stale.Why ||
		epoch(a) != epoch(b) || grant(a) != grant(b) || a.Disk.State != b.Disk.State || a.Disk.Damage != b.Disk.Damage || a.Keeper != b.Keeper ||
		a.Etcd.Leader != b.Etcd.Leader || len(a.Members) != len(b.Members) || len(a.Invitations) != len(b.Invitations) || a.Drains != b.Drains || a.Parting != b.Parting ||
		a.Auth != b.Auth || a.Joining != b.Joining || len(a.Disowns) != len(b.Disowns) || a.Lost != b.Lost || a.Leaving != b.Leaving ||
		a.Moved != b.Moved || a.Restarting != b.Restarting || a.Reconnecting != b.Reconnecting || a.ViewHash != b.ViewHash || a.Etcd.Running != b.Etcd.Running || a.FlagsUnknown != b.FlagsUnknown ||
		!maps.EqualFunc(a.Reaches, b.Reaches, time.Time.Equal)
}

// freshReports are the newest report of each agent, none older than 3 s, and
// the peer URLs where only an etcd answers, as far as the last try tells: the next
// may take longer than that. Called with mu held.
func (gs *Gossip) freshReports(now time.Time) (reports []cluster.Report, strangers []string) {
	type heard struct {
		report *cluster.Report // a report is too large to copy twice
		at     time.Time
	}
	newest := map[string]heard{}
	for _, c := range gs.heard {
		if !c.at.IsZero() {
			newest[cluster.Address(c.report.PeerURL)] = heard{&c.report, c.at}
		}
		if !c.seen.IsZero() && (c.seen.Equal(c.tried) || now.Sub(c.seen) <= node.ReportFresh) {
			strangers = append(strangers, c.peerURL)
		}
	}
	for u, g := range gs.guests {
		if now.Sub(g.at) > node.ReportFresh {
			delete(gs.guests, u)
			continue
		}
		if h, ok := newest[u]; !ok || g.report.At.After(h.report.At) {
			newest[u] = heard{&g.report, g.at}
		}
	}
	for u, h := range newest {
		if now.Sub(h.at) <= node.ReportFresh && u != cluster.Address(gs.PeerURL()) {
			reports = append(slices.Grow(reports, len(newest)-len(reports)), *h.report)
		}
	}
	slices.SortFunc(reports, func(x, y cluster.Report) int { return cmp.Compare(x.PeerURL, y.PeerURL) })
	return reports, strangers
}

// untried are the machines of the view of which it is not clear yet whether anybody
// answers there. Called with mu held.
func (gs *Gossip) untried(reports []cluster.Report) []string {
	known := map[string]bool{cluster.Address(gs.PeerURL()): true}
	for _, r := range reports {
		known[cluster.Address(r.PeerURL)] = true
	}
	for _, c := range gs.heard {
		known[cluster.Address(c.peerURL)] = known[cluster.Address(c.peerURL)] || !c.tried.IsZero()
	}
	return slice.Pick(gs.view.Value().Peers, func(p cluster.Peer) (string, bool) { return p.Name, !known[cluster.Address(p.PeerURL(gs.Secure.Peer))] })
}
