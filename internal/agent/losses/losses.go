// Package losses makes sure that no lost write goes unreported. It compares quarantined data with
// what the current epoch was restored from, uploads the lost writes, and keeps each loss until an
// operator acknowledges it.
// Agents pass losses on in their reports and through the ledger, so a loss outlives the machine that found it.
package losses

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
)

// Parts are where Losses reads bootstrap records and reports its findings.
type Parts struct {
	Store *ledger.Ledger // nil: there is no store
	// Copy is the ledger in the second store, or nil. CopyConflicts reports that it is another cluster's.
	Copy          *ledger.Ledger
	CopyConflicts func() bool
	// Journal is durable when it returns nil.
	Journal func(context.Context, cluster.Loss) error
	// Vault is where lost writes are uploaded, and LastRun returns the etcd version that ran on a data directory.
	Vault   node.Vault
	LastRun func(dir string) cluster.Version
	// WorkDir makes an empty directory that the agent's next start removes.
	WorkDir func() (string, error)
	// ReadLast may be nil.
	ReadLast LastReader
}

// Losses are those that this node has found or heard of. It is safe for concurrent use.
type Losses struct {
	*node.Node
	Parts
	kick   chan struct{}
	upload chan struct{} // signalled after each check

	mu      sync.Mutex // guards what follows
	all     []cluster.Loss
	owner   node.Owner
	unsaved bool
	checked scope
}

// scope is what a check covers. Another quarantine, epoch or takeover needs a new one.
type scope struct {
	epoch     cluster.Epoch
	takeovers uint64
	dirs      string
}

const stateFile = "losses.json"

// StateFiles are the JSON files that Losses keeps in the data directory.
var StateFiles = []string{stateFile}

type state struct {
	node.Owner
	Losses []cluster.Loss `json:"losses"`
}

// New reads what earlier agents knew. It writes nothing.
func New(n *node.Node, p Parts) *Losses {
	var s state
	n.Recall(stateFile, &s, "could not read the local record of lost writes")
	ls := &Losses{Node: n, Parts: p, kick: make(chan struct{}, 1), upload: make(chan struct{}, 1), all: s.Losses, owner: s.Owner}
	n.GaugeFunc("unacknowledged_losses", "Quarantined data directories and abandoned histories with writes that the cluster lacks, until `quorate acknowledge`.",
		func() float64 { return float64(len(cluster.OpenLosses(ls.All()))) })
	n.GaugeFunc("data_lost", "1 after etcd has started again without its data, as seen with --backup-only, until `quorate acknowledge`.", func() float64 {
		_, lost := cluster.LostData(ls.All())
		return node.OneIf(lost)
	})
	return ls
}

// All returns every known loss. The caller must not change it.
func (ls *Losses) All() []cluster.Loss {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.all
}

// Observe takes in the losses in the reports and the claims, and reports whether this node holds one.
// It needs the disk, the ledger, the fence and the reports.
func (ls *Losses) Observe(o plan.Observation) (holdsLoss bool) {
	own := plan.OwnCharter(o)
	ls.belongTo(own)
	heard := slices.Concat(o.Fence.Newest.Value().Losses, o.Copy.Claims.Newest.Value().Losses)
	for _, r := range o.Reports {
		if plan.SharesHistory(r, own) {
			heard = append(heard, r.Losses...)
		}
	}
	heard = slices.DeleteFunc(heard, func(l cluster.Loss) bool { return l.IsOfAnotherEpoch(own.Place()) })
	ls.WarnOnce("could not save the local record of lost writes", ls.merge(heard))
	ls.mu.Lock()
	defer ls.mu.Unlock()
	s := scopeOf(o)
	unchecked := s != ls.checked && s.epoch > 0 && s.dirs != "" && !ls.ReadOnly
	if unchecked {
		node.Signal(ls.kick)
	}
	return unchecked || slices.ContainsFunc(cluster.OpenLosses(ls.all), func(l cluster.Loss) bool { return l.Node == ls.Name })
}

// belongTo forgets the losses of another cluster, whose store this node was given by mistake, and
// the abandoned histories of an epoch that a takeover has replaced.
func (ls *Losses) belongTo(c cluster.Charter) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	another := ls.owner.Becomes(c)
	foreign := func(l cluster.Loss) bool { return another && l.Node != ls.Name || l.IsOfAnotherEpoch(c.Place()) }
	if another || slices.ContainsFunc(ls.all, foreign) {
		ls.all = slices.DeleteFunc(slices.Clone(ls.all), foreign)
		ls.unsaved = !ls.ReadOnly
	}
}

// Acknowledge closes every open loss and returns them. The ledger learns of it first: machines that
// replace all of these would otherwise report the loss again.
func (ls *Losses) Acknowledge(ctx context.Context, by string) ([]cluster.Loss, error) {
	open := cluster.OpenLosses(ls.All())
	for i := range open {
		open[i].AcknowledgedBy, open[i].AcknowledgedAt = by, time.Now().UTC()
	}
	if err := announce(ctx, ls.Store, open); err != nil {
		return nil, err
	}
	return open, ls.merge(open)
}

// merge adds losses and acknowledgements. They count even if they cannot be saved yet.
func (ls *Losses) merge(more []cluster.Loss) error {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	merged := cluster.MergeLosses(ls.all, more)
	if !slices.EqualFunc(merged, ls.all, func(a, b cluster.Loss) bool { return a.Same(b) && !a.Updates(b) }) {
		ls.all, ls.unsaved = merged, !ls.ReadOnly
		ls.Spread()
		ls.Wake()
	}
	if !ls.unsaved {
		return nil
	}
	err := node.WriteJSON(ls.Path(stateFile), state{ls.owner, ls.all})
	ls.unsaved = err != nil
	return err
}
