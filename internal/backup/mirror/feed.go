package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v7"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/kinds"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	// batch is how many segments are copied at once to a store that is far behind. The newest
	// ones go one at a time, so a store that holds the log's end has no gap.
	batch = 8
	// feedLimit is how long a batch may make no progress.
	feedLimit = 2 * time.Minute
	// The pause after a failure doubles from firstPause to lastPause.
	firstPause = 250 * time.Millisecond
	lastPause  = 4 * time.Second
)

// side is a store and its progress, which Pair.mu guards.
type side struct {
	Side
	kick chan struct{}

	held    cluster.LogEnd // the store holds the chain up to here, without a gap; zero: not known
	behind  time.Time      // of the oldest entry that it is known to lack; zero: none
	failure error
}

// Follow tells the feeders where the log ends. A node that does not ship passes the zero LogEnd.
func (p *Pair) Follow(end cluster.LogEnd) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if end.Epoch > 0 {
		p.extend(end)
		return
	}
	p.end, p.recent = end, nil
	for _, s := range p.sides {
		s.held, s.behind, s.failure = end, time.Time{}, nil
	}
}

// extend moves the end forward. The caller holds mu.
func (p *Pair) extend(end cluster.LogEnd) {
	if p.end.Before(end) {
		p.end = end
	}
	for _, s := range p.sides {
		if p.end.Number == 0 && errors.Is(s.failure, errDiffers) { // that chain has been given up
			s.failure = nil
		}
		if p.end.Number == 0 || s.held.Same(p.end) {
			s.behind = time.Time{}
			continue
		}
		s.behind = cmp.Or(s.behind, time.Now())
		select {
		case s.kick <- struct{}{}:
		default:
		}
	}
}

// Lags returns how far the store and the copy are behind what this node has shipped.
func (p *Pair) Lags() (first, second cluster.Lag) { return p.lagOf(p.sides[0]), p.lagOf(p.sides[1]) }

func (p *Pair) lagOf(s *side) (lag cluster.Lag) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !s.behind.IsZero() {
		lag.Behind = max(time.Since(s.behind), 1)
	}
	if s.failure != nil {
		lag.Failing, lag.FailingKind = s.failure.Error(), kinds.Of(s.failure)
	}
	return lag
}

func (p *Pair) heldBy(s *side) cluster.LogEnd {
	p.mu.Lock()
	defer p.mu.Unlock()
	return s.held
}

func (p *Pair) noteResult(s *side, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.failure = err
}

// Run feeds both stores until ctx ends.
func (p *Pair) Run(ctx context.Context) {
	var feeders sync.WaitGroup
	for _, s := range p.sides {
		feeders.Go(func() {
			pause := backoff.ExponentialBackOff{InitialInterval: firstPause, MaxInterval: lastPause, Multiplier: 2}
			for ctx.Err() == nil {
				if p.catchUp(ctx, s) != nil {
					clock.Sleep(ctx, pause.NextBackOff())
					continue
				}
				pause.Reset()
				select {
				case <-ctx.Done():
				case <-s.kick:
				}
			}
		})
	}
	feeders.Wait()
}

// Flush feeds both stores once, after the shipper's last segment.
func (p *Pair) Flush(ctx context.Context) {
	async.Map(p.sides[:], func(s *side) error { return p.catchUp(ctx, s) })
}

var (
	errDiffers = errors.New("the two stores hold different segments")
	// errSource marks a failure that is not the fault of the store that is being fed.
	errSource = errors.New("reading the other store")
)

// catchUp feeds one store until it holds the log's end, or fails.
func (p *Pair) catchUp(ctx context.Context, s *side) error {
	for {
		p.mu.Lock()
		held, end := s.held, p.end
		p.mu.Unlock()
		if end.Number == 0 || held.Same(end) {
			return nil
		}
		now, err := p.feed(ctx, s, held, end)
		if errors.Is(err, errDiffers) || errors.Is(err, chain.ErrDamaged) {
			p.giveUp(end, err.Error())
		}
		p.mu.Lock()
		if s.held.Same(held) && p.end.Epoch > 0 { // Create or Follow may know better by now
			if s.held, s.failure = now, err; errors.Is(err, errSource) {
				s.failure = nil
			}
			p.extend(p.end)
		}
		p.mu.Unlock()
		if err != nil {
			return err
		}
	}
}

// feed takes one step, and returns what the store holds after it. After an error that is not known.
func (p *Pair) feed(ctx context.Context, s *side, held, end cluster.LogEnd) (cluster.LogEnd, error) {
	if err := s.Down(); err != nil {
		return cluster.LogEnd{}, err
	}
	ctx, cancel := store.WhileMoving(ctx, feedLimit)
	defer cancel()
	ctx, done := store.UntilDown(ctx, func() bool { return s.Down() != nil })
	defer done()
	if !sameChain(held, end) {
		return locate(ctx, s.Store, end)
	}
	if held.Number >= end.Number {
		return cluster.LogEnd{}, fmt.Errorf("%w at %s", errDiffers, keyOf(end, end.Number))
	}
	segs := make([]segment, 1)
	if end.Number-held.Number > 2*batch {
		segs = make([]segment, batch)
	}
	if err := chain.Concurrently(len(segs), func(i int) (err error) {
		segs[i], err = p.fetch(ctx, p.other(s), end, held.Number+1+uint64(i))
		return err
	}); err != nil {
		return cluster.LogEnd{}, fmt.Errorf("%w: %w", errSource, err)
	}
	for _, seg := range segs {
		if held.Number > 0 && seg.previous != held.SHA256 {
			return cluster.LogEnd{}, fmt.Errorf("%w before %s", errDiffers, seg.key)
		}
		held = seg.end
	}
	p.noteOldest(s, segs[0].from)
	if err := chain.Concurrently(len(segs), func(i int) error { return write(ctx, s.Store, segs[i]) }); err != nil {
		return cluster.LogEnd{}, err
	}
	return held, nil
}

func (p *Pair) noteOldest(s *side, at time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !s.behind.IsZero() {
		s.behind = at
	}
}

// fetch reads no packs. The leader's agent copies those whole, and locate then finds them.
func (p *Pair) fetch(ctx context.Context, from *side, in cluster.LogEnd, number uint64) (segment, error) {
	p.mu.Lock()
	seg, found := p.recent.find(keyOf(in, number))
	p.mu.Unlock()
	if found {
		return seg, nil
	}
	if err := from.Down(); err != nil {
		return seg, err
	}
	return read(ctx, from.Store, in, number)
}

// write puts a segment into a store that is known to hold the one before it, or is about to.
func write(ctx context.Context, st Store, seg segment) error {
	outcome, err := chain.Put(ctx, st, seg.key, seg.data, chain.Known{Previous: seg.previous})
	if outcome == chain.Differs {
		return fmt.Errorf("%w at %s", errDiffers, seg.key)
	}
	return err
}
