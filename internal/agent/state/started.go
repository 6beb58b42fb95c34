package state

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// This file lets only one disk start as each initial member of an epoch. A copy of a disk has the
// same disk ID, so the start record also holds a nonce that is drawn just before it is written.

const attemptFile = "started.json"

// attempt is this disk's nonce for an epoch. It is saved first, so that a crash does not lose it.
type attempt struct {
	Epoch cluster.Epoch `json:"epoch"`
	Nonce string        `json:"nonce"`
}

// lastAttempt returns the zero value if the file cannot be read. No record is then this disk's.
func (b *Remote) lastAttempt() (a attempt) {
	if node.ReadJSON(b.Path(attemptFile), &a) != nil {
		return attempt{}
	}
	return a
}

// tellFromCopy gives the record another disk ID unless this very disk wrote it. Records of 0.1.0
// and earlier have no nonce.
func (b *Remote) tellFromCopy(m cluster.StartedMark) cluster.StartedMark {
	if m.Nonce != "" && m.Nonce != b.lastAttempt().Nonce {
		m.DiskID += "/" + m.Nonce
	}
	return m
}

// MarkStarted writes the mark only beside its charter: where that has been deleted, an
// older mark may have been, too, and an etcd that has voted would start anew.
func (b *Remote) MarkStarted(ctx context.Context, m cluster.StartedMark) error {
	if _, err := b.ledger.Charter(ctx, m.Epoch); err != nil {
		return err
	}
	own := b.lastAttempt()
	if own.Epoch != m.Epoch {
		own = attempt{Epoch: m.Epoch, Nonce: node.Nonce()}
		if err := node.WriteJSON(b.Path(attemptFile), own); err != nil {
			return err
		}
	}
	m.Nonce = own.Nonce
	there, err := b.ledger.MarkStarted(ctx, m)
	if err != nil {
		return err
	}
	there = b.tellFromCopy(there)
	b.updateOf(m.Epoch, func(l *plan.Ledger) { l.Mark = cluster.Known(there) })
	if there.DiskID != m.DiskID {
		return fmt.Errorf("another disk has started as %s in epoch %d", m.Name, m.Epoch)
	}
	return nil
}
