package backups

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// catalog is what this node knows of the snapshots in the first store, and the rules that keep them.
// The jobs share it. It is safe for concurrent use.
type catalog struct {
	*node.Node
	node.Vault
	Copy     *store.Store // nil: none
	Contents Contents
	stores   *stores

	places   places
	vanished vanished
	purges   atomic.Int64 // how often unencrypted snapshots have gone; listed lacks the unsigned ones

	mu        sync.Mutex // guards what follows
	retention plan.Retention
	// formerRules are those since the last listing, by which another leader may have pruned.
	formerRules []plan.Retention
	listed      []cluster.Backup // on the leader: what the store holds, newest first
	settled     bool             // listed is of this leadership, so no other leader has pruned since
	newest      *cluster.Backup
	owner       node.StoreOwner // of newest
}

func (c *catalog) setRetention(r plan.Retention) {
	c.mu.Lock()
	defer c.mu.Unlock()
	knowsSnapshots := c.listed != nil || c.newest != nil
	if knowsSnapshots && !slices.Contains(c.formerRules, c.retention) {
		c.formerRules = append(c.formerRules, c.retention)
	}
	c.retention = r
}

func (c *catalog) OwnRetention() plan.Retention {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.retention
}

// AgreedRetention returns the rules to delete by.
func (c *catalog) AgreedRetention() plan.Retention {
	return plan.AgreedRetention(c.Latest().Observation, c.OwnRetention())
}

// Snapshots returns what the store holds, and this node's rules for it.
func (c *catalog) Snapshots() ([]cluster.Backup, plan.Retention) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.listed), c.retention
}

// NewestKnown returns nil if no snapshot is known.
func (c *catalog) NewestKnown() *cluster.Backup {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.newest
}

// newestBackup is the newest good one that this node has heard of. Without a bootstrap record it
// takes no other node's word, which may be of another cluster.
func (c *catalog) newestBackup(o plan.Observation) *cluster.Backup {
	c.mu.Lock()
	defer c.mu.Unlock()
	own := plan.OwnCharter(o)
	if c.owner.Becomes(own) {
		c.newest = nil
	}
	for _, r := range o.Reports {
		if b := r.Backup; b != nil && own.Epoch > 0 && (c.newest == nil || cluster.CompareBackups(*b, *c.newest) > 0) {
			c.newest = b
		}
	}
	c.hearPlaces(o.Reports)
	return c.newest
}

// add records a snapshot that this agent has just ordered.
func (c *catalog) add(b cluster.Backup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.places.add(b.Key, c.storeOf(b.By))
	c.newest = &b
	if !slices.ContainsFunc(c.listed, func(known cluster.Backup) bool { return known.Key == b.Key }) {
		c.listed = append([]cluster.Backup{b}, c.listed...)
	}
}

func (c *catalog) hearTaken(b cluster.Backup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.places.add(b.Key, c.storeOf(b.By))
	if c.newest == nil || cluster.CompareBackups(b, *c.newest) > 0 {
		c.newest = &b
	}
}

// hearTip takes a store's newest snapshot for the newest of all, unless one of that history or a later one is known.
func (c *catalog) hearTip(b cluster.Backup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newest == nil || b.History > c.newest.History {
		c.newest = &b
	}
}

// set replaces the list with another component's listing, newest first.
func (c *catalog) set(ctx context.Context, all []cluster.Backup) {
	c.SetSettled(false)
	c.noteVanished(ctx, all)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listed = all
	if len(all) > 0 {
		c.newest = &all[0]
	}
	c.placeListed(all)
}

func (c *catalog) SetSettled(settled bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settled = settled
}

// Relist renews the list and returns it. It reads only the manifests that it does not know.
func (c *catalog) Relist(ctx context.Context) ([]cluster.Backup, []backup.Problem, error) {
	known, _ := c.Snapshots()
	all, problems, err := backup.List(ctx, c.Sealed(), known...)
	if err != nil {
		return nil, nil, err
	}
	c.noteVanished(ctx, all)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listed = slices.Concat(less(c.listed, slices.Concat(known, all)), all) // with those noted meanwhile
	c.placeListed(all)
	return all, problems, nil
}

// Forget takes deleted snapshots out of the list. After a failure, only a listing tells which are gone.
func (c *catalog) Forget(ctx context.Context, gone []cluster.Backup, failure error) {
	c.mu.Lock()
	c.listed = less(c.listed, gone)
	c.mu.Unlock()
	if failure != nil && len(gone) > 0 {
		_, _, _ = c.Relist(ctx) // the retry lists again
	}
}

// notePurge renews the list after someone has deleted unencrypted backups.
func (c *catalog) notePurge(ctx context.Context) error {
	c.purges.Add(1)
	_, _, err := c.Relist(ctx)
	return err
}

// less is all without those that are gone.
func less(all, gone []cluster.Backup) []cluster.Backup {
	return slices.DeleteFunc(slices.Clone(all), func(b cluster.Backup) bool {
		return slices.ContainsFunc(gone, func(g cluster.Backup) bool { return g.Key == b.Key })
	})
}
