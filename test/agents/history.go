package agents

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

// history is what the checkers know. It comes from the clients, the model etcd, the stored records,
// the operator's commands and the status. None of it comes from inside an agent.
type history struct {
	transfers  []transfer
	beginnings []*beginning
	lives      []*life
	takeovers  []takeover
	orders     []order
	writes     []write              // of production
	destroyed  map[string]bool      // the keys whose last copy a fault has taken
	imageTimes map[string]time.Time // by directory
	ranOn      map[string]*server   // the last etcd that has booted, by directory
	reports
	worstLatency time.Duration // of any link so far
	hasReverted  bool          // a disk has gone back to an image
	worstSync    time.Duration // of any disk so far
}

// beginning is the first write of a bootstrap record.
type beginning struct {
	cluster.Charter
	at     time.Time
	by     *machine
	stores []*bucket // that have held it; the first is where it began
	// inFormerStore says that a takeover had given the other store the role. It supersedes nothing.
	inFormerStore bool
	// underMounts says that a group without a store has bootstrapped its cluster before its volumes were mounted.
	underMounts bool
	// cause is the limit under which it may end a cluster that cannot object; nil: none.
	cause *limit
}

// life is one etcd cluster. Copies of its disks in another realm make a second one.
type life struct {
	*beginning
	id                types.ID
	realm             int
	firstAck, lastAck time.Time
	twinCause         *limit // under which it may serve beside an earlier cluster of the same epoch
	elections         []election
	service
}

func (l *life) String() string {
	return fmt.Sprintf("epoch %d by %s%s", l.Epoch, l.by.label, strings.Repeat(", in another realm", min(l.realm, 1)))
}

type takeover struct {
	cluster.Takeover
	to *bucket
}

// order is a recovery that an operator has asked for, whether or not it was carried out.
type order struct {
	at           *machine
	epoch        cluster.Epoch
	overrideVeto bool
	fromCopy     bool
	discards     bool // with --empty or --backup
	continues    bool // reverted members go on in the same epoch, and the command says what they lack
	given        time.Time
}

// ofProduction reports that an epoch has begun in one of production's stores, or on one of its
// machines. A drill that shares only the copy does the former, after the stores were swapped.
// A machine that is given an unrelated cluster's store begins an epoch of that cluster.
func (w *world) ofProduction(b *beginning) bool {
	in := b.stores[0]
	return in == w.store || in == w.second ||
		b.by.g.role <= standby && !slices.ContainsFunc(w.groups, func(g *group) bool { return g.role == unrelated && g.store == in })
}

// compare orders epochs as the manual does: by the takeover that they followed, and then by number.
func (b *beginning) compare(other *beginning) int {
	return cmp.Or(cmp.Compare(b.Takeovers, other.Takeovers), cmp.Compare(b.Epoch, other.Epoch), b.at.Compare(other.at))
}

// lifeOf returns the cluster of a server that has booted.
func (w *world) lifeOf(s *server) *life {
	if w.owner != nil {
		return w.owner.lifeIn(s.m.g)
	}
	if i := slices.IndexFunc(w.lives, func(l *life) bool { return l.id == s.cluster && l.realm == s.m.realm }); i >= 0 {
		return w.lives[i]
	}
	stamp, _, _ := etcd.ReadStamp(s.dir)
	b := w.beginningOf(stamp.Charter)
	if b == nil && s.m.store == nil { // the first start is the only sign of the epoch
		w.noteCharter(s.m, w.store, stamp.Charter)
		b = w.beginningOf(stamp.Charter)
	}
	if b == nil {
		w.fail(twoClusters, "%s starts etcd in an epoch that no store has recorded", s.m.label)
		b = &beginning{Charter: stamp.Charter, by: s.m, stores: s.m.stores()}
	}
	w.lives = append(w.lives, &life{beginning: b, id: s.cluster, realm: s.m.realm})
	return w.lives[len(w.lives)-1]
}

func (w *world) beginningOf(c cluster.Charter) *beginning {
	if i := slices.IndexFunc(w.beginnings, func(b *beginning) bool { return b.Nonce == c.Nonce }); i >= 0 {
		return w.beginnings[i]
	}
	return nil
}

