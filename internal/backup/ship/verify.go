package ship

import (
	"context"
	"errors"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
)

// verify compares the member's log with the store before this node appends to it. The result
// holds until another writer gets in between, the member's log goes back or the history is abandoned.
func (s *Shipper) verify(ctx context.Context, member cluster.EtcdState, end cluster.LogEnd) func() {
	r, err := s.parts.Compare(ctx, member, end)
	return func() {
		const doing = "comparing the Raft log with the store"
		switch {
		case err != nil:
			s.fail(doing, err)
		case end.History() != s.end.History(): // a new history began meanwhile
		case r.History > s.end.History():
			s.enterHistory(r.History)
		case r.History < s.end.History():
			if b := s.scene.Backup; b != nil {
				s.gone = b.Key
			}
			s.breakOff("the store has lost the current history", s.etcd.Applied)
		case r.Diverged != "":
			s.diverged = r.Diverged
			s.pauseAfter(doing, errors.New(r.Diverged))
			s.cannot(doing, errors.New(r.Diverged))
		case r.Unchecked != nil:
			s.hole = !errors.Is(r.Unchecked, raftlog.ErrShort)
			s.pauseAfter(doing, r.Unchecked)
			s.cannot(doing, r.Unchecked)
		default:
			s.verified, s.diverged = true, ""
			s.well()
		}
	}
}

// enterHistory forgets the position in an earlier history, whose indexes mean nothing in this one.
func (s *Shipper) enterHistory(h cluster.History) {
	if h <= s.end.History() {
		return
	}
	s.drop()
	s.position = position{epoch: s.epoch, end: cluster.LogEnd{Epoch: s.epoch, Chain: h.FirstChain()}}
	s.trouble, s.growth, s.pending, s.of = trouble{}, growth{}, nil, 0
}
