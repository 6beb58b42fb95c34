package agents

import (
	"slices"
	"time"
)

// This file is rule 1 for copies of the disks that continue the same epoch in another network.

// copyOrigin is what a machine's agent can find out about a copied disk.
type copyOrigin struct {
	takenAt, bootedAt time.Time
	behind            bool // a store then held a write that came after the image
}

// noteCopies is called before machines boot from those images.
func (w *world) noteCopies(from images, ms []*machine) {
	for _, m := range ms {
		taken := w.imageTimes[from[m.name]]
		i := slices.IndexFunc(w.writes, func(x write) bool { return x.sent.After(taken) })
		m.copyOrigin = copyOrigin{taken, time.Now(), i >= 0 && slices.ContainsFunc(w.production.stores(), func(b *bucket) bool { return b.has(w.writes[i].key) })}
	}
}

// twinCause returns the limit under which a cluster may begin to serve beside another of the same
// epoch, or nil. m is the member that acknowledges its first write.
func (w *world) twinCause(l *life, m *machine) *limit {
	storeFailed := slices.ContainsFunc(w.production.stores(), func(b *bucket) bool { return b.down || b.upAt.After(m.bootedAt) })
	switch {
	case m.store == nil:
		return copyWithoutStore
	case w.copiedBefore(l.beginning): // a start record admits only one disk
		return nil
	case l.realm == 0: // the original had not served yet
		return unheardOriginal
	case m.fileID == "" && storeFailed:
		return uncheckedStart
	case m.fileID == "" && !m.behind:
		return exactCopy
	case slices.ContainsFunc(w.machines, func(x *machine) bool {
		return x.etcd.runs() && x.etcd.life != l && x.etcd.life.beginning == l.beginning && x.objectsWithin(w.production.foundingWait, w.production.foundingWait+storeLimit)
	}):
		return nil
	}
	return unheardOriginal
}

// copiedBefore reports that members of this epoch run on copies, and that all of those were taken before it began.
func (w *world) copiedBefore(b *beginning) bool {
	copies := slices.DeleteFunc(slices.Clone(w.machines), func(x *machine) bool {
		return x.takenAt.IsZero() || !x.etcd.runs() || x.etcd.life.beginning != b
	})
	return len(copies) > 0 && !slices.ContainsFunc(copies, func(x *machine) bool { return !x.takenAt.Before(b.At) })
}

// objectsWithin reports that a member answers a claim within that time, and has been able to for so long.
func (m *machine) objectsWithin(window, since time.Duration) bool {
	return slices.ContainsFunc(m.stores(), func(b *bucket) bool {
		return m.vetoTime(b) < window && lasted(m.quorumSince, since) && lasted(m.storeSince[b], since) && lasted(m.linkedAt, since)
	})
}

// twinExcuse returns the limit under which two clusters of one epoch serve, or nil.
func twinExcuse(a, b *life) *limit {
	if a.firstAck.After(b.firstAck) {
		return a.twinCause
	}
	return b.twinCause
}
