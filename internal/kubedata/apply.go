package kubedata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/etcd/putback"
	"github.com/quorate/quorate/internal/sys/clock"
)

// settle is how long controllers get to see a write. etcd does not show when they have, so Apply
// checks afterwards that nothing was deleted again.
const settle = 2 * time.Second

const (
	// mostPlans bounds how often in a row Apply plans again because someone else has written first.
	mostPlans = 10
	// mostWrites bounds how often one object is brought back while a deletion is under way.
	mostWrites = 3
	// patience bounds each wait for such a deletion to stop.
	patience = 5 * time.Minute
	// awaitFor bounds the wait for a Pod to stop, or for the garbage collector to get through its queue.
	// It is three times a Pod's default grace period.
	awaitFor = 90 * time.Second
	poll     = 500 * time.Millisecond
)

// Confirm plans again, because the operator may have taken minutes to agree to p. It fails if the
// preview has changed, unless a deletion is under way: that one must not win by being quicker.
func (p *Plan) Confirm(ctx context.Context, etcd putback.Etcd) (*Plan, error) {
	if p.quiet > 0 {
		same := *p
		same.live = newLive(p.found.Catalog, etcd)
		return &same, nil
	}
	next, err := Prepare(ctx, etcd, p.found, p.values)
	if err == nil && !(slices.Equal(next.Objects, p.Objects) && maps.Equal(next.replaced, p.replaced)) {
		err = errors.New("the cluster has changed since the preview; run the command again")
	}
	return next, err
}

// Apply writes the objects, each only if its key is as the plan saw it. If one is not, its transaction
// writes nothing and Apply plans again: the dependents of an owner that was created again would
// be deleted, and a claim's data with them.
//
// The result is valid with an error too, except that the last transaction may have been applied
// without being counted.
func (p *Plan) Apply(ctx context.Context) (Result, error) {
	if p.Refused != "" {
		return Result{}, errors.New(p.Refused)
	}
	w := &writer{confirmed: p, written: map[Name][]outcome{}, revisions: map[Name]int64{}, stage: math.MaxInt, isCollected: !p.awaitsCollector}
	var err error
	if p.quiet > 0 || p.awaitsCollector {
		err = w.outlastDeletion(ctx)
	} else if err = w.persist(ctx, p, w.writeAll); err == nil && slices.ContainsFunc(p.candidates, mayBeUndone) {
		clock.Sleep(ctx, settle)
	}
	var last *Plan
	if err == nil {
		last, err = w.giveOwnersBack(ctx)
	}
	if err == nil {
		err = w.takeBack(ctx, last)
	}
	if err != nil {
		return w.soFar(), err
	} else if !w.isCollected {
		err = errors.New("the garbage collector is not running, or is far behind, so it may still delete objects that have owners; restart kube-controller-manager, which empties its queue")
	}
	return w.check(ctx, last), err
}

// mayBeUndone reports that the garbage collector, or the tool that created the object again, may act on the write.
func mayBeUndone(c *candidate) bool {
	return c.Action == Replace || c.returns() && (len(c.Owners) > 0 || c.Opaque)
}

type writer struct {
	confirmed *Plan
	written   map[Name][]outcome // one for each write
	revisions map[Name]int64     // of the last write
	stage     int                // of the last transaction
	wrote     time.Time          // likewise
	probed    time.Time          // when the last probe was sent
	// isCollected says that the garbage collector has been through its queue since the last change.
	isCollected bool
}

// outlastDeletion lets a deletion end before it writes, or cancels it. DESIGN.md gives the reason for each step.
func (w *writer) outlastDeletion(ctx context.Context) (err error) {
	cancels := func(is func(*candidate) bool) bool {
		return slices.ContainsFunc(w.confirmed.candidates, func(c *candidate) bool { return c.Action == Cancel && is(c) })
	}
	switch {
	case cancels((*candidate).isContainer):
		err = w.untilQuiet(ctx, w.confirmed.quiet, w.writeUrgent, func(*candidate) bool { return false })
	case cancels(func(c *candidate) bool { return slices.Contains(c.now.Finalizers, metav1.FinalizerDeleteDependents) }):
	case w.confirmed.awaitsCollector && !w.confirmed.found.Query.Rewind:
		err = w.untilQuiet(ctx, 0, w.writeUrgent, func(*candidate) bool { return false })
	}
	if err != nil {
		return err
	}
	return w.untilQuiet(ctx, max(w.confirmed.quiet, settle), w.writeAll, (*candidate).isStopping)
}

