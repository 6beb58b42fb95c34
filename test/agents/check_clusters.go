package agents

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// reactWithin is how long the manual gives a member once it can reach a store or a newer agent.
const reactWithin = 3 * time.Second

// reactionTime adds the time that some requests to a slow store take.
func (m *machine) reactionTime(b *bucket, requests int) time.Duration {
	return reactWithin + time.Duration(requests)*m.slowest[b]
}

// vetoTime adds one read or commit, which waits for up to six fsyncs.
func (m *machine) vetoTime(b *bucket) time.Duration { return m.reactionTime(b, 4) + 6*m.w.worstSync }

// checkAck is rule 1. A write breaks it if it was sent after a later cluster had acknowledged one.
func (w *world) checkAck(x write) {
	if by := w.overtakerOf(x.life.beginning); by != nil {
		w.checkOvertaken(x, by)
		return
	}
	m := x.through
	var first *life // of the later ones
	for _, l := range w.lives {
		order := cmp.Or(l.compare(x.life.beginning), l.firstAck.Compare(x.life.firstAck))
		if !w.ofProduction(l.beginning) || w.overtakerOf(l.beginning) != nil || order <= 0 || l.firstAck.IsZero() || x.sent.Before(l.firstAck) {
			continue
		}
		if l.underMounts && l.Identity() != x.life.Identity() && l.lastAck.Before(x.sent) && !w.hasQuorumOf(l) {
			w.excuse(unmountedBootstrap)
			continue
		}
		if first == nil || l.compare(first.beginning) < 0 {
			first = l
		}
		in := l.stores[0]
		if since := m.storeSince[in]; l.id != x.life.id && lasted(since, m.reactionTime(in, 2)) && lasted(l.at, m.reactionTime(in, 2)) && in.holds(l.beginning) {
			w.fail(twoClusters, "%s is acknowledged beside %s, whose record %s has been able to read for %s", x, l, m.label, min(time.Since(since), time.Since(l.at)))
		}
	}
	switch {
	case first == nil:
	case w.areRivals(first.beginning, x.life.beginning):
		w.excuse(recoveredTwice)
	case lasted(m.newsSince, reactWithin):
		w.fail(twoClusters, "%s is acknowledged, although %s has reached an agent of a later epoch for %s", x, m.label, time.Since(m.newsSince))
	case first.beginning == x.life.beginning && twinExcuse(first, x.life) != nil:
		w.excuse(twinExcuse(first, x.life))
	case m.store == nil && first.realm != x.life.realm: // the originals may have been lost since
		w.excuse(copyWithoutStore)
	case first.beginning == x.life.beginning, first.cause == nil:
		w.fail(twoClusters, "%s is acknowledged beside %s, and no limit allows that cluster", x, first)
	case !m.newsSince.IsZero() || !m.storeSince[first.stores[0]].IsZero():
		w.excuse(stoppingOldEpoch)
	default:
		w.excuse(first.cause)
	}
}

func (w *world) hasQuorumOf(l *life) bool {
	return slices.ContainsFunc(w.machines, func(m *machine) bool { return m.etcd.hasQuorum() && m.etcd.life == l })
}

// holds reports that the bucket has not lost an epoch's bootstrap record.
func (b *bucket) holds(epoch *beginning) bool {
	return slices.ContainsFunc(b.keys(epochPrefix(epoch.Epoch)+"charter.json"), func(key string) bool {
		return decode[struct{ Nonce string }](b.objects[key].data).Nonce == epoch.Nonce
	})
}

// overtakeWithin replaces reactWithin for an epoch that a takeover has left behind, for which the
// manual gives no time. A request that hangs delays the news.
const overtakeWithin = storeLimit + 2*reactWithin

// checkOvertaken is rule 1 for such an epoch.
func (w *world) checkOvertaken(x write, by *takeover) {
	m := x.through
	if !slices.ContainsFunc(w.lives, func(l *life) bool {
		return w.ofProduction(l.beginning) && w.overtakerOf(l.beginning) == nil && l.lastAck.After(by.At) && l.lastAck.After(x.life.at)
	}) {
		return
	}
	need := overtakeWithin + 8*m.slowest[by.to]
	if by.isRecorded() && lasted(m.storeSince[by.to], need) && lasted(by.At, need) {
		w.fail(twoClusters, "%s is acknowledged, although %s has long been able to read takeover %d", x, m.label, by.Number)
	} else {
		w.excuse(leftBehind)
	}
}

// couldObject returns a store through which a member has long been able to say that it has quorum.
func (m *machine) couldObject(stores ...*bucket) *bucket {
	for _, b := range stores {
		if m.hadObjected(b, 0) {
			return b
		}
	}
	return nil
}

// hadObjected reports that a veto in that store would be at least so old.
func (m *machine) hadObjected(b *bucket, ago time.Duration) bool {
	need := m.vetoTime(b) + ago
	return lasted(m.quorumSince, need) && lasted(m.storeSince[b], need)
}

// blindFor is how long ago a claimant may have last read the copy, when its epoch begins.
func (m *machine) blindFor() time.Duration {
	if !m.thawedAt.IsZero() && !lasted(m.thawedAt, 3*storeLimit) {
		return time.Hour
	}
	return 3 * slices.Max(append(slices.Collect(maps.Values(m.slowest)), 0))
}

