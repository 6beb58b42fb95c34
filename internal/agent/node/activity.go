package node

import "time"

// Activity is what the loop is doing.
type Activity struct {
	What  string // completes "trying to"; "": it waits for the next round
	Began time.Time
	Step  bool // it takes a step, and does not observe
	Long  bool // the step copies a database, and has no time limit
	// Served is when etcd last served a read during a step, this one or an earlier one.
	Served time.Time
}

// Doing records what the loop begins to do.
func (n *Node) Doing(a Activity) {
	a.Began = time.Now()
	a.Served = n.Activity().Served
	n.activity.Store(&a)
}

// Activity returns what the loop is doing.
func (n *Node) Activity() Activity { return *n.activity.Load() }

// NoteServed records that etcd served a read at that time.
func (n *Node) NoteServed(at time.Time) {
	was := n.activity.Load()
	now := *was
	now.Served = at
	n.activity.CompareAndSwap(was, &now)
}