// untilQuiet plans and writes until the plan has stayed the same for a while, the garbage collector
// has been through its queue since, and no object is awaited.
func (w *writer) untilQuiet(ctx context.Context, quiet time.Duration, write func(context.Context, *Plan) error, isAwaited func(*candidate) bool) (err error) {
	last := w.confirmed.Objects
	for began, changed := time.Now(), time.Now(); ctx.Err() == nil; clock.Sleep(ctx, poll) {
		var p *Plan
		if w.isCollected, err = w.probeCollector(ctx, changed); err == nil {
			p, err = w.planAgain(ctx)
		}
		if err == nil {
			err = w.persist(ctx, p, write)
		}
		if err != nil {
			return err
		}
		if !slices.Equal(p.Objects, last) || w.wrote.After(changed) {
			last, changed, w.isCollected = p.Objects, time.Now(), !w.confirmed.awaitsCollector
		}
		isOver := w.isCollected && !slices.ContainsFunc(p.candidates, isAwaited)
		switch {
		case time.Since(changed) >= quiet && (isOver || time.Since(began) >= awaitFor):
			return nil
		case changed.Sub(began) >= patience:
			return fmt.Errorf("objects are still being deleted after %s; stop the tool that deletes them, and undo those deletions with --all --at %s", patience, p.candidates[0].State.At())
		}
	}
	return context.Cause(ctx)
}

// persist writes a plan, and newer ones for as long as someone else writes first.
func (w *writer) persist(ctx context.Context, p *Plan, write func(context.Context, *Plan) error) error {
	for failures := 1; ; failures++ {
		before := len(w.written)
		err := write(ctx, p)
		if len(w.written) > before {
			failures = 1
		}
		if !errors.Is(err, putback.ErrChanged) || failures == mostPlans {
			return err
		}
		if p, err = w.planAgain(ctx); err != nil {
			return err
		}
	}
}

// planAgain plans only what the operator has agreed to.
func (w *writer) planAgain(ctx context.Context) (*Plan, error) {
	confirmed, allowed := w.confirmed, 1
	if confirmed.quiet > 0 {
		allowed = mostWrites
	}
	return prepare(ctx, confirmed.live.etcd, confirmed.found, confirmed.values, confirmed.keys, func(p *Plan) {
		for _, c := range p.candidates {
			switch shown := confirmed.byName[c.Name]; {
			case !c.Action.writes() || c.Action == Rewrite:
			case c.Action == Wake && len(w.written[c.Name]) > 0:
				c.outcome = c.afterWake(w.written[c.Name][0].Action)
			case c.Action == Replace && shown.Action != Replace && c.isSame() && !c.Opaque: // it was edited after it came back
				c.outcome = outcome{Action: Exists}
			case !confirmed.promises(shown):
				c.outcome = shown.outcome
			case c.Action == Adopt:
			case c.Action == Replace && (p.replaced[c.Name] != confirmed.replaced[c.Name] || len(w.written[c.Name]) > 0):
				c.block("someone else has written it meanwhile; stop that tool, and run the command again")
			case len(w.written[c.Name]) >= allowed, shown.overwrites != nil && len(w.written[c.Name]) > 0:
				c.block("it was deleted again")
			}
		}
	})
}

// promises reports that the object is to be there after Apply. While a deletion is under way, that
// includes what it has not reached yet.
func (p *Plan) promises(c *candidate) bool {
	return c.Action.writes() || (p.quiet > 0 || p.awaitsCollector) && c.isThere()
}

