// Package mirror keeps the shipped Raft log in two stores, byte for byte.
//
// The shipper creates each segment in one store, which decides what that segment is. That is the
// cluster's store unless it fails or lags. A feeder then writes it to the other, by segment number.
// A segment is only ever written after the one whose hash it records, so each
// store's chain is valid by itself, even if the two differ.
package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Store is what a Pair needs of each store; see store.Store for the contract.
type Store interface {
	chain.Objects
	chain.Writable
	Size(ctx context.Context, key string) (int64, error)
}

// Side is one of the two stores. Its functions return at once.
type Side struct {
	Store Store
	// Down returns why the store must not be used now, or nil.
	Down func() error
	// Reported is the store's lag according to other nodes that ship.
	Reported func() cluster.Lag
}

// Pair is the shipper's view of both stores. It is safe for concurrent use.
type Pair struct {
	sides   [2]*side // the store, then the copy
	restart func(why string)

	mu        sync.Mutex // guards what follows, and each side's progress
	end       cluster.LogEnd
	recent    recent
	stuck     time.Time      // since when no store that answers can take the next segment
	restarted cluster.LogEnd // in the last chain that was given up
}

// New returns a Pair. restart asks the shipper for a new chain; it must not block.
func New(first, second Side, restart func(why string)) *Pair {
	p := &Pair{restart: restart}
	for i, s := range []Side{first, second} {
		p.sides[i] = &side{Side: s, kick: make(chan struct{}, 1)}
	}
	return p
}

// UsesCopy reports that the copy is the better store now, because the first fails or lags.
func (p *Pair) UsesCopy() bool { return p.order()[0] == p.sides[1] }

// order returns the sides, the better one first.
func (p *Pair) order() [2]*side {
	rank := func(s *side) int {
		own, reported := p.lagOf(s), s.Reported()
		switch {
		case s.Down() != nil:
			return 3
		case own.Failing != "" || reported.Failing != "":
			return 2
		case own.Behind > 0 || reported.Behind > 0:
			return 1
		}
		return 0
	}
	if rank(p.sides[1]) < rank(p.sides[0]) {
		return [2]*side{p.sides[1], p.sides[0]}
	}
	return p.sides
}

func (p *Pair) other(s *side) *side {
	if s == p.sides[0] {
		return p.sides[1]
	}
	return p.sides[0]
}

// Use returns the context for a request to the better store, and whether that is the copy.
// The context ends if that store goes down while the other is up.
func (p *Pair) Use(ctx context.Context) (_ context.Context, done context.CancelFunc, isCopy bool) {
	s := p.order()[0]
	ctx, done = p.limit(ctx, s)
	return ctx, done, s == p.sides[1]
}

func (p *Pair) limit(ctx context.Context, s *side) (context.Context, context.CancelFunc) {
	return store.UntilDown(ctx, func() bool { return s.Down() != nil && p.other(s).Down() == nil })
}

// Source is the store that reads go to now.
func (p *Pair) Source() chain.Objects { return p.order()[0].Store }

// Read reads from the better store.
func (p *Pair) Read(ctx context.Context, key string) ([]byte, error) {
	s := p.order()[0]
	ctx, done := p.limit(ctx, s)
	defer done()
	return s.Store.Read(ctx, key)
}

// List lists the better store.
func (p *Pair) List(ctx context.Context, prefix string) ([]store.Object, error) {
	s := p.order()[0]
	ctx, done := p.limit(ctx, s)
	defer done()
	return s.Store.List(ctx, prefix)
}

// ListFrom lists a part of the better store.
func (p *Pair) ListFrom(ctx context.Context, prefix, after string, limit int) ([]store.Object, error) {
	s := p.order()[0]
	ctx, done := p.limit(ctx, s)
	defer done()
	return chain.ListFrom(ctx, s.Store, prefix, after, limit)
}

// errLacksPrevious means that a store answers, but cannot take a segment yet.
var errLacksPrevious = errors.New("the previous segment is missing or differs")

// stuckFor is how long the shipper waits for a store to catch up before it starts a new chain.
const stuckFor = 10 * time.Second

// Create writes a segment to the better store, or else to the other. It does not wait for the feeder.
func (p *Pair) Create(ctx context.Context, key string, data []byte) error {
	seg, err := parse(key, data)
	if err != nil {
		return err
	}
	var failure, lacking error
	for i, s := range p.order() {
		if i > 0 && s.Down() != nil {
			break
		}
		switch err := p.createIn(ctx, s, seg); {
		case err == nil:
			p.created(s, seg)
			return nil
		case errors.Is(err, store.ErrExists):
			return err
		case errors.Is(err, errLacksPrevious):
			lacking = err
		default:
			failure = cmp.Or(failure, err)
			p.noteResult(s, err)
		}
	}
	if lacking != nil { // the previous segment may be packed, and then this one exists too
		switch exists, err := chain.Holds(ctx, p, key); {
		case exists:
			return fmt.Errorf("writing %s: %w", key, store.ErrExists)
		case err != nil:
			failure = cmp.Or(failure, err)
		}
	}
	if p.isStuck(lacking != nil) {
		p.giveUp(seg.end, "no store that answers holds the end of the log")
	}
	return cmp.Or(failure, lacking)
}

func (p *Pair) createIn(ctx context.Context, s *side, seg segment) error {
	ctx, done := p.limit(ctx, s)
	defer done()
	if seg.end.Number > 1 && p.heldBy(s).SHA256 != seg.previous {
		before, err := read(ctx, s.Store, seg.end, seg.end.Number-1)
		if isUnusable(err) || err == nil && before.end.SHA256 != seg.previous {
			return fmt.Errorf("writing %s: %w", seg.key, errLacksPrevious)
		}
		if err != nil {
			return err
		}
	}
	return s.Store.Create(ctx, seg.key, seg.data)
}

func (p *Pair) created(s *side, seg segment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.recent.add(seg)
	s.held, s.failure, p.stuck = seg.end, nil, time.Time{}
	p.extend(seg.end)
}

// isStuck notes whether a store lacked the previous segment, and reports that this has lasted.
func (p *Pair) isStuck(lacking bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stuck = clock.Onset(p.stuck, lacking, time.Now())
	return lacking && time.Since(p.stuck) >= stuckFor
}

// giveUp asks for a new chain, once for each.
func (p *Pair) giveUp(at cluster.LogEnd, why string) {
	p.mu.Lock()
	again := sameChain(p.restarted, at)
	p.restarted = at
	p.mu.Unlock()
	if !again {
		p.restart(why)
	}
}

func sameChain(a, b cluster.LogEnd) bool { return a.Epoch == b.Epoch && a.Chain == b.Chain }
