package takeover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// newestIn returns the last takeover that a store records, and whether that gave the store the role.
// Its number is 0 if there is none, or if it is another cluster's.
func (w *Watch) newestIn(ctx context.Context, l *ledger.Ledger, identity string) (t cluster.Takeover, holds bool, err error) {
	if t, err = l.Takeover(ctx); err != nil && !errors.Is(err, ledger.ErrNone) {
		return t, false, err
	}
	yielded, err := l.Yielded(ctx)
	if err != nil && !errors.Is(err, ledger.ErrNone) {
		return t, false, err
	}
	if holds = t.Number >= yielded.Number; !holds {
		t = yielded
	}
	if (cluster.Place{Identity: t.Identity}).Compare(cluster.Place{Identity: identity}) == cluster.AnotherCluster {
		return cluster.Takeover{}, true, nil
	}
	return t, holds, nil
}

func (w *Watch) identity() string { return plan.OwnCharter(w.Latest().Observation).Place().Identity }

// Reread returns the permit's Takeovers and InCopy as they are now, and has the agent follow a change.
// The planner has decided what a copy that is down means. The store then tells of a takeover.
func (w *Watch) Reread(ctx context.Context, p plan.Permit) (takeovers uint64, inCopy string, err error) {
	var t cluster.Takeover
	switch inCopy = p.InCopy; {
	case w.Copy == nil:
		return p.Takeovers, inCopy, nil
	case w.Copy.Down() != nil:
		t, _, err = w.newestIn(ctx, w.home, p.Identity)
	case w.CopyDown() == nil, w.isSwapped():
		var newest cluster.Fact[cluster.Charter]
		if t, _, err = w.newestIn(ctx, w.second, p.Identity); err == nil {
			newest, err = w.copysRecord(ctx)
		}
		inCopy = newest.Value().Nonce
	}
	if takeovers = max(t.Number, w.Takeovers()); takeovers != p.Takeovers || inCopy != p.InCopy {
		node.Signal(w.kicks[0])
		node.Signal(w.kicks[1])
	}
	return takeovers, inCopy, err
}

// followCopy follows the last takeover that the copy records.
func (w *Watch) followCopy(ctx context.Context) error {
	t, holds, err := w.newestIn(ctx, w.second, w.identity())
	switch {
	case err != nil:
		return err
	case holds:
		return w.follow(t, w.Copy)
	}
	return w.follow(t, w.Store)
}

// readStore follows the last takeover that the store records. A copy that answers speaks for
// itself, because an operator may have replaced it since. The leader's agent then records that the
// store has the role, as it does if the store has lost that record.
func (w *Watch) readStore(ctx context.Context) error {
	t, holds, err := w.newestIn(ctx, w.home, w.identity())
	s, known := w.Latest(), w.Takeovers()
	own, mayWrite := plan.OwnCharter(s.Observation), s.Report.Keeper && !w.ReadOnly && s.Observation.Ledger.Charter.Known()
	switch {
	case err != nil:
		return err
	case t.Number < known && mayWrite:
		return w.home.WriteTakeover(ctx, w.record(known, own, s.Observation.Copy.TakenAt, "the record was lost"))
	case holds:
		return w.follow(t, w.Store)
	case t.Number <= known:
		return nil
	case w.Copy.Down() != nil:
		return w.follow(t, w.Copy)
	}
	if err := w.stillCopy(ctx); err != nil || !mayWrite {
		return err
	}
	return w.home.WriteTakeover(ctx, w.record(t.Number+1, own, own.Epoch, "the second store was replaced"))
}

func (w *Watch) record(number uint64, c cluster.Charter, at cluster.Epoch, reason string) cluster.Takeover {
	return cluster.Takeover{Number: number, Identity: c.Identity(), Epoch: at, By: w.Name, Reason: reason, At: time.Now()}
}

// stillCopy fails if a takeover has made the copy the store.
func (w *Watch) stillCopy(ctx context.Context) error {
	if err := w.followCopy(ctx); err != nil || !w.isSwapped() {
		return err
	}
	return fmt.Errorf("%w: the second store has become the cluster's store", node.ErrStale)
}

// follow takes st as the cluster's store, unless a later takeover is known.
func (w *Watch) follow(t cluster.Takeover, st *store.Store) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if t.Number <= w.known || w.isSwapped() {
		return nil
	}
	if !w.ReadOnly {
		if err := node.WriteJSON(w.Path(stateFile), memory{t.Number, st.String(), t.Epoch}); err != nil {
			w.WarnOnce("could not record a takeover locally; retrying", err)
			return err
		}
	}
	if st == w.Store {
		w.known, w.takenAt = t.Number, t.Epoch
		return nil
	}
	w.Log.Warn("the second store is now the cluster's store; the agent starts again with the roles exchanged",
		"store", w.Copy.String(), "copy", w.Store.String(), "takeover", t.Number, "by", t.By, "reason", t.Reason)
	w.swap()
	return nil
}
