package maintenance

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// A link is probed once a second with single packets, whose loss TCP cannot hide. Every
// other round adds a large probe. They go to etcd's peer port, which is the path that Raft uses.
const (
	linkEvery  = time.Second
	largeProbe = 9100 // bytes: more than a jumbo frame
	linkWindow = 100  // probes
	// lateBy is just under Linux's least retransmission timeout. It counts from the link's
	// fastest probe, so distance alone makes none late.
	lateBy = 190 * time.Millisecond
)

// effort is what a round sends.
type effort struct {
	small int
	large bool // in every other round
}

// thorough fills linkWindow in 22 s. That leaves 8 s of the half minute to see the first late probe.
var thorough = effort{small: 4, large: true}

// effortFor sends little while every voter's agent reports clean links. One late or lost probe
// anywhere makes all of them thorough, because links are judged against each other.
//
// If a large probe tests both directions, only one end of a clean link sends it. That is the follower,
// which has to act if the leader's packets are dropped, or else the member with the lower ID. A learner sends none.
func effortFor(o plan.Observation, to cluster.MemberID, bothWays bool) effort {
	voters, self, leader := cluster.Voters(plan.KnownMembers(o)), o.Disk.MemberID, o.Etcd.Value().Leader
	for _, m := range voters {
		care := o.Care.Own
		if m.ID != self {
			i := slices.IndexFunc(o.Reports, func(r cluster.Report) bool { return r.Disk.MemberID == m.ID })
			if i < 0 || o.Reports[i].Etcd.Leader != leader {
				return thorough
			}
			care = o.Reports[i].Care
		}
		for _, other := range voters {
			if l := care.LinkTo(other.ID); !isClean(l) || l.Probes == 0 && other.ID != m.ID {
				return thorough
			}
		}
	}
	_, probesBack := cluster.ByID(voters, to)
	ourTurn := !probesBack || self != leader && (to == leader || self < to)
	return effort{small: 1, large: ourTurn || !bothWays && to != self}
}

func isClean(l cluster.Link) bool { return l.Late+l.Failed == 0 && !l.New }

// Pinger makes round trips of one size to one peer port; see etcd.Pinger.
type Pinger interface {
	Ping(context.Context) error
	TestsBothWays() bool
	Close()
}

// links holds the newest measurement of the link to each voter.
type links struct {
	mu sync.Mutex
	to map[cluster.MemberID]cluster.Link
}

func (ls *links) set(id cluster.MemberID, l cluster.Link) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.to == nil {
		ls.to = map[cluster.MemberID]cluster.Link{}
	}
	l.Member = id
	if ls.to[id] = l; l.Probes+l.Failed == 0 {
		delete(ls.to, id)
	}
}

func (ls *links) all() []cluster.Link {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return slices.SortedFunc(maps.Values(ls.to), func(a, b cluster.Link) int { return cmp.Compare(a.Member, b.Member) })
}

// peerURLOf returns "" unless the member's link is to be probed: it votes or has started, and this
// node's running etcd is one of several voters.
func peerURLOf(o plan.Observation, id cluster.MemberID) string {
	voters := cluster.Voters(plan.KnownMembers(o))
	_, votes := cluster.ByID(voters, o.Disk.MemberID)
	m, _ := cluster.ByID(plan.KnownMembers(o), id)
	probes, isProbed := votes && o.Process.Running && len(voters) > 1, !m.Learner || m.Started()
	if probes && isProbed && len(m.PeerURLs) > 0 {
		return m.PeerURLs[0]
	}
	return ""
}

// watchLinks keeps one prober for each member until ctx ends.
func (mt *Maintenance) watchLinks(ctx context.Context) {
	if mt.Secure.Peer == "https" && mt.Etcd.Peer.Cert == "" { // --backup-only needs no peer certificate
		return
	}
	var probed sync.Map
	for ; ctx.Err() == nil && !mt.ReadOnly; clock.Pause(ctx, linkEvery) {
		o := mt.Latest().Observation
		for _, m := range plan.KnownMembers(o) {
			url := peerURLOf(o, m.ID)
			if url == "" {
				continue
			}
			if _, running := probed.LoadOrStore(m.ID, true); !running {
				mt.Work.Go(func() {
					defer probed.Delete(m.ID)
					mt.watchLink(ctx, m.ID, url)
				})
			}
		}
	}
}

func (mt *Maintenance) pinger(url string, size int) Pinger {
	if mt.NewPinger != nil {
		return mt.NewPinger(url, size)
	}
	return etcd.NewPinger(mt.Etcd.Local(), url, mt.Etcd.Peer, size)
}

