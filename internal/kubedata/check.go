package kubedata

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
)

func (r *Result) count(a Action) {
	switch a {
	case Create:
		r.Created++
	case Cancel, Protect:
		r.Cancelled++
	case Replace:
		r.Replaced++
	case Rewrite, Wake:
		r.Rewritten++
	}
}

// soFar counts the writes of a run that has stopped early.
func (w *writer) soFar() (r Result) {
	for _, writes := range w.written {
		r.count(writes[0].Action)
	}
	return r
}

// check reads the objects back, and counts only those that are there.
func (w *writer) check(ctx context.Context) (r Result, _ error) {
	p, err := w.planAgain(ctx)
	if err != nil {
		return w.soFar(), fmt.Errorf("reading the objects back: %w", err)
	}
	r.Missing = w.confirmed.Missing()
	for _, shown := range w.confirmed.where(w.confirmed.promises) {
		c, writes, ref := p.byName[shown.Name], w.written[shown.Name], p.live.ref(shown.Name)
		done := shown.outcome
		for _, o := range writes {
			if o.Action != Rewrite {
				done = o
			}
		}
		if len(writes) == 0 && shown.Action == Wake { // it has started its Pods by itself
			done = outcome{Action: Exists}
		}
		switch {
		case w.isQueued(c):
			c.addNote("the garbage collector may still delete it; restart kube-controller-manager to prevent that, and run the command again")
			c.Missing = true
			r.Missing = append(r.Missing, p.object(c))
		case w.isBack(c, shown) && c.isSame() && c.Missing && !shown.Missing:
			r.count(done.Action)
			r.Missing = append(r.Missing, p.object(c))
		case w.isBack(c, shown):
			r.count(done.Action)
			if done.Missing && !shown.Missing { // its volume went after the preview
				r.Missing = append(r.Missing, Object{Ref: ref, Action: done.Action, Note: done.Note, Missing: true})
			}
		case len(writes) > 0 && p.mayHaveExpired(c), c.Action == LeftOut:
		case c.isStopping():
			c.addNote("it has not stopped yet, so run the command again when it is gone")
			c.Missing = true
			r.Missing = append(r.Missing, p.object(c))
		case len(writes) > 0 && (c.now == nil || c.isSame()):
			r.Vanished = append(r.Vanished, ref)
		case len(writes) == 0 && shown.Action == Create && w.confirmed.quiet == 0:
			r.Conflicts = append(r.Conflicts, ref)
		case c.Missing || c.Action.writes():
			c.Note, c.Missing = cmp.Or(c.Note, "it has just been deleted"), true
			r.Missing = append(r.Missing, p.object(c))
		}
	}
	return r, nil
}

func (w *writer) isBack(c, shown *candidate) bool {
	switch {
	case c.now == nil || c.now.Terminating != nil:
		return false
	case shown.Action == Replace:
		return !c.Missing
	case c.Opaque || c.now.Opaque: // any update changes its bytes
		return c.isSame() || len(w.written[c.Name]) > 0
	}
	return c.isSame()
}

// mayHaveExpired reports that the object or its owner is a Job that Kubernetes deletes by itself.
func (p *Plan) mayHaveExpired(c *candidate) bool {
	return slices.ContainsFunc(append(p.owners(c), c), func(o *candidate) bool {
		if !o.Expires {
			return false
		}
		j := jobOf(p.value(o))
		_, hadFinished := j.finished()
		return !hadFinished || j.hasExpired(time.Now())
	})
}
