package ledger

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/cluster"
)

// A takeover is recorded in both stores, so that either tells which has the role. The keys differ,
// because 0.1.0 takes any record under the first for a grant. Each is overwritten.
const (
	takeoverKey = "ledger/takeover.json"
	yieldedKey  = "ledger/yielded.json"
)

// Takeover returns the record of the last takeover that made this the cluster's store, or ErrNone.
func (l *Ledger) Takeover(ctx context.Context) (cluster.Takeover, error) {
	return l.readTakeover(ctx, takeoverKey)
}

// Yielded returns the record of the last takeover that made this the copy, or ErrNone.
func (l *Ledger) Yielded(ctx context.Context) (cluster.Takeover, error) {
	return l.readTakeover(ctx, yieldedKey)
}

// WriteTakeover makes this the cluster's store, for every agent that reads it and knows no higher
// number. It is safe to repeat.
func (l *Ledger) WriteTakeover(ctx context.Context, t cluster.Takeover) error {
	return l.writeTakeover(ctx, takeoverKey, t)
}

// WriteYielded records a takeover that the other store already holds. It is safe to repeat.
func (l *Ledger) WriteYielded(ctx context.Context, t cluster.Takeover) error {
	return l.writeTakeover(ctx, yieldedKey, t)
}

func (l *Ledger) readTakeover(ctx context.Context, key string) (cluster.Takeover, error) {
	t, err := read[cluster.Takeover](ctx, l, key)
	if err != nil {
		return cluster.Takeover{}, fmt.Errorf("reading the takeover record: %w", err)
	}
	return t, nil
}

func (l *Ledger) writeTakeover(ctx context.Context, key string, t cluster.Takeover) error {
	there, err := l.readTakeover(ctx, key)
	if err == nil && there.Number >= t.Number || err != nil && !errors.Is(err, ErrNone) {
		return err
	}
	t.At = stamp(t.At)
	data, err := encode(t)
	if err == nil {
		err = l.store.Put(ctx, key, data)
	}
	if err != nil {
		return fmt.Errorf("writing the takeover record: %w", err)
	}
	return nil
}

// Mirror writes into a second store's ledger what a takeover needs: the bootstrap records up to c,
// and c's member list. earlier finds an older record; a stub replaces one that it does not return.
//
// The ledger is safe to use after every write. Each record follows marks that say that its initial
// members have started, so no empty disk starts as one of them, and a member list that is marked as
// copied, so no recovery is automatic.
func (l *Ledger) Mirror(ctx context.Context, c cluster.Charter, members cluster.Checkpoint, earlier func(cluster.Epoch) (cluster.Charter, error)) error {
	newest, err := l.Charter(ctx, 1)
	if err != nil && !errors.Is(err, ErrNone) {
		return err
	}
	if newest.Epoch > c.Epoch || newest.Epoch == c.Epoch && newest.Nonce != c.Nonce {
		return fmt.Errorf("store %s has another bootstrap record, for epoch %d by %s", l.store, newest.Epoch, newest.By)
	}
	for epoch := newest.Epoch + 1; epoch < c.Epoch; epoch++ {
		old, err := earlier(epoch)
		if err != nil {
			old = lost(c, epoch)
		}
		if err := l.mirrorEpoch(ctx, old, cluster.Checkpoint{}, true); err != nil {
			return err
		}
	}
	return l.mirrorEpoch(ctx, c, members, newest.Epoch < c.Epoch)
}

func (l *Ledger) mirrorEpoch(ctx context.Context, c cluster.Charter, members cluster.Checkpoint, isNew bool) error {
	members.Epoch, members.Copied = c.Epoch, true
	if err := l.WriteCheckpoint(ctx, members); err != nil && !errors.Is(err, ErrFenced) {
		return err
	}
	if !isNew {
		return nil
	}
	if err := l.markLived(ctx, c); err != nil {
		return err
	}
	winner, err := l.WriteCharter(ctx, c)
	if err == nil && winner.Nonce != c.Nonce {
		err = fmt.Errorf("store %s has another bootstrap record, for epoch %d by %s", l.store, winner.Epoch, winner.By)
	}
	return err
}