// noteWrite looks for new epochs and takeovers in what an agent has stored.
func (w *world) noteWrite(m *machine, b *bucket, key string, data []byte) {
	switch {
	case strings.HasSuffix(key, "/charter.json"):
		w.noteCharter(m, b, decode[cluster.Charter](data))
	case strings.Contains(key, "/claims/"):
		e := decode[cluster.ClaimEntry](data)
		if w.note(m, "%s has entry %d of the claims on epoch %d: %s", b.name, e.Number, e.Epoch, e.Kind); e.Charter != nil {
			w.noteCharter(m, b, *e.Charter)
		}
	case strings.HasSuffix(key, "/takeover.json"):
		t := decode[cluster.Takeover](data)
		if !slices.ContainsFunc(w.takeovers, func(old takeover) bool { return old.to == b && old.Number == t.Number }) {
			w.note(nil, "%s MAKES %s THE STORE, in takeover %d", m.label, b.name, t.Number)
			w.takeovers = append(w.takeovers, takeover{t, b})
		}
	}
}

func epochPrefix(e cluster.Epoch) string { return fmt.Sprintf("%s/ledger/%010d/", clusterName, e) }

func decode[T any](data []byte) (v T) {
	check(json.Unmarshal(data, &v))
	return v
}

func (w *world) noteCharter(m *machine, in *bucket, c cluster.Charter) {
	if w.owner != nil { // its epochs start no etcd
		return
	}
	if b := w.beginningOf(c); b != nil {
		if !slices.Contains(b.stores, in) {
			b.stores = append(b.stores, in)
		}
		return
	}
	if c.Seed.Kind == cluster.SeedLost { // it stands in for a lost ledger, and starts nothing
		return
	}
	b := &beginning{Charter: c, at: time.Now(), by: m, stores: []*bucket{in}}
	b.cause, b.inFormerStore = w.causeOf(b), w.overtakerOf(b) != nil
	b.underMounts = w.beginsUnderMounts(b)
	w.note(nil, "%s BEGINS EPOCH %d in %s, from: %s", m.label, c.Epoch, in.name, c.Seed.Kind)
	if w.beginnings = append(w.beginnings, b); w.ofProduction(b) {
		w.checkFormerStore(b)
		w.checkBeginning(b)
	}
}

func (w *world) beginsUnderMounts(b *beginning) bool {
	if b.Epoch > 1 {
		return slices.ContainsFunc(w.beginnings, func(x *beginning) bool { return x.underMounts && x.Identity() == b.Identity() })
	}
	return b.by.store == nil && slices.ContainsFunc(w.machines, func(m *machine) bool { return m.g == b.by.g && m.mounted != m.volume })
}

// areRivals reports that an operator has ordered two successors of one epoch, and that no store could choose.
func (w *world) areRivals(a, b *beginning) bool {
	ordered := func(x *beginning) bool {
		return x.by.store == nil && slices.ContainsFunc(w.ordersFor(x), func(o order) bool { return o.at == x.by })
	}
	return a.by != b.by && a.Epoch == b.Epoch && ordered(a) && ordered(b)
}

// ordersFor returns the commands that may have authorized an epoch.
func (w *world) ordersFor(b *beginning) []order {
	return slices.DeleteFunc(slices.Clone(w.orders), func(o order) bool {
		return o.epoch+1 != b.Epoch || o.at.store != nil && !slices.Contains(o.at.stores(), b.stores[0])
	})
}

func (w *world) causeOf(b *beginning) *limit {
	orders := w.ordersFor(b)
	// A wrong answer counts while a request that was decided on it may be under way.
	misled := slices.ContainsFunc(slices.Collect(maps.Values(b.by.misled)), func(a answer) bool { return a != listed }) || time.Since(b.by.misledUntil) < 3*storeLimit
	switch {
	case b.Seed.Rewinds():
		return rewound
	case slices.ContainsFunc(orders, func(o order) bool { return o.overrideVeto }):
		return overridden
	case len(orders) > 0:
		return declaredLost
	case b.by.knowsBetter:
	case misled:
		return calledGone
	case slices.ContainsFunc(w.lives, func(l *life) bool { return l.Epoch == b.Epoch-1 && passesFor(b.by, l) }):
		return drillOnLiveStore
	}
	return nil
}

// passesFor reports that a machine of another group has the CA of a cluster, or its names and addresses.
func passesFor(m *machine, l *life) bool {
	return (l.by.g != m.g || l.realm != m.realm) && (m.site().Is(l.by.site()) || m.g.prefix == l.by.g.prefix)
}

