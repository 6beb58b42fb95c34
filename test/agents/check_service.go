package agents

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// This file is rule 6: a quorum that plain etcd would serve with does serve, and a member is ready.

const (
	// serveWithin is the time that the manual states. A slow disk adds syncsToServe fsyncs, and the load of the database.
	serveWithin  = 15 * time.Second
	syncsToServe = 20

	serviceCheck = 250 * time.Millisecond
)

// service is what rule 6 knows of one cluster.
type service struct {
	leader *server   // the last one with quorum
	able   []*server // the quorum at the last check
	agents []*run    // of that quorum
	// owed grows while the quorum does not serve or nobody is ready, and shrinks otherwise. So a
	// member that is ready only now and then does not pass.
	owed, allowed time.Duration
	waitingSince  time.Time // since when a safety wait has held the quorum back
	wasReady      bool      // a member, at some time
}

// soundness says whether a machine's disk has taken part in a quorum since it was last reverted or copied.
type soundness struct {
	soundAt     time.Time
	soundFileID string
}

func (w *world) checkService() {
	ready := map[*machine]bool{}
	for _, m := range w.all() {
		if a := m.agent(); a != nil {
			ready[m], _ = a.Ready()
		}
	}
	var broken string
	w.with(func() {
		w.noteQuorums()
		for _, l := range w.lives {
			if why := w.owes(l, ready); why != "" && w.failure == nil && !w.over {
				broken = why
			}
		}
	})
	if broken != "" {
		doing := w.describe()
		w.with(func() { w.fail(worseThanEtcd, "%s (%s)", broken, doing) })
	}
}

func (w *world) noteQuorums() {
	for _, m := range w.machines {
		if s := m.etcd; s.hasQuorum() && s.serves && m.seesItsEtcd() {
			m.soundness, s.life.leader = soundness{time.Now(), m.fileID}, s.peer(s.leader)
		}
	}
}

// owes updates a cluster's account, and returns how it breaks the rule, or "".
func (w *world) owes(l *life, ready map[*machine]bool) string {
	intact := w.intactQuorum(l)
	able, wait := w.withoutWaits(l, intact)
	serves := slices.ContainsFunc(intact, w.acknowledges)
	isReady := slices.ContainsFunc(w.machines, func(m *machine) bool { return ready[m] && m.etcd != nil && m.etcd.life == l })
	l.wasReady = l.wasReady || isReady
	if serves && !isReady && wait == nil && w.awaitsReadyRecord(l) {
		able, wait = nil, newEpochUnready
	}
	if wait == nil || serves && isReady {
		l.waitingSince = time.Now()
	} else if lasted(l.waitingSince, serveWithin) {
		w.excuse(wait)
	}
	if l.follow(able); len(l.agents) == 0 { // nobody could be ready, or start an etcd
		return ""
	}
	if serves && isReady {
		l.owed = max(0, l.owed-serviceCheck)
	} else {
		l.owed += serviceCheck
	}
	if l.owed <= l.allowed {
		return ""
	}
	var ms []*machine
	for _, s := range able {
		ms = append(ms, s.m)
	}
	what := map[bool]string{true: "none is ready", false: "it does not serve"}[serves]
	return fmt.Sprintf("%s are an intact and connected quorum of %s, but %s, for over %s", names(ms), l, what, l.allowed)
}

// follow starts the time again when a fault has taken a member or an agent out of the quorum.
func (c *service) follow(able []*server) {
	var agents []*run
	var allowed time.Duration
	for _, s := range able {
		if s.m.run.lives() {
			agents = append(agents, s.m.run)
		}
		allowed = max(allowed, serveWithin+syncsToServe*s.m.syncTime+max(s.m.loadTime, s.loadsFor))
	}
	left := func(old *server) bool {
		return !slices.ContainsFunc(able, func(s *server) bool { return s.m == old.m })
	}
	if slices.ContainsFunc(c.able, left) || slices.ContainsFunc(c.agents, func(r *run) bool { return !slices.Contains(agents, r) }) {
		c.owed = 0
	}
	if c.owed > 0 {
		allowed = max(allowed, c.allowed)
	}
	c.able, c.agents, c.allowed = able, agents, allowed
}

// acknowledges reports that the member's cluster takes writes, or would if its clients sent any.
func (w *world) acknowledges(last *server) bool {
	if s := last.m.etcd; last.m.g.idle {
		return s.hasQuorum() && s.serves && s.life == last.life
	}
	return time.Since(last.life.lastAck) <= 2*writeEvery+4*w.slowestSync()
}

// intactQuorum returns the connected members of production that plain etcd under a restart loop
// would serve with, or nil. Each is the last etcd that ran on its machine's disk.
func (w *world) intactQuorum(l *life) []*server {
	if l.leader == nil || !w.ofProduction(l.beginning) {
		return nil
	}
	var up []*server
	for _, m := range w.machines {
		s := w.ranOn[filepath.Join(m.mounted, "etcd")]
		if s == nil || s.life != l || m.g.role > standby {
			continue
		}
		if m.sick.dropsLarge || len(m.sick.cutFrom) > 0 { // Raft may be stuck on such a network
			return nil
		}
		if s.isIntact() && m.isUp() && !w.isRejected(s) {
			up = append(up, s)
		}
	}
	for _, s := range up {
		if side := slices.DeleteFunc(slices.Clone(up), func(x *server) bool { return !w.linked(s.m, x.m) }); l.isQuorum(side) {
			return side
		}
	}
	return nil
}

