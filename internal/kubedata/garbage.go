package kubedata

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/quorate/quorate/internal/etcd/putback"
)

// The garbage collector queues an owner's dependents when the owner goes. When their turn comes, it
// deletes them, or removes the reference if they have another owner. It does that even if the owner
// is back by then, and even to a dependent that went meanwhile and is back too.

// backlogLasts is how long after a deletion the collector may still have a part of it in its queue.
const backlogLasts = 15 * time.Minute

// findQueued marks the objects that have outlived an owner, and protects the claims that
// their deletion would take.
func (p *Plan) findQueued(ctx context.Context) {
	// A terminating owner counts as found, because the collector reads that one again.
	find := func(ctx context.Context, n Name) *header {
		if now := p.live.header(ctx, n); now != nil {
			return &now.header
		}
		return nil
	}
	spared := p.where((*candidate).isThere)
	for _, c := range spared {
		c.queued = slices.ContainsFunc(c.now.Owners, func(ref metav1.OwnerReference) bool {
			return p.live.owner(c.Name, ref).Path != "" && !p.isFound(ctx, c.Name, ref, find)
		})
	}
	for _, c := range spared {
		isAtRisk := c.Path == claims && !slices.ContainsFunc(c.now.Owners, isNamespace) && p.mayBeCollected(c, map[*candidate]bool{})
		if ns := find(ctx, Name{namespaces, "", c.Namespace}); isAtRisk && len(c.now.Owners) > 0 && ns != nil && !ns.Opaque {
			c.Action = Protect
		}
	}
}

// mayBeCollected reports that the object, or an owner above it, is queued.
func (p *Plan) mayBeCollected(c *candidate, seen map[*candidate]bool) bool {
	seen[c] = true
	return c.queued || slices.ContainsFunc(p.owners(c), func(o *candidate) bool { return !seen[o] && p.mayBeCollected(o, seen) })
}

func isNamespace(o metav1.OwnerReference) bool { return o.APIVersion == "v1" && o.Kind == "Namespace" }

// isProtected reports that this run or an earlier one has given a claim its namespace as an owner.
func (c *candidate) isProtected() bool {
	return c.Path == claims && c.isSame() && slices.ContainsFunc(c.now.Owners, isNamespace) && !slices.ContainsFunc(c.Owners, isNamespace)
}

// protected gives an object its namespace as a further owner. The collector spares an object that
// has one owner left. Removing the old owner would not do, because a StatefulSet puts itself back.
func (p *Plan) protected(ctx context.Context, n Name, value []byte) ([]byte, error) {
	ns := p.live.header(ctx, Name{namespaces, "", n.Namespace})
	return withMetadata(value, func(m *metav1.ObjectMeta) {
		m.OwnerReferences = append(m.OwnerReferences, metav1.OwnerReference{APIVersion: "v1", Kind: "Namespace", Name: n.Namespace, UID: ns.UID})
	})
}

// checkCollector decides whether Apply waits for the collector to get through its queue.
func (p *Plan) checkCollector(ctx context.Context) {
	mayBeQueued := func(c *candidate) bool {
		mayBeDependent := len(p.owners(c)) > 0 || c.Opaque && !c.Named
		return c.queued || c.isProtected() || c.overwrites != nil || p.found.IsRecent && mayBeDependent && (c.returns() || c.isSame())
	}
	p.awaitsCollector = slices.ContainsFunc(p.candidates, mayBeQueued) && p.live.uses(ctx, probeName.Path, noEncryption)
}

// The probe is a Lease whose owner does not exist. The collector takes its queue in order, so when it
// has deleted the probe, it has dealt with everything that was queued before.
var probeName = Name{"leases", "kube-system", "quorate-undelete"}

const probeValue = `{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":%q,"namespace":%q,"uid":%q,` +
	`"ownerReferences":[{"apiVersion":"v1","kind":"ConfigMap","name":%[1]q,"uid":%[4]q}]},"spec":{}}`

// probeCollector reports whether a probe from after a time has gone. Otherwise it sends one if it can.
func (w *writer) probeCollector(ctx context.Context, after time.Time) (hasPassed bool, _ error) {
	l := newLive(w.confirmed.found.Catalog, w.confirmed.live.etcd)
	if !w.confirmed.awaitsCollector {
		return true, nil
	} else if l.get(ctx, probeName) != nil || l.err != nil {
		return false, l.err
	} else if !w.probed.Before(after) {
		return true, nil
	}
	value := fmt.Appendf(nil, probeValue, probeName.Name, probeName.Namespace, uuid.NewUUID(), uuid.NewUUID())
	_, _, err := putback.Put(ctx, l.etcd, []*mvccpb.KeyValue{{Key: []byte(l.key(probeName)), Value: value}})
	if errors.Is(err, putback.ErrChanged) { // another agent has sent one
		return false, nil
	}
	w.probed = time.Now()
	return false, err
}