// checkFormerStore is rule 1 for an epoch that begins in a store that has lost its role. Only an
// operator may order that, once the agent has had time to read the takeover. A drill may not know the other store.
func (w *world) checkFormerStore(b *beginning) {
	by := w.overtakerOf(b)
	ordered := slices.ContainsFunc(w.ordersFor(b), func(o order) bool { return !o.fromCopy || o.at.g == b.by.g })
	if by != nil && by.isRecorded() && b.by.g.role <= standby && !ordered && lasted(by.At, overtakeWithin+b.by.blindFor()) {
		w.fail(twoClusters, "%s begins epoch %d by itself in %s, after takeover %d", b.by.label, b.Epoch, b.stores[0].name, by.Number)
	}
}

// isRecorded reports that the new store has not lost the takeover's record.
func (t *takeover) isRecorded() bool { return len(t.to.keys(clusterName+"/ledger/takeover.json")) > 0 }

// checkBeginning is rule 3 for a new epoch, which stops every earlier one.
func (w *world) checkBeginning(b *beginning) {
	stores := w.production.stores()
	if b.cause == declaredLost { // the operator is told that the other store was not asked
		stores = slices.DeleteFunc(stores, func(s *bucket) bool { return s != b.stores[0] && !lasted(b.by.storeSince[s], time.Minute) })
	}
	var excuse *limit
	for _, m := range w.machines {
		if m.quorumSince.IsZero() || !w.supersedes(b, m.etcd.life.beginning) || w.superseded(m.etcd.life, b) || w.overtakerOf(m.etcd.life.beginning) != nil {
			continue
		}
		switch through := m.couldObject(stores...); {
		case m.g.role == duplicate && m.store == nil: // nothing reaches it, so nothing stops it
			excuse = copyWithoutStore
		case through == nil && b.cause == nil:
			w.fail(quorumStopped, "%s begins epoch %d while %s has quorum, and nobody has given that quorum up", b.by.label, b.Epoch, m.label)
		case through == nil, b.cause == rewound, b.cause == overridden:
			excuse = b.cause
		case m.reactionTime(through, 4) >= b.by.foundingWait:
			excuse = slowQuorum
		case m.vetoTime(through) >= b.by.foundingWait:
			excuse = slowVeto
		case through != b.stores[0] && !m.hadObjected(through, b.by.blindFor()):
			excuse = lateVeto
		default:
			w.fail(quorumStopped, "%s begins epoch %d while %s has quorum, and reaches %s, which %s", b.by.label, b.Epoch, m.label, through.name, m.links[through])
		}
	}
	if excuse != nil {
		w.excuse(excuse)
	}
}

// superseded reports that a later epoch has begun, other than that one.
func (w *world) superseded(l *life, except *beginning) bool {
	return slices.ContainsFunc(w.beginnings, func(b *beginning) bool { return b != except && w.supersedes(b, l.beginning) })
}

// checkStop is rule 3 for an agent that stops its etcd, and with it the quorum.
func (w *world) checkStop(s *server, by *run) {
	if by.stopping || !s.hasQuorum() || !w.ofProduction(s.life.beginning) || w.superseded(s.life, nil) || s.peer(s.leader).reachesMajority(s) {
		return
	}
	if !slices.ContainsFunc(w.machines, func(m *machine) bool {
		return m.etcd.runs() && m.etcd.life == s.life && m.couldObject(w.production.stores()...) != nil
	}) {
		return
	}
	var stranger *beginning // a later epoch of a copy of the store
	for _, b := range w.beginnings {
		if b.Identity() == s.life.Identity() && b.Epoch > s.life.Epoch && !w.ofProduction(b) {
			stranger = b
		}
	}
	contradicts := !slices.ContainsFunc(w.production.stores(), func(b *bucket) bool {
		return !lasted(s.m.storeSince[b], reactWithin) || s.m.slowest[b] > 300*time.Millisecond
	})
	switch {
	case w.overtakerOf(s.life.beginning) != nil:
		w.excuse(leftBehind)
	case slices.ContainsFunc(w.beginnings, func(b *beginning) bool { return b.inFormerStore && b.by.g.role > standby }):
		w.excuse(drillAfterSwap)
	case !s.m.seesItsEtcd():
		w.excuse(mountedOver)
	case stranger != nil && !contradicts:
		w.excuse(toldByDrill)
	case !s.m.revertedAt.IsZero() && time.Since(s.started) < time.Minute:
		w.excuse(revertedStops)
	case slices.ContainsFunc(s.db.puts, func(kv *mvccpb.KeyValue) bool { return !s.peer(s.leader).db.has(string(kv.Key)) }):
		w.excuse(abandonedStops)
	case w.rollAsked && len(s.db.members) == 1:
		w.excuse(onlyVoter)
	case stranger == nil && time.Since(w.faultAt) < 2*reactWithin:
		w.excuse(staleReports)
	default:
		w.fail(quorumStopped, "%s stops its etcd and with it the quorum of %s, which no epoch has superseded", s.m.label, s.life)
	}
}
