package kubedata

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/slice"
)

// An object can be there without its owners: the deletion orphaned it, it had another owner left,
// or it is a claim that Apply has protected or written early. An operator may find it only by them.

// findOwnerless marks the objects whose owners differ from their old ones.
func (p *Plan) findOwnerless(ctx context.Context) {
	for _, c := range p.where((*candidate).isThere) {
		switch lost := p.lostOwners(ctx, c); {
		case slices.ContainsFunc(lost, isController) && c.now.hasController():
			c.Note, c.Missing = "another controller has adopted it, so it does not get its old owner again", true
		case len(lost) > 0 || c.isProtected():
			c.Action = Adopt
		}
	}
}

// lostOwners returns the old owners that will exist, and that the live object does not name.
func (p *Plan) lostOwners(ctx context.Context, c *candidate) []metav1.OwnerReference {
	return slice.Where(c.Owners, func(ref metav1.OwnerReference) bool {
		isNamed := slices.ContainsFunc(c.now.Owners, func(other metav1.OwnerReference) bool { return other.UID == ref.UID })
		return !c.now.Opaque && !isNamed && p.isFound(ctx, c.Name, ref, p.future)
	})
}

// isFound reports whether find has that owner of an object, and not a later one of its name.
func (p *Plan) isFound(ctx context.Context, n Name, ref metav1.OwnerReference, find func(context.Context, Name) *header) bool {
	owner := find(ctx, p.live.owner(n, ref))
	return owner != nil && owner.is(ref)
}

// adopted returns the references of a live object with its lost owners, and without its protection.
func (p *Plan) adopted(ctx context.Context, c *candidate, now []metav1.OwnerReference) []metav1.OwnerReference {
	kept := slice.Where(now, func(ref metav1.OwnerReference) bool { return !c.isProtected() || !isNamespace(ref) })
	lost := slice.Where(p.lostOwners(ctx, c), func(ref metav1.OwnerReference) bool {
		return !slices.ContainsFunc(kept, func(other metav1.OwnerReference) bool { return other.UID == ref.UID })
	})
	return slices.Concat(lost, kept)
}

// lacksAnOwner reports that the garbage collector could delete the object once it is adopted.
func (p *Plan) lacksAnOwner(ctx context.Context, c *candidate) bool {
	return slices.ContainsFunc(p.adopted(ctx, c, c.now.Owners), func(ref metav1.OwnerReference) bool { return !p.isFound(ctx, c.Name, ref, p.present) })
}

// giveOwnersBack is the last step, because until then the garbage collector may delete the owners,
// or the objects with them. It returns a plan from after its writes.
func (w *writer) giveOwnersBack(ctx context.Context) (*Plan, error) {
	due := func(p *Plan) []*candidate {
		return p.where(func(c *candidate) bool { return c.Action == Adopt && w.isCollected && !p.lacksAnOwner(ctx, c) })
	}
	p, err := w.planAgain(ctx)
	if err != nil || len(due(p)) == 0 {
		return p, err
	}
	if err := w.persist(ctx, p, func(ctx context.Context, p *Plan) error { return w.putEach(ctx, p, due(p)) }); err != nil {
		return nil, err
	}
	clock.Sleep(ctx, settle)
	return w.planAgain(ctx)
}
