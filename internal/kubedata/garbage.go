package kubedata

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The garbage collector queues an owner's dependents when the owner goes. It deletes them when
// their turn comes, even if the owner is back by then. With a backlog, that can take minutes.

// findQueued marks the objects that have outlived their owners, and protects the claims that
// their deletion would take.
func (p *Plan) findQueued(ctx context.Context) {
	// A terminating owner counts as found, because the collector reads that one again.
	find := func(ctx context.Context, n Name) *header {
		if now := p.live.header(ctx, n); now != nil {
			return &now.header
		}
		return nil
	}
	spared := p.where(func(c *candidate) bool { return c.Action == Exists && c.isSame() && !c.Missing })
	for _, c := range spared {
		c.queued = p.isGarbage(ctx, c.Name, c.now.header, find)
	}
	for _, c := range spared {
		if c.Path != claims || isProtected(c.now.header) || !p.mayBeCollected(c, map[*candidate]bool{}) {
			continue
		}
		if ns := find(ctx, Name{namespaces, "", c.Namespace}); ns != nil && !ns.Opaque {
			c.Action, c.queued = Protect, false
		}
	}
}

// mayBeCollected reports that the object, or an owner above it, is queued.
func (p *Plan) mayBeCollected(c *candidate, seen map[*candidate]bool) bool {
	seen[c] = true
	return c.queued || slices.ContainsFunc(p.owners(c), func(o *candidate) bool { return !seen[o] && p.mayBeCollected(o, seen) })
}

func isProtected(h header) bool {
	return slices.ContainsFunc(h.Owners, func(o metav1.OwnerReference) bool { return o.APIVersion == "v1" && o.Kind == "Namespace" })
}

// protected gives an object its namespace as a further owner. The collector spares an object that
// has one owner left. Removing the old owner would not do, because a StatefulSet puts itself back.
func (p *Plan) protected(ctx context.Context, n Name, value []byte) ([]byte, error) {
	ns := p.live.header(ctx, Name{namespaces, "", n.Namespace})
	return withMetadata(value, func(m *metav1.ObjectMeta) {
		m.OwnerReferences = append(m.OwnerReferences, metav1.OwnerReference{APIVersion: "v1", Kind: "Namespace", Name: n.Namespace, UID: ns.UID})
	})
}

// isQueued reports that the collector has not reached an object since a plan showed it without its owners.
func (w *writer) isQueued(c *candidate) bool {
	return w.queued[c.Name] && c.Action == Exists && c.isSame()
}
