package upkeep

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

const (
	// refusalFades is how long the log counts as refused while no shipper says so. Shipping may be changing hands.
	refusalFades = time.Minute
	// briefBreak is how long a former leader still watches the space. A slow or nearly full disk causes
	// elections, and a shortage must be able to last through them.
	briefBreak = 2 * time.Minute
)

// spaceTerm is what one leader has seen of a store's space. See plan.StoreSpace.
type spaceTerm struct {
	ledAt      time.Time // when this node last led
	disk       plan.DiskWatch
	log, packs plan.Refusals
	logEnd     cluster.LogEnd // the farthest that was reported
	freedAt    time.Time
	kept       int64

	look       node.Backoff // between the runs during a shortage
	hasStopped bool
	keptWhy    string // the planner's last reason for keeping the window
}

// followSpace is for a node that does not lead.
func (u *Upkeep) followSpace(ctx context.Context) {
	if time.Since(u.space.ledAt) < briefBreak {
		u.spaceFacts(ctx, u.Latest())
		return
	}
	u.space = spaceTerm{}
	u.refused.Store(nil)
}

// spaceFacts measures the store. It leaves out what only a survey tells.
func (u *Upkeep) spaceFacts(ctx context.Context, now *node.Snapshot) plan.StoreSpace {
	t, etcd := &u.space, now.Observation.Etcd.Value()
	t.noteLog(isReportedFull(now, u.st), LogEnd(now), u.Copy != nil)
	s := plan.StoreSpace{
		Log:         t.log,
		Packs:       t.packs,
		TestRefused: u.Tests.IsRefusedForReserve(),
		Database:    etcd.DBSize,
		Kept:        t.kept,
		FreedAt:     t.freedAt,
		Shortenings: slices.DeleteFunc(u.shortenings.all(), func(s cluster.Shortening) bool { return s.Store != u.st.String() }),
	}
	if refused := u.refused.Load(); refused != nil {
		s.Snapshots = *refused
	}
	if newest := u.Catalog.NewestKnown(); newest != nil {
		s.Snapshot = newest.StoredSize
	}
	var measured plan.StoreRoom
	if room, known := u.Room(ctx); known {
		measured = plan.StoreRoom(room)
	}
	if ctx.Err() == nil { // else the measurement was called off, which says nothing about the disk
		s.Disk = t.disk.Measured(time.Now(), measured, s.Snapshot)
	}
	// A rewind restores beside the running etcd, and stores the present state and its target. A recovery may use the reserve.
	rewind := replay.Plan{Base: cluster.Backup{Size: etcd.DBSize}, Segments: 1, Etcd: etcd.Version}.Needs() + 2*s.Snapshot
	s.Restore = max(rewind, now.Observation.Disk.Space.OwnLog-measured.Reserved)

	t.hasStopped = s.HasStopped()
	if !s.IsShort() {
		t.look, t.keptWhy = node.Backoff{}, ""
	}
	return s
}

// noteLog follows the shipper's refusals. With two stores, the log's end also moves while one of them refuses.
func (t *spaceTerm) noteLog(isRefused bool, end cluster.LogEnd, hasTwoStores bool) {
	hasGrown := t.logEnd.Before(end)
	if hasGrown {
		t.logEnd = end
	}
	wasStored := hasGrown && !(hasTwoStores && isRefused)
	if wasStored || time.Since(t.log.Last) >= refusalFades {
		t.log = plan.Refusals{}
	}
	if isRefused {
		t.log = t.log.Add(time.Now())
	}
}

// isReportedFull goes by the node that ships, which keeps trying. Another's failure may be old.
func isReportedFull(now *node.Snapshot, st *store.Store) bool {
	says := func(r cluster.Report) bool {
		if r.Log == nil || !r.Log.Shipping {
			return false
		}
		full := []string{r.Log.UnableKind.FullStore, r.Log.Store.FailingKind.FullStore, r.Log.Copy.FailingKind.FullStore}
		return slices.Contains(full, st.String())
	}
	return says(now.Report) || slices.ContainsFunc(now.Observation.Reports, says)
}

// NoteWrite takes the result of storing or copying a snapshot.
func (u *Upkeep) NoteWrite(err error) {
	if u.st == nil || !u.st.IsFull(err) {
		u.refused.Store(nil)
		return
	}
	earlier := cmp.Or(u.refused.Load(), &plan.Refusals{})
	u.refused.Store(new(earlier.Add(time.Now())))
}

// stoppedNotice says why the window does not make room in a full store.
func (u *Upkeep) stoppedNotice() error {
	t := &u.space
	if !t.hasStopped || t.keptWhy == "" {
		return nil
	}
	what := "snapshots"
	if t.log.Any() {
		what = "backups"
	}
	return fmt.Errorf("%s to %s have stopped, because it is full; the backup window is kept for now, because %s; add space to it",
		what, u.st, t.keptWhy)
}
