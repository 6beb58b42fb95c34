package rewind

import (
	"context"
	"fmt"
	"os"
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

// Foresight asks what Kubernetes would do after a rewind to At. Dir is free for temporary files.
type Foresight struct{ At, Dir string }

// Foreseer answers a Foresight with warnings. It has none for other data.
type Foreseer func(context.Context, Foresight) ([]string, error)

// foresee turns a failure into a warning, because that must not stop a rewind.
func (rw *Rewinder) foresee(ctx context.Context, at string) (warnings []string) {
	if rw.Foresee == nil {
		return nil
	}
	dir, err := rw.ForPrefix.WorkDir()
	if err == nil {
		defer os.RemoveAll(dir)
		warnings, err = rw.Foresee(ctx, Foresight{at, dir})
	}
	if err != nil {
		return []string{err.Error()}
	}
	return warnings
}

// storeIsBehind refuses a time after the end of the store, unless the cluster had written nothing
// since. Only the live cluster can tell: written is its revision when the rewind was asked for.
func storeIsBehind(cut replay.Cut, end cluster.Point, live cluster.Disk, written int64) error {
	if written <= end.Revision && end.Epoch == live.Epoch() && end.History == live.History {
		return nil
	}
	return fmt.Errorf("the state at %s is unknown: the store ends at revision %d, and the cluster is at revision %d. The nearest restorable point is --at %s",
		cut, end.Revision, written, replay.Cut{Time: end.Time})
}
