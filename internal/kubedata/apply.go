package kubedata

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/quorate/quorate/internal/etcd/putback"
	"github.com/quorate/quorate/internal/sys/clock"
)

// settle is how long controllers get to see a write. etcd does not show when they have, so Apply
// checks afterwards that nothing was deleted again.
const settle = 2 * time.Second

// mostPlans bounds how often Apply plans again because someone else has written first.
const mostPlans = 10

// Apply writes the objects, each only if its key is still missing. If one is not, its transaction
// writes nothing and Apply plans again: the dependents of an owner that was created again would
// be deleted, and a claim's data with them.
//
// The result is valid with an error too, except that the last transaction may have been applied
// without being counted.
func (p *Plan) Apply(ctx context.Context) (Result, error) {
	w := &writer{confirmed: p, written: map[Name]bool{}, stage: math.MaxInt}
	err := w.write(ctx, p)
	for plans := 1; errors.Is(err, putback.ErrChanged) && plans < mostPlans; plans++ {
		var next *Plan
		if next, err = Prepare(ctx, p.live.etcd, p.found, p.values); err == nil {
			err = w.write(ctx, next)
		}
	}
	if err != nil {
		return Result{Created: len(w.written)}, err
	}
	return w.check(ctx)
}

type writer struct {
	confirmed *Plan
	written   map[Name]bool
	stage     int // of the last transaction
}

func (w *writer) write(ctx context.Context, p *Plan) error {
	if p.Refused != "" {
		return errors.New(p.Refused)
	}
	for _, c := range p.creates() {
		if shown := w.confirmed.byName[c.Name]; shown.Action != Create || shown.Note != c.Note && c.Path == statefulSets {
			return fmt.Errorf("the preview no longer holds for %s", p.live.ref(c.Name))
		}
	}
	if _, err := putback.Put(ctx, p.live.etcd, p.reserve); err != nil {
		return err
	}
	for _, b := range p.batches {
		if b.stage > w.stage {
			clock.Sleep(ctx, settle)
		}
		w.stage = b.stage
		puts, err := p.puts(b)
		if err != nil {
			return err
		}
		done, err := putback.Put(ctx, p.live.etcd, puts)
		for _, c := range b.objects[:done] {
			w.written[c.Name] = true
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *Plan) puts(b batch) (puts []*mvccpb.KeyValue, err error) {
	for _, c := range b.objects {
		value := p.value(c)
		if p.disowned[c.Name] {
			inJSON := func(all map[string]any) { unstructured.RemoveNestedField(all, "metadata", "ownerReferences") }
			if value, err = edited(value, inJSON, nil, objectMetadata, metaOwnerReferences); err != nil {
				return nil, err
			}
		}
		puts = append(puts, &mvccpb.KeyValue{Key: []byte(p.live.key(c.Name)), Value: value})
	}
	return puts, p.err
}

// check reads the objects back, after the garbage collector has had time to look at their owners.
func (w *writer) check(ctx context.Context) (r Result, _ error) {
	all, l := w.confirmed.creates(), w.confirmed.live
	if slices.ContainsFunc(all, func(c *candidate) bool { return len(c.Owners) > 0 || c.Opaque }) {
		clock.Sleep(ctx, settle)
	}
	var names []Name
	for _, c := range all {
		names = append(names, c.Name)
	}
	if l.load(ctx, names); l.err != nil {
		return Result{Created: len(w.written)}, fmt.Errorf("reading the objects back: %w", l.err)
	}
	for _, c := range all {
		switch now := l.header(ctx, c.Name); {
		case now != nil && now.Terminating == nil && (now.UID == c.UID || (now.Opaque || c.Opaque) && w.written[c.Name]):
			r.Created++
		case w.written[c.Name]:
			r.Vanished = append(r.Vanished, l.ref(c.Name))
		default:
			r.Conflicts = append(r.Conflicts, l.ref(c.Name))
		}
	}
	return r, nil
}
