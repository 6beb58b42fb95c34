//go:build integration

package chaos

import "fmt"

// watchesComplete checks that each watch got every revision once and in order, that all
// watches agree with each other and with the acknowledgements, and that a watch got a
// compaction error exactly when it came to a new cluster. Each revision has one event.
func (r record) watchesComplete() error {
	type position struct {
		cluster  uint64
		revision int64
	}
	keys := map[position]string{}
	for _, o := range r.acks() {
		keys[position{o.cluster, o.revision}] = o.value
	}
	last := map[string]position{} // by node
	for _, e := range r.events {
		at := position{e.cluster, e.revision}
		before, started := last[e.node]
		if !started {
			before = position{e.cluster, 1}
		}
		switch {
		case e.compacted && generation(e.revision) > generation(before.revision):
		case e.compacted:
			return fmt.Errorf("the watch on %s was compacted from revision %d to %d within one epoch", e.node, before.revision, e.revision)
		case e.cluster != before.cluster:
			return fmt.Errorf("the watch on %s went from cluster %x to %x without an error", e.node, before.cluster, e.cluster)
		case e.revision != before.revision+1:
			return fmt.Errorf("the watch on %s got revision %d after %d", e.node, e.revision, before.revision)
		case keys[at] != "" && keys[at] != e.key:
			return fmt.Errorf("the watch on %s got %s at revision %d, where another client saw %s", e.node, e.key, e.revision, keys[at])
		default:
			keys[at] = e.key
		}
		last[e.node] = at
	}
	return nil
}
