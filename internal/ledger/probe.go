package ledger

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/slice"
)

const (
	// The probe sends racers simultaneous creates to each of raceKeys keys. More keys cost no
	// time, but more racers do: SeaweedFS 4.18 delays each further writer of a key by two seconds.
	raceKeys = 8
	racers   = 2
	// abandonLimit bounds the cleanup in a store that has not answered the first request.
	abandonLimit = time.Second
)

// Probe checks that the store's create-if-absent is atomic. A create of an existing key must
// be refused. Of simultaneous creates of a new key, at most one may succeed. In both cases the
// winner's content must be stored.
//
// Evidence to the contrary is ErrUnconditional. Any other error says nothing about the store.
// A race can be missed, so a later success does not disprove ErrUnconditional.
//
// Probe takes four round trips: one create, then all other creates, the reads and the deletes.
// If a delete fails, a small object stays, which nothing reads.
// A store that has the method CreatesAtomically is not tested.
func (l *Ledger) Probe(ctx context.Context) error {
	if _, atomic := l.store.(interface{ CreatesAtomically() }); atomic {
		return nil
	}
	if s, ok := l.store.(interface{ ShowsPartialWrites() bool }); ok && s.ShowsPartialWrites() {
		return fmt.Errorf("%w: store %s: a zonal bucket shows an object before it is complete, so it cannot hold the ledger; use it only as --backup-copy", ErrUnconditional, l.store)
	}
	if err := l.probe(ctx); err != nil {
		return fmt.Errorf("testing the store's conditional writes: %w", err)
	}
	return nil
}

type writeChecker interface{ CheckWrites(context.Context) error }

// CheckWrites says why the store would refuse a write now. It is nil for a store that cannot tell without writing.
func (l *Ledger) CheckWrites(ctx context.Context) error {
	if s, ok := l.store.(writeChecker); ok {
		if err := s.CheckWrites(ctx); err != nil {
			return fmt.Errorf("the ledger cannot be written: %w", err)
		}
	}
	return nil
}

// TestWrite creates a small object and deletes it, unless the store can tell without that.
func (l *Ledger) TestWrite(ctx context.Context) error {
	if _, tells := l.store.(writeChecker); tells {
		return l.CheckWrites(ctx)
	}
	key := probeKey()
	if err := l.store.Create(ctx, key, probeContent(key, 0)); !answered(err) {
		return fmt.Errorf("the ledger cannot be written: %w", err)
	}
	_ = l.store.Delete(ctx, key) // nothing reads it
	return nil
}

func (l *Ledger) probe(ctx context.Context) error {
	// The first create goes alone, so that a store that is down is not flooded, and so that
	// the races do not wait for credentials. The key is new: a conflict is an SDK's retry.
	key, cleanup := probeKey(), context.WithoutCancel(ctx)
	if err := l.store.Create(ctx, key, probeContent(key, 0)); !answered(err) {
		cleanup, cancel := context.WithTimeout(cleanup, abandonLimit)
		defer cancel()
		_ = l.store.Delete(cleanup, key) // the create may have been applied
		return err
	}
	var (
		all      sync.WaitGroup
		repeated error
		raced    [raceKeys]error
	)
	all.Go(func() {
		repeated = l.repeatCreate(ctx, key)
		_ = l.store.Delete(cleanup, key)
	})
	// One loop starts every racer, so that those of one key are sent one after the other. Started
	// by a goroutine for each key, all first racers are often scheduled before any second one.
	for i := range raced {
		r := l.startRace(ctx)
		all.Go(func() {
			raced[i] = l.judgeRace(ctx, r)
			_ = l.store.Delete(cleanup, r.key)
		})
	}
	all.Wait()
	return probeResult(repeated, raced[:])
}

// probeResult prefers evidence to errors. It tolerates errors in a minority of the races,
// because a store that fails some requests would otherwise seldom pass.
func probeResult(repeated error, raced []error) error {
	failed := slices.DeleteFunc(raced, func(err error) bool { return err == nil })
	for _, err := range append([]error{repeated}, failed...) {
		if errors.Is(err, ErrUnconditional) {
			return err
		}
	}
	if repeated == nil && 2*len(failed) >= raceKeys {
		return failed[0]
	}
	return repeated
}

// repeatCreate creates a key that already holds writer 0's content.
func (l *Ledger) repeatCreate(ctx context.Context, key string) error {
	switch err := l.store.Create(ctx, key, probeContent(key, 1)); {
	case err == nil:
		return l.unconditional("a second create of one key succeeded")
	case !answered(err):
		return err
	}
	stored, err := l.store.Read(ctx, key)
	if err == nil && !slices.Equal(stored, probeContent(key, 0)) {
		return l.unconditional("a create that conflicted changed the object")
	}
	return err
}

// race is the simultaneous creates of one new key.
type race struct {
	key     string
	running sync.WaitGroup
	replies [racers]error
}

func (l *Ledger) startRace(ctx context.Context) *race {
	r := &race{key: probeKey()}
	for i := range r.replies {
		r.running.Go(func() { r.replies[i] = l.store.Create(ctx, r.key, probeContent(r.key, i)) })
	}
	return r
}

// judgeRace waits for the race to end. Losers may get any error: some stores throttle the
// writers of one object. The winner may get one too, if its reply is lost.
func (l *Ledger) judgeRace(ctx context.Context, r *race) error {
	r.running.Wait()
	key, replies := r.key, r.replies
	succeeded := len(slice.Where(replies[:], func(err error) bool { return err == nil }))
	switch {
	case succeeded > 1:
		return l.unconditional(fmt.Sprintf("%d simultaneous creates of one key succeeded", succeeded))
	case !slices.ContainsFunc(replies[:], answered):
		return replies[0]
	}
	stored, err := l.store.Read(ctx, key)
	if err != nil {
		return err
	}
	for i, reply := range replies {
		if mayHaveWon := reply == nil || succeeded == 0; mayHaveWon && slices.Equal(stored, probeContent(key, i)) {
			return nil
		}
	}
	return l.unconditional("after simultaneous creates of one key, the stored content is not the winner's")
}

// answered reports whether a create was either confirmed or refused.
func answered(err error) bool { return err == nil || errors.Is(err, store.ErrExists) }

func probeKey() string { return "ledger/probe/" + rand.Text() }

func probeContent(key string, writer int) []byte {
	return fmt.Appendf(nil, "%s: writer %d\n", key, writer)
}

func (l *Ledger) unconditional(evidence string) error {
	return fmt.Errorf("%w: store %s: %s, so two clusters could start; upgrade the store's server or use another store (see `quorate manual object-stores`)",
		ErrUnconditional, l.store, evidence)
}
