// Package dnssync keeps the cluster's DNS records current while this node is the leader.
package dnssync

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/dns/publish"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Names is the zone in which the keeper publishes. Reconcile brings it to the
// wish, is repeated by the agent, ends with its context, and has succeeded only
// once the zone shows what is wished. It is never called twice at a time.
type Names interface {
	Reconcile(context.Context, publish.Wish) (publish.Result, error)
}

// How often the zone is compared while nothing changes, and the least time
// between two looks at it.
const (
	dnsPace  = 30 * time.Second
	dnsRetry = 5 * time.Second
	dnsGap   = time.Second
)

// Syncer publishes the records that the last round asked for.
type Syncer struct {
	*node.Node
	Parts
	renamed chan struct{} // the DNS records have changed
	rounds  *prometheus.CounterVec

	mu          sync.Mutex    // guards what follows
	wish        *publish.Wish // nil: leave the zone as it is
	goers       []cluster.MemberID
	withdrawals map[cluster.MemberID]plan.Withdrawal
	trouble     error // of the last look at the zone
	troubles    int   // looks in a row that had one
}

// Parts are the zone and the names to publish in it.
type Parts struct {
	Names      Names // nil: nothing is published
	Naming     plan.Naming
	AdoptNames bool
}

// New returns a Syncer that has nothing to publish yet.
func New(n *node.Node, p Parts) *Syncer {
	return &Syncer{Node: n, Parts: p, renamed: make(chan struct{}, 1),
		rounds: n.Counters("dns_rounds_total", "DNS synchronizations by the leader's agent, by result: done, refused, failed.", "result")}
}

// Facts is the fact for the next decision.
func (sy *Syncer) Facts() plan.Publishing {
	if sy.Names == nil {
		return plan.Publishing{}
	}
	sy.mu.Lock()
	defer sy.mu.Unlock()
	return plan.Publishing{TTL: sy.Naming.TTL, Withdrawals: maps.Clone(sy.withdrawals)}
}

// Offer hands this round's wish to Run, which may be at work.
func (sy *Syncer) Offer(o plan.Observation) {
	if sy.Names == nil {
		return
	}
	p := plan.Records(o, sy.Naming)
	var wish *publish.Wish
	if p.Leave == "" {
		wish = &publish.Wish{Records: p.Records, Tolerated: p.Tolerated, Adopt: sy.AdoptNames, Owner: Owner(o)}
	}
	goers := plan.Goers(o)
	sy.mu.Lock()
	defer sy.mu.Unlock()
	changed := wish != nil && (sy.wish == nil || !slices.Equal(sy.wish.Records, wish.Records))
	sy.wish, sy.goers = wish, goers
	if wish == nil {
		sy.troubles = 0
	}
	old := sy.withdrawals
	sy.withdrawals = map[cluster.MemberID]plan.Withdrawal{}
	for _, id := range goers {
		w, known := old[id]
		if !known {
			w.Asked = o.Now
			changed = wish != nil // what they wait for is a look at the zone, though it be right already
		}
		sy.withdrawals[id] = w
	}
	if changed {
		node.Signal(sy.renamed)
	}
}

// Owner is who claims names for the observed cluster.
func Owner(o plan.Observation) publish.Owner {
	c := o.Ledger.Charter.Value()
	owner := publish.Owner{Cluster: o.Settings.Cluster, Epoch: c.Epoch, ID: o.Etcd.Value().ClusterID}
	if identity := plan.FirstIdentity(c); identity != "" {
		owner.Identity = fmt.Sprintf("%.8x", sha256.Sum256([]byte(identity)))
	}
	return owner
}

// Run publishes while this node is the keeper. Whatever becomes of it,
// etcd does not notice.
func (sy *Syncer) Run(ctx context.Context) {
	if sy.Names == nil {
		return
	}
	for pause := dnsPace; ctx.Err() == nil; {
		select {
		case <-ctx.Done():
			return
		case <-sy.renamed:
		case <-time.After(pause):
		}
		pause = dnsPace
		if err := sy.reconcileNames(ctx); err != nil {
			pause = dnsRetry
		}
		clock.Sleep(ctx, dnsGap)
	}
}

// reconcileNames is one look at the zone.
func (sy *Syncer) reconcileNames(ctx context.Context) error {
	sy.mu.Lock()
	wish, goers := sy.wish, slices.Clone(sy.goers)
	sy.mu.Unlock()
	if wish == nil {
		return nil
	}
	result, err := sy.Names.Reconcile(ctx, *wish)
	if len(result.Changes) > 0 {
		sy.Log.Info("DNS records changed", "changes", fmt.Sprint(result.Changes))
	}
	trouble, outcome := err, "done"
	switch {
	case err != nil:
		outcome = "failed"
	case len(result.Refused) > 0:
		trouble, outcome = fmt.Errorf("%v", result.Refused), "refused"
	}
	sy.rounds.WithLabelValues(outcome).Inc()
	sy.WarnOnce("could not update the DNS records; retrying", trouble)
	sy.noteTrouble(trouble)
	if err == nil {
		sy.confirmWithdrawn(goers)
	}
	return err
}

// confirmWithdrawn notes since when the zone does not show those that go.
func (sy *Syncer) confirmWithdrawn(goers []cluster.MemberID) {
	sy.mu.Lock()
	defer sy.mu.Unlock()
	for _, id := range goers {
		if w, ok := sy.withdrawals[id]; ok && w.Confirmed.IsZero() {
			w.Confirmed = time.Now()
			sy.withdrawals[id] = w
		}
	}
}

func (sy *Syncer) noteTrouble(trouble error) {
	sy.mu.Lock()
	defer sy.mu.Unlock()
	if sy.trouble, sy.troubles = trouble, sy.troubles+1; trouble == nil {
		sy.troubles = 0
	}
}

// Trouble says why the last two or more updates have failed or were refused, else returns "".
func (sy *Syncer) Trouble() string {
	sy.mu.Lock()
	defer sy.mu.Unlock()
	if sy.troubles < 2 {
		return ""
	}
	return sy.trouble.Error()
}
