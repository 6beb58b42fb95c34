package agents

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// reports are the losses that production's status has shown.
type reports struct {
	losses                   []cluster.Loss
	overtaken                map[*life]bool         // a member has told the operator to save its data
	harmedAt, acknowledgedAt time.Time              // when a store last lost objects, and an operator last acknowledged losses
	partial                  map[cluster.Epoch]bool // the restore that began the epoch has lost writes
}

// readStatus takes note of what each of production's agents says.
func (w *world) readStatus() {
	for _, m := range w.all() {
		if s, answers := m.status(); answers && m.g.role <= standby {
			w.with(func() { w.noteStatus(m, s) })
		}
	}
}

func (w *world) noteStatus(m *machine, s control.Status) {
	if slices.ContainsFunc(s.Nodes, func(n control.Node) bool { return n.Name == m.name && n.Code == "epoch_overtaken" }) {
		w.overtaken[m.lastLife] = true
	}
	for _, l := range s.Losses {
		if !slices.Contains(w.losses, l) {
			w.losses = append(w.losses, l)
			w.note(nil, "status: %s", strings.ReplaceAll(l.String(), w.root, ""))
		}
	}
	w.partial[s.Epoch] = w.partial[s.Epoch] || s.Loss != ""
}

// reported says that the status has named the write's revision, or told the operator to save its data.
func (w *world) reported(x write) bool {
	return w.overtaken[x.life] || slices.ContainsFunc(w.losses, func(l cluster.Loss) bool {
		// Quarantined data also holds the earlier epochs that it was restored from.
		inRange := l.FirstRevision > 0 && l.FirstRevision <= x.revision && (x.revision <= l.LastRevision || l.LastRevision == 0)
		return l.Epoch >= x.life.Epoch && inRange && !l.Uncertain
	})
}

// hintedAt says that the status has shown a loss in the write's epoch, without its exact revisions.
func (w *world) hintedAt(x write) bool {
	return w.partial[x.life.Epoch+1] || slices.ContainsFunc(w.losses, func(l cluster.Loss) bool { return l.Epoch >= x.life.Epoch && l.Uncertain })
}

// undone returns the limit under which an operator has given the write up, or nil.
func (w *world) undone(x write) *limit {
	if slices.ContainsFunc(w.orders, func(o order) bool { return o.continues && o.epoch == x.life.Epoch && x.acked.Before(o.given) }) {
		return discarded
	}
	for _, b := range w.beginnings {
		switch {
		case !w.supersedes(b, x.life.beginning):
		case b.Seed.Rewinds() && x.revision > b.Seed.Rewind.Revision:
			return rewound
		case slices.ContainsFunc(w.ordersFor(b), func(o order) bool { return o.discards }):
			return discarded
		}
	}
	return nil
}

// missing is an acknowledged write that the cluster lacks, and that nobody was told of.
type missing struct {
	write
	excuse *limit
	heldBy string // empty: no disk, and nothing that a recovery restores
}

// unserved returns the acknowledged writes that a member lacks, and is not about to apply.
func (w *world) unserved(final *server) (all []write) {
	served := map[string]bool{}
	for _, kv := range final.db.puts {
		served[string(kv.Key)] = true
	}
	for _, x := range w.writes {
		if coming := x.life == final.life && x.revision > final.db.revision && !x.acked.Before(final.started); !served[x.key] && !coming {
			all = append(all, x)
		}
	}
	return all
}

// missingWrites is rule 2, for the member that serves in the end.
func (w *world) missingWrites(final *server) (all []missing) {
	holders, stored := sync.OnceValue(w.holders), sync.OnceValue(w.storedKeys)
	for _, x := range w.unserved(final) {
		lost := missing{write: x, heldBy: holders()[x.key]}
		switch {
		case lost.heldBy == "" && !w.destroyed[x.key] && !stored()[x.key]: // an agent has deleted it, which nothing excuses
		case w.reported(x):
			continue
		default:
			lost.excuse = cmp.Or(w.undone(x), w.whyUnreported(lost))
		}
		all = append(all, lost)
	}
	return all
}

// whyUnreported returns the limit under which the status need not name the write, or nil.
func (w *world) whyUnreported(x missing) *limit {
	switch {
	case x.heldBy == "" && w.destroyed[x.key]:
		return lostWithDisks
	case w.hintedAt(x.write):
		return vagueLoss
	case x.heldBy == underAVolume:
		return mountedOver
	case strings.HasPrefix(x.heldBy, onADisk) && slices.ContainsFunc(w.machines, func(m *machine) bool { return m.blindAfter.After(x.acked) }):
		return blindRevert
	case strings.HasPrefix(x.heldBy, onADisk) && w.production.store == nil && x.isOfRepeatedTerm():
		return repeatedTerm
	}
	return nil
}

