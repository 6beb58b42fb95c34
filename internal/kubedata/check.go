package kubedata

import (
	"cmp"
	"context"
	"slices"
	"time"
)

func (r *Result) count(a Action) {
	switch a {
	case Create:
		r.Created++
	case Cancel, Protect:
		r.Cancelled++
	case Adopt:
		r.Adopted++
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

// check counts only the objects that are there in a plan from after the writes.
func (w *writer) check(ctx context.Context, p *Plan) (r Result) {
	r.Missing = w.confirmed.Missing()
	for _, shown := range w.confirmed.where(w.confirmed.promises) {
		c, writes, ref := p.byName[shown.Name], w.written[shown.Name], p.live.ref(shown.Name)
		done := shown.outcome
		for _, o := range writes {
			if o.Action != Rewrite && (o.Action != Adopt || len(writes) == 1) {
				done = o
			}
		}
		if len(writes) == 0 && (shown.Action == Wake || shown.Action == Adopt) { // its controller has done that
			done = outcome{Action: Exists}
		}
		switch {
		case shown.isTakenBack:
			r.Missing = append(r.Missing, Object{Ref: ref, Action: Blocked, Missing: true,
				Note: "Kubernetes deleted its old version, probably because its owner of that time is gone, so it has its newer content again; undelete that owner first"})
		case c.Action == Adopt:
			if len(writes) > 0 && done.Action != Adopt {
				r.count(done.Action)
			}
			c.Note, c.Missing = "it does not have its old owners yet; to give them back, run the command again", true
			r.Missing = append(r.Missing, p.object(c))
		case w.isBack(c, shown) && c.isSame() && c.Missing && !shown.Missing && shown.Action != Replace:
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
		case len(writes) > 0 && (c.now == nil || c.isSame() && shown.Action != Replace):
			r.Vanished = append(r.Vanished, ref)
		case len(writes) == 0 && shown.Action == Create && w.confirmed.quiet == 0:
			r.Conflicts = append(r.Conflicts, ref)
		case c.Missing || c.Action.writes():
			c.Note, c.Missing = cmp.Or(c.Note, "it has just been deleted"), true
			r.Missing = append(r.Missing, p.object(c))
		}
	}
	return r
}

func (w *writer) isBack(c, shown *candidate) bool {
	switch {
	case c.now == nil || c.now.Terminating != nil:
		return false
	case shown.Action == Replace:
		return c.Action == Exists && (!c.Missing || w.confirmed.found.Query.Rewind)
	case c.Opaque || c.now.Opaque: // any update changes its bytes
		return c.isSame() || c.now.Created <= w.revisions[c.Name]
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