// PingPeer makes one round trip to a peer port, on a new connection.
func (mt *Maintenance) PingPeer(ctx context.Context, url string) error {
	p := mt.pinger(url, 0)
	defer p.Close()
	return p.Ping(ctx)
}

// watchLink probes while the voter has that URL. Each size has its own connection, so that the
// small probes go on where a TLS handshake is too large to pass.
func (mt *Maintenance) watchLink(ctx context.Context, id cluster.MemberID, url string) {
	small, large := mt.pinger(url, 0), mt.pinger(url, largeProbe)
	defer small.Close()
	defer large.Close()
	defer mt.links.set(id, cluster.Link{})
	var log linkLog
	for ctx.Err() == nil && peerURLOf(mt.Latest().Observation, id) == url {
		began, was := time.Now(), log.link()
		if log.round(ctx, effortFor(mt.Latest().Observation, id, large.TestsBothWays()), small, large); snapshotMoves(mt.Latest().Observation) {
			log.forgetLateness()
		}
		if mt.links.set(id, log.link()); log.link().Down() != was.Down() || was.Failed == 0 && log.failed > 0 {
			mt.Spread()
			mt.Wake()
		}
		if time.Since(began) < linkEvery {
			clock.Pause(ctx, log.pause())
		}
	}
}

// linkLog is the recent probes of one link.
type linkLog struct {
	took      []time.Duration // oldest first
	delay     delayLog
	rounds    int
	failed    int
	worked    int // rounds since the start, or since the link was down
	largeOnly bool
}

// round sends one second's probes, up to the first that fails.
func (l *linkLog) round(ctx context.Context, e effort, small, large Pinger) {
	if !isClean(l.link()) { // the observation may not have that yet
		e = thorough
	}
	probes := slices.Repeat([]Pinger{small}, e.small)
	if l.rounds++; e.large && l.rounds%2 == 1 || l.failed > 0 {
		probes = append(probes, large)
	}
	for i, p := range probes {
		began := time.Now()
		limited, cancel := context.WithTimeout(ctx, l.limit())
		err := p.Ping(limited)
		cancel()
		switch {
		case err == nil:
			if l.add(time.Since(began)); i == 0 { // the later ones find the process running
				l.delay.add(time.Since(began) - slices.Min(l.took))
			}
		case blamesSetup(err):
			*l = linkLog{}
			return
		default:
			l.failed, l.largeOnly = l.failed+1, i == e.small
			return
		}
	}
	if !l.link().Down() { // an outage that is over says nothing about packet loss
		for range l.failed {
			l.add(l.limit())
		}
	} else {
		l.worked = 0
	}
	l.failed, l.largeOnly, l.worked = 0, false, l.worked+1
}

// pause is the time until the next round. It varies while the link works: a CPU quota lets a process
// run at fixed intervals, and rounds in step with those would never wait.
func (l *linkLog) pause() time.Duration {
	if l.failed > 0 {
		return linkEvery
	}
	return linkEvery/2 + rand.N(linkEvery)
}

// forgetLateness keeps only the fastest probe.
func (l *linkLog) forgetLateness() {
	if len(l.took) > 0 {
		l.took, l.delay = []time.Duration{slices.Min(l.took)}, delayLog{}
	}
}

// snapshotMoves reports that the leader is sending its database to a member. That fills the leader's
// link, and another leader would have to send it all again.
func snapshotMoves(o plan.Observation) bool {
	arrives := func(c cluster.Care) bool { return c.Catching.Bytes > 0 && !c.Catching.Whole }
	return arrives(o.Care.Own) || slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return arrives(r.Care) })
}

// blamesSetup is true of failures that leave etcd's open connections working: those of a name
// lookup or a certificate.
func blamesSetup(err error) bool {
	return errors.As(err, new(*net.DNSError)) || errors.As(err, new(*fs.PathError)) || tlsfiles.Failure(err) != ""
}

// limit leaves time for a new TLS connection.
func (l *linkLog) limit() time.Duration {
	if len(l.took) == 0 {
		return 2 * time.Second
	}
	return time.Second + 4*slices.Min(l.took)
}

func (l *linkLog) add(took time.Duration) {
	l.took = append(l.took[max(len(l.took)+1-linkWindow, 0):], took)
}

func (l *linkLog) link() cluster.Link {
	out := cluster.Link{Probes: len(l.took), Delay: l.delay.summary, Failed: l.failed, LargeOnly: l.largeOnly}
	out.New = l.failed == 0 && 0 < l.worked && l.worked <= cluster.LinkDownAfter
	if len(l.took) == 0 {
		return out
	}
	late := slices.Min(l.took) + lateBy
	for _, took := range l.took {
		if took >= late {
			out.Late++
		}
	}
	return out
}