// election is one that a member has won.
type election struct {
	term uint64
	at   time.Time
}

// isOfRepeatedTerm reports whether the write's leader won a Raft term that had been won before.
func (x write) isOfRepeatedTerm() (repeated bool) {
	won := map[uint64]bool{}
	for _, e := range x.life.elections {
		if !e.at.After(x.acked) {
			repeated, won[e.term] = won[e.term], true
		}
	}
	return repeated
}

// loseData is change for a fault that takes data from disks or stores. It records the keys that
// lose their last copy. So a fault on one disk does not excuse an agent that deletes another copy later.
func (w *world) loseData(what string, f func()) {
	w.change(what, func() {
		for key := range w.holders() {
			w.destroyed[key] = true
		}
		f()
		for key := range w.holders() {
			delete(w.destroyed, key)
		}
	})
}

// storedKeys returns those in any snapshot or segment, also in one that no recovery restores.
func (w *world) storedKeys() map[string]bool {
	found := map[string]bool{}
	for _, b := range w.production.stores() {
		for _, o := range b.objects {
			for _, key := range o.keys() {
				found[key] = true
			}
		}
	}
	return found
}

const underAVolume, onADisk = "a directory that a volume was mounted over", "the disk of "

// noteBlindStart records that a machine starts etcd soon after a revert, while it is cut off from a
// member and no store answers it in time.
func (w *world) noteBlindStart(m *machine) {
	answers := func(b *bucket) bool { return !m.storeSince[b].IsZero() && m.reactionTime(b, 4) < 2*reactWithin }
	cutOff := func(x *machine) bool { return x.g == m.g && !w.linked(m, x) }
	if time.Since(m.revertedAt) < time.Minute && !slices.ContainsFunc(m.stores(), answers) && slices.ContainsFunc(w.machines, cutOff) {
		m.blindAfter = m.revertedAt
	}
}

// holders names, for each key, a disk or a store that has it.
func (w *world) holders() map[string]string {
	found := map[string]string{}
	for _, m := range w.machines {
		for _, dir := range append(slices.Clone(m.covered), m.typo, m.volume) {
			for _, key := range keysOnDisk(dir) {
				if dir == m.volume || dir == m.typo {
					found[key] = onADisk + m.label
				} else if found[key] == "" {
					found[key] = underAVolume
				}
			}
		}
	}
	for _, b := range w.production.stores() {
		for key := range b.restorable() {
			found[key] = b.name
		}
	}
	return found
}

// restorable yields the keys in the bucket's complete snapshots, and in the logs of their epochs.
func (b *bucket) restorable() iter.Seq[string] {
	return func(yield func(string) bool) {
		based := map[string]bool{}                       // by epoch
		for _, name := range b.keys(clusterName + "/") { // the backups come before the log
			parts := strings.Split(name, "/")
			_, complete := b.objects[strings.TrimSuffix(name, snapshotSuffix)+".json"]
			if parts[1] == "backups" && complete {
				based[parts[2]] = true
			} else if parts[1] != "log" || !based[parts[2]] {
				continue
			}
			for _, key := range b.objects[name].keys() {
				if !yield(key) {
					return
				}
			}
		}
	}
}

const snapshotSuffix = ".db.zst"

// keysIn returns the keys that a snapshot or a segment holds, or nil for another object.
func keysIn(name string, data []byte) (keys []string) {
	if strings.HasSuffix(name, snapshotSuffix) {
		snapshot := must(zstd.NewReader(nil, zstd.WithDecoderConcurrency(1)))
		defer snapshot.Close()
		return findKeys(must(snapshot.DecodeAll(data, nil)))
	}
	if chain.IsKey(strings.TrimPrefix(strings.TrimPrefix(name, clusterName+"/"), "abandoned/")) {
		segment, _, err := chain.NewCodec(nil).Decode(context.Background(), data)
		check(err)
		for _, e := range segment.Entries {
			keys = append(keys, findKeys(e.Data)...)
		}
	}
	return keys
}

func findKeys(data []byte) (keys []string) {
	for _, key := range keyPattern.FindAll(data, -1) {
		keys = append(keys, string(key))
	}
	return keys
}