func (w *world) noteAck(x write) {
	if x.life.lastAck = x.acked; x.life.firstAck.IsZero() {
		x.life.firstAck, x.life.twinCause = x.acked, w.twinCause(x.life, x.through)
		w.note(x.through, "%s acknowledges its first write", x.life)
	}
	if w.ofProduction(x.life.beginning) {
		w.writes = append(w.writes, x)
		w.checkAck(x)
	}
}

// paths say since when a machine has had something without a break. Zero means that it lacks it.
type paths struct {
	quorumSince time.Time
	storeSince  map[*bucket]time.Time // its agent runs, and its requests succeed
	newsSince   time.Time             // its agent runs, and reaches an agent of a later epoch
	// strangeSince is since when it reaches its store and a quorum of another group. After a while it
	// knowsBetter than its provider, until it meets a quorum of its own group.
	strangeSince time.Time
	knowsBetter  bool
	// slowest is the latency of the slowest request that may still be under way, and slowAt when that last applied.
	slowest map[*bucket]time.Duration
	slowAt  map[*bucket]time.Time
}

func (w *world) trackPaths() {
	track := func(since time.Time, has bool) time.Time {
		if !has {
			return time.Time{}
		}
		return cmp.Or(since, time.Now())
	}
	for _, m := range w.machines {
		r := m.listening()
		if m.storeSince == nil {
			m.storeSince, m.slowest, m.slowAt = map[*bucket]time.Time{}, map[*bucket]time.Duration{}, map[*bucket]time.Time{}
		}
		for _, b := range w.production.stores() {
			l := m.links[b]
			if l.latency >= m.slowest[b] || time.Since(m.slowAt[b]) > m.slowest[b] {
				m.slowest[b], m.slowAt[b] = l.latency, time.Now()
			}
			answers := !b.down && (l.fault == works || l.fault == lies) && l.latency+baseLatency < storeLimit
			m.storeSince[b] = track(m.storeSince[b], r.lives() && answers && slices.Contains(r.stores(), b) && m.seesItsEtcd())
		}
		meets := func(ownGroup bool) bool {
			return r.lives() && slices.ContainsFunc(w.machines, func(x *machine) bool {
				return x.etcd.hasQuorum() && w.ofProduction(x.etcd.life.beginning) && (x.g == m.g) == ownGroup && w.linked(m, x) && x.listening().lives()
			})
		}
		m.strangeSince = track(m.strangeSince, m.g.role == standby && len(m.misled) == 0 && len(w.takeovers) == 0 && !m.storeSince[w.store].IsZero() && meets(false))
		m.knowsBetter = (m.knowsBetter || lasted(m.strangeSince, 4*reactWithin+30*m.slowest[w.store])) && !meets(true)
		m.quorumSince = track(m.quorumSince, m.etcd.hasQuorum())
		m.newsSince = track(m.newsSince, r.lives() && m.etcd.runs() && m.seesItsEtcd() && slices.ContainsFunc(w.machines, func(other *machine) bool {
			return other.etcd.runs() && w.supersedes(other.etcd.life.beginning, m.etcd.life.beginning) && w.linked(m, other) && other.listening().lives()
		}))
	}
}

// seesItsEtcd is false if a volume has been mounted over the data that etcd runs on.
func (m *machine) seesItsEtcd() bool {
	return m.etcd == nil || strings.HasPrefix(m.etcd.dir, m.mounted+"/")
}

func (w *world) supersedes(later, earlier *beginning) bool {
	return w.ofProduction(later) && w.ofProduction(earlier) && !later.inFormerStore && later.compare(earlier) > 0
}

// overtakerOf returns the takeover that has moved the cluster to the other store without knowing
// of this epoch, or nil.
func (w *world) overtakerOf(b *beginning) *takeover {
	for i, t := range w.takeovers {
		undone := slices.ContainsFunc(w.takeovers[i:], func(later takeover) bool { return later.to == b.stores[0] && later.At.Before(b.at) })
		if t.to != b.stores[0] && t.Epoch < b.Epoch && !undone {
			return &w.takeovers[i]
		}
	}
	return nil
}

// lasted reports that a path has been open for longer than d.
func lasted(since time.Time, d time.Duration) bool { return !since.IsZero() && time.Since(since) > d }
