package ship

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/store"
)

// begun says that there is something for the next segment to continue.
func (p position) begun() bool { return p.end.Number > 0 || p.end.SHA256 != "" && p.base != "" }

// enter begins anew when the data is of another epoch: it has another history. What
// was seen while the epoch was not known is of the one that is known then.
func (s *Shipper) enter(epoch cluster.Epoch) {
	if epoch == s.epoch || s.busy { // what is under way is of the epoch before
		return
	}
	s.drop()
	if epoch > 0 && s.epoch > 0 {
		s.marks.forget()
		s.times = times{}
	}
	s.duty, s.entered = false, s.at
	s.position = position{epoch: epoch, end: cluster.LogEnd{Epoch: epoch}}
	s.trouble, s.growth, s.pending, s.of = trouble{}, growth{}, nil, 0
}

// hear takes over from the others' reports how far the log is stored. Before
// anything is built on that, the store is asked.
func (s *Shipper) hear() {
	if b := s.scene.Backup; b != nil && b.Epoch == s.epoch {
		s.enterHistory(b.History)
		s.growth.full(b.Key, s.end)
	}
	for _, r := range s.scene.Reports {
		if r.Log != nil && r.Log.End.Epoch == s.epoch && s.end.Before(r.Log.End) {
			s.enterHistory(r.Log.End.History())
			s.take(r.Log.End)
			s.known, s.base = false, ""
			if s.end.Number == 0 {
				s.fresh = max(s.fresh, s.end.Index)
			}
		}
	}
}

// heed begins a new chain because somebody has said so.
func (s *Shipper) heed() {
	if r := s.again.Swap(nil); r != nil && s.end.Chain > 0 {
		s.breakOff(r.why, cmp.Or(r.from, s.etcd.Applied))
	}
}

// take moves the end on. What was read goes on behind it, if it reaches so far.
func (s *Shipper) take(end cluster.LogEnd) {
	if own := s.sent != nil && end.Same(s.sent.end); !own && end.Number > 0 && !end.Same(s.end) {
		s.verified = false // its writer may be a copy of the cluster, with other entries
	}
	s.end, s.sent, s.gaps, s.damages, s.wantsFull = end, nil, 0, 0, false
	if s.hole { // it was before this end
		s.unable, s.hole = "", false
	}
	s.trim()
}

// trim lets go what is stored; what does not continue the end is read anew.
func (s *Shipper) trim() {
	if s.reader == nil {
		return
	}
	b := s.batch
	next := s.reader.Next()
	if next-uint64(len(b.entries)) > s.end.Index+1 || next <= s.end.Index {
		s.drop()
		return
	}
	s.batch = batch{}
	for i, e := range b.entries {
		if e.GetIndex() > s.end.Index {
			s.batch.add(b.entries[i:], s.seen)
			break
		}
	}
}

// findEnd asks the store whether the log ends where we have heard it does, or
// else where it ends.
func (s *Shipper) findEnd(ctx context.Context, heard cluster.LogEnd) func() {
	r := s.chains()
	if heard.Number > 0 {
		_, end, err := r.Header(ctx, heard.Epoch, heard.Chain, heard.Number)
		if err == nil && end.Same(heard) {
			return func() { s.found(end) }
		}
		if err != nil && !endsChain(err) && !errors.Is(err, store.ErrNotFound) {
			return func() { s.fail("finding the end of the stored log", err) }
		}
	}
	end, err := r.End(ctx, heard.Epoch)
	switch {
	case endsChain(err) && end.Chain >= heard.Chain: // a chain before is given up already
		return func() { s.breakOffAt(end, err.Error(), 0) }
	case err != nil && !endsChain(err):
		return func() { s.fail("finding the end of the stored log", err) }
	case end.Before(heard) && heard.Number > 0:
		return func() { s.breakOffAt(heard, "stored segments are missing", 0) }
	case end.Before(heard) || end.Chain == 0:
		end = cluster.LogEnd{Epoch: heard.Epoch, Chain: max(heard.Chain, 1), Index: heard.Index} // its base is chosen anew
	}
	return func() { s.found(end) }
}

