//go:build integration

package chaos

import (
	"fmt"
	"time"
)

const (
	// lossWindow is how long a write normally takes to reach the store.
	lossWindow = time.Second
	// fenceLimit is how long a superseded member may acknowledge writes once it can reach
	// the store or an agent of the later epoch.
	fenceLimit = 3 * time.Second
)

// excuses are the only exceptions to the checks of writes.
type excuses struct {
	// rewound is the revision to which a cluster was rewound. Its later writes must be gone.
	rewound map[uint64]int64
	// mayLose is the time after which a cluster's writes may be lost.
	mayLose map[uint64]time.Duration
	// mayServe is the time until which a superseded cluster may acknowledge writes.
	mayServe map[uint64]time.Duration
	// forked are the failed writes on a survivor that was cut off. If it was the leader, they are
	// in its log alone, and take revisions that the superseded quorum gave to other writes.
	forked map[string]bool
}

func newExcuses() excuses {
	return excuses{map[uint64]int64{}, map[uint64]time.Duration{}, map[uint64]time.Duration{}, map[string]bool{}}
}

// oneClusterAtATime fails if a cluster acknowledged a write that was sent after a later
// cluster had acknowledged one.
func (r record) oneClusterAtATime(x excuses) error {
	groups := r.acksByCluster()
	for i := 1; i < len(groups); i++ {
		successor := groups[i][0]
		var late []op
		for _, o := range groups[i-1] {
			if o.call > successor.end && o.end > x.mayServe[o.cluster] {
				late = append(late, o)
			}
		}
		if len(late) > 0 {
			return fmt.Errorf("two clusters served at once: after the %s, the earlier cluster acknowledged %d more writes; the last is the %s", successor, len(late), late[len(late)-1])
		}
	}
	return nil
}

// durable fails unless each acknowledged write is held at its revision. The writes that
// a cluster may lose must be its last ones.
func (r record) durable(held map[string]int64, x excuses) error {
	newest := map[int64]int64{} // held revision, by generation
	for value, revision := range held {
		if !x.forked[value] {
			newest[generation(revision)] = max(newest[generation(revision)], revision)
		}
	}
	var lost []op
	for _, o := range r.acks() {
		revision, kept := held[o.value]
		target, rewound := x.rewound[o.cluster]
		since, mayLose := x.mayLose[o.cluster]
		undone := rewound && o.revision > target
		switch {
		case kept && undone:
			return fmt.Errorf("the rewind to revision %d kept the %s", target, o)
		case kept && revision != o.revision:
			return fmt.Errorf("the %s is now at revision %d", o, revision)
		case kept, undone:
		case !mayLose || o.end < since || o.revision < newest[generation(o.revision)]:
			lost = append(lost, o)
		}
	}
	if len(lost) > 0 {
		return fmt.Errorf("%d acknowledged writes are lost, from the %s to the %s", len(lost), lost[0], lost[len(lost)-1])
	}
	return nil
}
