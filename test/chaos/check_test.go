//go:build integration

package chaos

import (
	"fmt"
	"maps"
	"slices"
)

// checkAll checks the whole history against the members' final state.
func (r *rig) checkAll() {
	r.t.Helper()
	r.load.pause()
	last := r.writeThrough(r.members...)
	r.await("every member's watch to deliver the last write", func() error {
		events := r.history.snapshot().events
		for _, m := range r.members {
			if !slices.ContainsFunc(events, func(e event) bool { return e.node == m.name && e.key == last.value }) {
				return fmt.Errorf("the watch on %s lacks the %s", m, last)
			}
		}
		return nil
	})
	r.await("all members to hold the same writes", func() error {
		for _, m := range r.members[1:] {
			if !maps.Equal(r.contents(m), r.contents(r.members[0])) {
				return fmt.Errorf("%s differs from %s", m, r.members[0])
			}
		}
		return nil
	})
	r.checkWrites()
	seen := r.history.snapshot()
	must(r.t, seen.linearizable())
	must(r.t, seen.watchesComplete())
}

// checkWrites checks that one cluster acknowledged writes at a time, and that they are kept.
func (r *rig) checkWrites() {
	r.t.Helper()
	seen := r.history.snapshot() // before the contents, so that they include it
	for _, err := range []error{seen.oneClusterAtATime(r.excuses), seen.durable(r.contents(r.members[0]), r.excuses)} {
		if err != nil {
			r.t.Error(err)
		}
	}
	if r.t.Failed() {
		r.t.FailNow()
	}
}

func (r *rig) contents(m *machine) (held map[string]int64) {
	r.t.Helper()
	r.await("the keys of "+m.name, func() (err error) {
		held, err = m.client.contents()
		return err
	})
	return held
}

// writeThrough has each machine acknowledge a write, and returns the last.
func (r *rig) writeThrough(machines ...*machine) (last op) {
	r.t.Helper()
	for _, m := range machines {
		r.await(m.name+" to acknowledge a write", func() (err error) {
			last, err = m.client.write()
			return err
		})
	}
	return last
}