// writeUrgent stops the controllers' next pass, and keeps the volumes.
func (w *writer) writeUrgent(ctx context.Context, p *Plan) error {
	for _, c := range p.candidates {
		var objects []*candidate
		if c.Action == Protect || c.Action == Cancel && (c.isContainer() || c.Path == claims || c.Path == volumes) {
			p.disowned[c.Name] = c.Action == Cancel && c.Path == claims && p.isGarbage(ctx, c.Name, c.now.header, p.present)
			objects = append(objects, c)
		}
		account := p.byName[Name{"serviceaccounts", c.Name.Name, "default"}]
		if len(objects) > 0 && c.Path == namespaces && account != nil && account.returns() {
			objects = append(objects, account)
		}
		if err := w.put(ctx, p, objects); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) writeAll(ctx context.Context, p *Plan) error {
	for _, c := range p.creates(statefulSets) {
		if shown := w.confirmed.byName[c.Name]; shown.Action == Create && shown.Note != c.Note {
			return fmt.Errorf("the preview no longer holds for %s", p.live.ref(c.Name))
		}
	}
	if _, _, err := putback.Put(ctx, p.live.etcd, p.reserve); err != nil {
		return err
	}
	for _, b := range p.batches {
		if b.stage > w.stage {
			clock.Sleep(ctx, settle)
		}
		w.stage = b.stage
		if err := w.put(ctx, p, b.objects); err != nil {
			return err
		}
	}
	return w.putEach(ctx, p, p.where(func(c *candidate) bool { return c.Action == Wake }))
}

// putEach writes each object by itself.
func (w *writer) putEach(ctx context.Context, p *Plan, objects []*candidate) error {
	for _, c := range objects {
		if err := w.put(ctx, p, []*candidate{c}); err != nil {
			return err
		}
	}
	return nil
}

// put writes objects in one transaction.
func (w *writer) put(ctx context.Context, p *Plan, objects []*candidate) error {
	var puts []*mvccpb.KeyValue
	for _, c := range objects {
		kv, err := p.putFor(ctx, c)
		if err = cmp.Or(p.live.err, p.err, err); err != nil {
			return fmt.Errorf("writing %s: %w", p.live.ref(c.Name), err)
		}
		puts = append(puts, kv)
	}
	done, revision, err := putback.Put(ctx, p.live.etcd, puts)
	for _, c := range objects[:done] {
		w.revisions[c.Name] = revision
		w.written[c.Name], w.wrote = append(w.written[c.Name], c.outcome), time.Now()
	}
	return err
}

// putFor returns an object's new value, with the revision that its key must have. It reads an
// existing object once more, so that a controller's updates of the status do not keep it out.
func (p *Plan) putFor(ctx context.Context, c *candidate) (_ *mvccpb.KeyValue, err error) {
	var now *mvccpb.KeyValue
	if c.now != nil {
		now = p.live.get(ctx, c.Name)
		if now == nil || headerOf(now.Value).UID != c.now.UID {
			return nil, putback.ErrChanged
		}
	}
	value := p.value(c)
	switch {
	case c.Action == Rewrite, c.Action == Wake:
		value = now.Value
	case c.Action == Protect:
		value, err = p.protected(ctx, c.Name, now.Value)
	case c.Action == Adopt:
		value, err = withMetadata(now.Value, func(m *metav1.ObjectMeta) { m.OwnerReferences = p.adopted(ctx, c, m.OwnerReferences) })
	case c.Action == Replace && contentDigest(now.Value) != p.replaced[c.Name]:
		err = putback.ErrChanged
	case c.Action == Replace:
		value, err = p.replacement(ctx, c, now.Value)
	case c.Action == Cancel && !isRecord(c.Name):
		value, err = revived(c.Name, now.Value, value)
	case c.Terminating != nil: // see root.unseen
		value, err = revived(c.Name, value, value)
	}
	if err == nil && p.disowned[c.Name] {
		value, err = withMetadata(value, func(m *metav1.ObjectMeta) { m.OwnerReferences = nil })
	}
	return &mvccpb.KeyValue{Key: []byte(p.live.key(c.Name)), Value: value, ModRevision: now.GetModRevision()}, err
}