// endsChain reports that no segment can follow the one whose read has failed.
func endsChain(err error) bool { return chain.IsBad(err) || errors.Is(err, store.ErrUnreadable) }

// found takes the store's word, unless we have heard of more meanwhile.
func (s *Shipper) found(end cluster.LogEnd) {
	s.well()
	s.answered = time.Now()
	if end.Before(s.end) {
		return
	}
	s.enterHistory(end.History())
	s.take(end)
	s.known, s.base = true, ""
	s.growth.number = max(s.growth.number, end.Number) // we have not seen it grow
}

// needsChain reports that there is an entry after the stored log, and a quorum to take a snapshot
// of it. Until then a new chain could not begin, and another member may still continue the old one.
func (s *Shipper) needsChain() bool { return s.etcd.Applied > s.end.Index && s.etcd.Leader != 0 }

// breakOff ends the chain: the next one begins on a full snapshot that holds at
// least the index fresh.
func (s *Shipper) breakOff(why string, fresh uint64) { s.breakOffAt(s.end, why, fresh) }

func (s *Shipper) breakOffAt(at cluster.LogEnd, why string, fresh uint64) {
	if at.History() < s.end.History() {
		return
	}
	s.enterHistory(at.History())
	s.fresh = max(s.fresh, fresh)
	next := cluster.LogEnd{Epoch: s.epoch, Chain: max(at.Chain, s.end.Chain) + 1, Index: s.fresh}
	s.log.Warn("the stored Raft log cannot be continued; log shipping starts a new chain from a full snapshot", "reason", why, "chain", next.Chain)
	s.drop()
	s.take(next)
	s.known, s.base, s.growth.number = true, "", 0
}

// mayBase says that a chain may begin on a full snapshot.
func (p position) mayBase(b cluster.Backup) bool {
	return b.Epoch == p.epoch && b.History == p.end.History() && b.Index >= p.fresh && b.Key != p.gone
}

// chooseBase begins the chain on the newest full snapshot, if our log still has
// what comes behind it. Else there has to be a newer one.
func (s *Shipper) chooseBase(ctx context.Context) {
	b := s.scene.Backup
	if b == nil || !s.mayBase(*b) {
		s.wantFull()
		return
	}
	if err := s.hold(b.Index + 1); err != nil {
		if errors.Is(err, raftlog.ErrGap) {
			s.wantFull()
		}
		s.pauseAfter("reading the log", err)
		return
	}
	base, number := *b, s.end.Chain
	s.task(ctx, func(ctx context.Context) func() {
		manifest, err := s.parts.Store.Read(ctx, base.Key)
		switch {
		case errors.Is(err, store.ErrNotFound): // pruned
			return func() { s.wantsFull = true }
		case err != nil:
			return func() { s.fail("reading the snapshot's manifest", err) }
		}
		sum := sha256.Sum256(manifest)
		return func() { s.begin(base, number, hex.EncodeToString(sum[:])) }
	})
}

// wantFull asks for a new snapshot, and keeps what comes behind it.
func (s *Shipper) wantFull() {
	s.wantsFull = true
	if err := s.hold(s.etcd.Applied + 1); err != nil {
		s.log.Debug("could not keep the WAL open for log shipping", "error", err)
	}
}

func (s *Shipper) begin(b cluster.Backup, number int, manifest string) {
	if s.begun() || s.end.Chain != number {
		return
	}
	s.well()
	s.take(chain.Base(b, number, manifest))
	s.base = b.Key
}

// chains reads no packs, so findEnd does not take a packed segment for the end of the log.
func (s *Shipper) chains() chain.Reader {
	return chain.Reader{Objects: s.parts.Store, Codec: s.parts.Codec, Cluster: s.parts.Cluster}
}
