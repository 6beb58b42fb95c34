package rewind

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
)

const (
	// shipLimit is how long a rewind waits for the latest writes to be stored: the target may be among them.
	shipLimit = 5 * time.Second
	// shipperPoll is how long the shipper may take to notice them.
	shipperPoll = 300 * time.Millisecond
)

// storeIsBehind refuses a time after the end of the store, unless the cluster had written nothing
// since. Only the live cluster can tell: written is its revision when the rewind was asked for.
func storeIsBehind(cut replay.Cut, end cluster.Point, live cluster.Disk, written int64) error {
	if written <= end.Revision && end.Epoch == live.Epoch() && end.History == live.History {
		return nil
	}
	return fmt.Errorf("the state at %s is unknown: the store ends at revision %d, and the cluster is at revision %d. The nearest restorable point is --at %s",
		cut, end.Revision, written, replay.Cut{Time: end.Time})
}
