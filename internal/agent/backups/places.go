package backups

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

// This file finds out which store a snapshot is in. Agents hear of snapshots from each other, and
// while an owner changes --store, those may be in a store that this agent does not use.

const (
	placeEvery = time.Second // between two looks for a snapshot that is only known under other names
	// placeMisses is how many of them must fail before the stores count as different. Later ones are placeAgain apart.
	placeMisses = 2
	placeAgain  = time.Minute
	placeRetry  = 10 * time.Second // after an error of the store
)

// places holds the names of the stores in which snapshots have been found.
type places struct {
	own string // the name of this agent's store; never changed

	mu     sync.Mutex
	names  map[string][]string // by a manifest's key, sorted; a slice is replaced, never changed
	others []string            // cluster.StoreUse.Others; likewise
}

func sortedUnion(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// add notes that a snapshot has been found under these names. Stores that share a snapshot count as one.
func (p *places) add(key string, names ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	names = slices.DeleteFunc(sortedUnion(p.names[key], names), func(name string) bool { return name == "" })
	if p.names == nil {
		p.names = map[string][]string{}
	}
	if p.names[key] = names; slices.Contains(names, p.own) {
		p.others = slices.DeleteFunc(slices.Clone(p.others), func(name string) bool { return slices.Contains(names, name) })
	}
}

func (p *places) of(key string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.names[key]
}

// isElsewhere reports that a snapshot has been found, but never in this agent's store.
func (p *places) isElsewhere(key string) bool {
	names := p.of(key)
	return len(names) > 0 && !slices.Contains(names, p.own)
}

func (p *places) noteOthers(names []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.others = sortedUnion(p.others, names)
}

func (p *places) use(newest *cluster.Backup) cluster.StoreUse {
	p.mu.Lock()
	defer p.mu.Unlock()
	u := cluster.StoreUse{Name: p.own, Others: p.others}
	if newest != nil {
		u.BackupIn = p.names[newest.Key]
	}
	return u
}

// keepOnly forgets all other snapshots.
func (p *places) keepOnly(known []cluster.Backup) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.names, func(key string, _ []string) bool {
		return !slices.ContainsFunc(known, func(b cluster.Backup) bool { return b.Key == key })
	})
}

// hearPlaces takes in where the others have found the newest snapshot. If none tells, one from before
// this agent's change of store is taken to be in the former store. Called with mu held.
func (c *catalog) hearPlaces(reports []cluster.Report) {
	b := c.newest
	if b == nil {
		return
	}
	for _, r := range reports {
		if r.Backup != nil && r.Backup.Key == b.Key {
			c.places.add(b.Key, r.StoreUse.BackupIn...)
		}
	}
	if len(c.places.of(b.Key)) == 0 && b.At.Before(c.Since) {
		c.places.add(b.Key, c.Contents.FormerStore())
	}
}

// placeListed notes that this agent's store has listed these snapshots. Called with mu held.
func (c *catalog) placeListed(all []cluster.Backup) {
	for _, b := range all {
		c.places.add(b.Key, c.places.own)
	}
}

// forgetPlaces keeps those of the catalog and of the newest snapshot.
func (c *catalog) forgetPlaces() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newest != nil {
		c.places.keepOnly(append(slices.Clone(c.listed), *c.newest))
	}
}

// storeOf returns the name of a node's store, or "" if it does not tell.
func (c *catalog) storeOf(node string) string {
	if r, found := cluster.First(c.Latest().Observation.Reports, func(r cluster.Report) bool { return r.Name == node }); found && node != c.Name {
		return r.StoreUse.Name
	}
	return c.places.own
}

// inOtherStores names the nodes whose snapshots would not reach this agent's store.
func (c *catalog) inOtherStores(reports []cluster.Report) []string {
	own := c.places.use(nil)
	return namesOf(reports, func(r cluster.Report) bool { return own.Differs(r.StoreUse) })
}

// watchPlaces looks for the newest snapshot in this agent's store, if it is only known under other
// names. While all agents name their store alike, it makes no request.
func (c *catalog) watchPlaces(ctx context.Context) {
	var key string
	var misses int
	var missedAt time.Time
	for ; c.Store != nil && ctx.Err() == nil; clock.Pause(ctx, placeEvery) {
		b := c.NewestKnown()
		if b != nil && b.Key != key {
			key, misses = b.Key, 0
			c.forgetPlaces()
		}
		isKnownMissing := misses >= placeMisses && time.Since(missedAt) < placeAgain
		if !c.places.isElsewhere(key) || isKnownMissing {
			continue
		}
		switch _, err := c.Store.Size(ctx, key); {
		case err == nil:
			c.places.add(key, c.places.own)
		case errors.Is(err, store.ErrNotFound):
			misses, missedAt = misses+1, time.Now()
			if misses >= placeMisses && c.places.isElsewhere(key) {
				c.places.noteOthers(c.withoutCopy(c.places.of(key)))
				c.Wake()
			}
		default: // the ledger's reader reports a failing store
			clock.Pause(ctx, placeRetry)
		}
	}
}

// withoutCopy leaves out the second store. An agent uses that as its store after a takeover, which status reports as such.
func (c *catalog) withoutCopy(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return c.Copy != nil && name == c.Copy.String() })
}
