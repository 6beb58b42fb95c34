package kubedata

import (
	"context"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/etcd/putback"
)

// compareContent decides what becomes of an object whose name another one has taken.
func (p *Plan) compareContent(ctx context.Context, c *candidate, note string) {
	now := p.live.get(ctx, c.Name).GetValue()
	wanted, obstacle := p.replacement(ctx, c, now)
	// A named object may be wanted for its UID, which a ServiceAccount's tokens depend on.
	wantsIdentity := c.Named && !c.isContainer() && !p.found.Query.Replace
	c.outcome = outcome{Action: Exists, Note: note, Missing: true}
	switch isEqual := contentDigest(wanted) == contentDigest(now); {
	case isRolloutHistory(c.Path) && !c.Named:
		c.outcome = outcome{Action: Exists} // its new owner has made it
	case isEqual && !wantsIdentity:
		c.Note, c.Missing = "it was created again, with the same content", false
	case isEqual:
		c.Note = "it was created again with the same content, but another UID; if you need the old UID, delete the new one and run the command again with --at " + c.State.At()
	case c.Path == definitions: // deleting the new one would delete its resources
		c.addNote("compare the two with `quorate data diff --decode`")
		c.Missing = c.Named
	case c.Path == claims || c.Path == volumes:
		c.addNote("save any data on the new volume, stop its pods, delete the new object, and run the command again with --at " + c.State.At())
	case obstacle != nil:
		c.addNote(fmt.Sprintf("%v, so delete the new one and run the command again with --at %s", obstacle, c.State.At()))
	case !p.found.Query.Replace:
		c.Replaceable = true
	default:
		p.replace(c, now)
	}
	if c.Path == services && obstacle == nil && !c.isSame() {
		c.addNote("it keeps its new cluster IP and node ports")
	}
}

// replace plans to overwrite this content of a live object, and no other.
func (p *Plan) replace(c *candidate, now []byte) {
	c.outcome, p.replaced[c.Name] = outcome{Action: Replace}, contentDigest(now)
	if c.Opaque || c.now.Opaque {
		c.overwrites, c.Note = now, "it is encrypted, so quorate cannot show the difference, and its old UID and owners come back too"
	}
}

// takeBack returns an encrypted object to its overwritten value, if the garbage collector has taken
// the old one. Its owners could not be checked before.
func (w *writer) takeBack(ctx context.Context, last *Plan) error {
	for _, c := range w.confirmed.candidates {
		if c.overwrites != nil && len(w.written[c.Name]) > 0 && last.live.header(ctx, c.Name) == nil {
			if _, _, err := putback.Put(ctx, last.live.etcd, []*mvccpb.KeyValue{{Key: []byte(last.live.key(c.Name)), Value: c.overwrites}}); err != nil {
				return fmt.Errorf("putting the overwritten content of %s back: %w", last.live.ref(c.Name), err)
			}
			c.isTakenBack = true
		}
	}
	return nil
}

// replacement gives back no owner that has gone, for which Kubernetes would delete the object.
// With an error, it returns the old value.
func (p *Plan) replacement(ctx context.Context, c *candidate, now []byte) (value []byte, err error) {
	old := p.value(c)
	value, err = replacement(c.Name, old, now)
	if err == nil && slices.ContainsFunc(c.Owners, func(ref metav1.OwnerReference) bool { return !p.isFound(ctx, c.Name, ref, p.present) }) {
		live, _ := metadataOf(now) // an encrypted one has no owners to keep
		value, err = withMetadata(value, func(m *metav1.ObjectMeta) { m.OwnerReferences = live.OwnerReferences })
	}
	if err != nil {
		return old, err
	}
	return value, nil
}