// isUp reports that etcd runs on the machine's disk, or that the service which should start it does.
func (m *machine) isUp() bool {
	if !m.on || m.frozen || m.isFull || !m.seesItsEtcd() || m.etcd != nil && m.etcd.paused {
		return false
	}
	return m.run.lives() || m.etcd != nil && !m.etcd.stopping
}

// isIntact reports that the data is a voter's, and has forgotten nothing.
func (s *server) isIntact() bool {
	return !s.m.soundAt.Before(s.m.revertedAt) && s.isVoterFor(s) && s.isVoterFor(s.life.leader)
}

// isRejected reports that a connected member takes this one for removed, as it may after a revert.
// Plain etcd exits then, too.
func (w *world) isRejected(s *server) bool {
	return slices.ContainsFunc(w.machines, func(m *machine) bool {
		return m.etcd.runs() && m.etcd.life == s.life && w.linked(s.m, m) && m.etcd.db.removed[s.id]
	})
}

func (s *server) isVoterFor(other *server) bool {
	m := other.db.members[s.id]
	return m != nil && !m.IsLearner && m.PeerURLs[0] == s.m.peerURL()
}

// isQuorum requires a majority in every member list, because a member may not know of the last change.
func (l *life) isQuorum(members []*server) bool {
	return !slices.ContainsFunc(append(slices.Clone(members), l.leader), func(by *server) bool {
		voters := by.db.voters()
		absent := slices.DeleteFunc(slices.Clone(voters), func(v *membership.Member) bool {
			return slices.ContainsFunc(members, func(s *server) bool { return s.id == v.ID })
		})
		return len(voters)-len(absent) <= len(voters)/2
	})
}

// withoutWaits leaves out the members that a safety wait holds back. If the rest is no quorum, it returns that wait.
func (w *world) withoutWaits(l *life, intact []*server) (able []*server, wait *limit) {
	for _, s := range intact {
		switch own := w.safetyWait(s); {
		case own == nil:
			able = append(able, s)
		case own == abandonedStops && s.runs(): // until it is stopped, it can lead and stall the others
			return nil, own
		default:
			wait = own
		}
	}
	if len(able) == 0 || !l.isQuorum(able) {
		return nil, wait
	}
	return able, nil
}

// safetyWait returns the limit under which an agent may keep this data from serving, or nil.
func (w *world) safetyWait(s *server) *limit {
	m, l := s.m, s.life
	switch {
	case w.superseded(l, nil), w.overtakerOf(l.beginning) != nil:
		return epochEnded
	case m.run.store != m.g.store:
		return wrongStore
	case m.fileID != m.soundFileID:
		return copiedFiles
	case w.isAbandoned(s):
		return abandonedStops
	case w.mayBelieveDrill(s):
		return toldByDrill
	}
	return nil
}

// isAbandoned reports that reverted disks or copies have written another history than this member's.
func (w *world) isAbandoned(s *server) bool {
	if slices.ContainsFunc(w.lives, func(twin *life) bool {
		return twin != s.life && twin.beginning == s.life.beginning && twin.leader != nil
	}) {
		return true
	}
	leader, last := s.life.leader, len(s.db.puts)-1
	return s.contradicts(leader) || s.db.applied > must(leader.log.LastIndex()) && w.hasReverted ||
		last >= 0 && last < len(leader.db.puts) && !slices.Equal(s.db.puts[last].Key, leader.db.puts[last].Key)
}

// mayBelieveDrill reports that a drill has begun a later epoch, and that the member's store does not contradict it in time.
func (w *world) mayBelieveDrill(s *server) bool {
	return slices.ContainsFunc(w.beginnings, func(b *beginning) bool {
		return b.Identity() == s.life.Identity() && b.Epoch > s.life.Epoch && !w.supersedes(b, s.life.beginning)
	}) && slices.ContainsFunc(w.production.stores(), func(b *bucket) bool {
		return !lasted(s.m.storeSince[b], reactWithin+storeLimit) || s.m.slowest[b] > 300*time.Millisecond
	})
}

// awaitsReadyRecord reports that a new epoch is not recorded as ready yet, because a store is slow or fails.
func (w *world) awaitsReadyRecord(l *life) bool {
	impaired := func(b *bucket) bool {
		return slices.ContainsFunc(w.machines, func(m *machine) bool {
			return m.etcd != nil && m.etcd.life == l && (m.links[b] != link{} || !lasted(m.storeSince[b], storeLimit))
		})
	}
	recorded := slices.ContainsFunc(l.stores[0].keys(epochPrefix(l.Epoch)), func(key string) bool { return strings.HasSuffix(key, "/ready.json") })
	return !(recorded && l.wasReady) && slices.ContainsFunc(w.production.stores(), impaired)
}
