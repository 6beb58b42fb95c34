// Package observer follows an etcd that someone else runs, for --backup-only. It finds that etcd's
// epoch in the ledger, begins the next one after the owner's restore, and journals what the agent withholds.
package observer

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/access"
)

// Parts are what an Observer asks of the other components.
type Parts struct {
	Ledger interface {
		RereadMembers(context.Context, cluster.Epoch) (cluster.Checkpoint, cluster.Verdict, error)
		WriteCharter(context.Context, cluster.Charter) error
	}
	FileID      func(path string) string
	SeparateWAL string // etcd's --wal-dir, if known
	Backups     interface {
		StoredEnd(context.Context, cluster.Epoch) (cluster.Stored, error)
		CompareWithStore(context.Context, cluster.Epoch, cluster.EtcdState) (cluster.Stored, plan.Continuity, error)
		WasRestored(cluster.EtcdState) bool
	}
	// Ask posts a claim, and returns its veto, or nil once it has stayed unanswered for that long.
	Ask     func(context.Context, cluster.ClaimEntry, time.Duration) (*cluster.ClaimEntry, error)
	Journal func(ctx context.Context, o plan.Observation, text string, withheld plan.Outcome) error
}

// Observer belongs to the agent's loop, except for View, HasEnded and MayAbandon.
type Observer struct {
	*node.Node
	Parts
	last, saved cluster.Charter // under which this node last made backups
	data        dataID
	replaced    bool

	admission atomic.Pointer[admission]
	proposed  []string // the nonces of the last bootstrap records that this agent may have written

	withheld map[string]sighting
	counter  *prometheus.CounterVec
}

// retryPause follows a journal entry that could not be written.
const retryPause = 5 * time.Second

// stateFile stands in for the metadata that quorate otherwise keeps in etcd's data directory.
const stateFile = "backed-up.json"

// StateFiles are the JSON files that an Observer keeps in the data directory.
var StateFiles = []string{stateFile}

// New reads what earlier agents knew. It writes nothing.
func New(n *node.Node, p Parts) *Observer {
	ob := &Observer{Node: n, Parts: p, withheld: map[string]sighting{},
		counter: n.Counters("withheld_total", "What the agent would have done without --backup-only, by decision code.", "code")}
	n.Recall(stateFile, &ob.saved, "could not read which cluster this node last backed up")
	ob.admission.Store(new(admission))
	if ob.saved.Cluster == n.Cluster {
		ob.last = ob.saved
	}
	return ob
}

// dataID tells etcd's data from what a restore puts in its place. A zero field is unknown.
type dataID struct {
	wal     string
	cluster cluster.ClusterID
}

// Replaced reports that etcd has other data than at the agent's start. ob may be nil.
func (ob *Observer) Replaced() bool { return ob != nil && ob.replaced }

// Observe returns the disk with its epoch, and the ledger. Another cluster's ledger is hidden, so
// that no component adds to its backups, prunes them or calls its members.
func (ob *Observer) Observe(ctx context.Context, o plan.Observation) (cluster.Disk, plan.Ledger) {
	o.Disk = ob.checked(o.Disk, o.Etcd.Value())
	now := dataID{cmp.Or(ob.FileID(ob.WALDir()), ob.data.wal), cmp.Or(plan.EtcdID(o), ob.data.cluster)}
	ob.data = dataID{cmp.Or(ob.data.wal, now.wal), cmp.Or(ob.data.cluster, now.cluster)}
	ob.replaced = ob.replaced || now != ob.data
	id, c := cmp.Or(now.cluster, ob.last.Seed.ClusterID), o.Ledger.Charter.Value()
	switch {
	case ob.replaced, id == 0:
		return o.Disk, plan.Ledger{}
	case o.Ledger.Foreign != "": // it has other records than this node knew, which may still be of this etcd
		ob.last = cluster.Charter{}
		return o.Disk, plan.Ledger{}
	case c.Epoch > 0:
		hidden, own := ob.admit(ctx, o, id)
		if hidden.Foreign != "" {
			return o.Disk, hidden
		} else if !own {
			return o.Disk, o.Ledger
		}
		ob.remember(c)
	case o.Ledger.Charter.Absent():
		ob.admission.Store(new(admission))
		ob.proposed = append(ob.proposed[max(0, len(ob.proposed)-proposalsKept):], o.Nonce)
	default: // the store fails
		if hidden := ob.admission.Load().standIn(); hidden.Foreign != "" {
			return o.Disk, hidden
		}
	}
	if ob.last.Seed.ClusterID == id {
		o.Disk.Stamp = new(ob.Stamp(ob.last))
	}
	return o.Disk, o.Ledger
}

// proposalsKept covers the rounds between writing a bootstrap record and reading it.
const proposalsKept = 100

func (ob *Observer) remember(c cluster.Charter) {
	if ob.last = c; c.Nonce == ob.saved.Nonce || ob.ReadOnly {
		return
	}
	err := node.WriteJSON(ob.Path(stateFile), c)
	if ob.WarnOnce("could not record which cluster this node backs up", err); err == nil {
		ob.saved = c
	}
}

// checked returns the disk without a stamp. Unless it has the running etcd's WAL, Detail says why not.
func (ob *Observer) checked(d cluster.Disk, e cluster.EtcdState) cluster.Disk {
	const snapshotsOnly = "or accept snapshots alone with --no-backup-delta"
	var why string
	switch dir := ob.Etcd.DataDir; {
	case ob.SeparateWAL != "":
		why = fmt.Sprintf("etcd has a separate WAL directory, %s; link %s to it, %s", ob.SeparateWAL, ob.WALDir(), snapshotsOnly)
	case d.State == cluster.DiskData && (e.MemberID == 0 || e.MemberID == d.MemberID && e.ClusterID == d.ClusterID && ob.LiveWALDir() != ""):
		d.Stamp = nil
		return d
	case d.State != cluster.DiskUnread:
		why = fmt.Sprintf("%s does not hold the data of the etcd at %s; correct --etcd-data-dir, or restart the agent's container if the directory was replaced", dir, ob.ClientURL())
	case ob.FileID(ob.WALDir()) == "" && ob.FileID(datadir.ToSnapDir(dir)) != "":
		why = fmt.Sprintf("%s has no WAL, so etcd has a separate WAL directory; link %s to it, %s", dir, ob.WALDir(), snapshotsOnly)
	default:
		why = fmt.Sprintf("etcd's data directory %s cannot be read (%s)%s", dir, d.Detail, access.Advice(d.Detail, access.Files))
	}
	return cluster.Disk{ID: d.ID, State: cluster.DiskElsewhere, Detail: why}
}
