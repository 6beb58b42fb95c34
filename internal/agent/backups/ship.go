package backups

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/ship"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// unshippedFile says since when what the store lacks of the log waits.
const unshippedFile = "unshipped.json"

// shipping is what ships the raft log of the etcd beside, and its connection.
type shipping struct {
	*ship.Shipper
	member *statusOf
}

// flushLimit bounds the last requests to the stores when the agent ends.
const flushLimit = time.Second

// ship ships until ctx ends.
func (bs *Backups) ship(ctx context.Context) {
	defer bs.stores.shipping.member.close()
	if bs.stores.pair != nil {
		bs.Go(ctx, bs.stores.pair.Run, bs.stores.followShipper)
	}
	_ = bs.stores.shipping.Run(ctx) // it ends with ctx alone
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushLimit)
	defer cancel()
	if bs.stores.pair != nil {
		bs.stores.pair.Flush(last)
	}
	_ = (&tailTask{stores: bs.stores}).Run(last, nil) // without it, only the last seconds cannot be restored by time
}

// newShipping makes it; nil when that is not wanted, or there is no store.
func (bs *Backups) newShipping() *shipping {
	if !bs.Deltas || bs.Store == nil {
		return nil
	}
	member := &statusOf{dial: bs.Dial, url: bs.ClientURL()}
	quiet := &quietStatus{walDir: bs.WALDir(), status: member.ask}
	var st ship.Store = bs.Store
	if bs.stores.pair != nil {
		st = bs.stores.pair
	}
	s := ship.New(ship.Parts{Log: bs.Log, Cluster: bs.Cluster, Node: bs.Name,
		WALDir: bs.WALDir(), Store: st, Codec: chain.NewCodec(bs.Seal),
		Status: bs.ofObservedData(quiet.ask), Now: bs.Now, Hash: member.hash, Compare: bs.compareLog, Look: bs.shipScene, Kept: bs.Path(unshippedFile), Delay: bs.ShipDelay})
	bs.GaugeFunc("backup_unshipped_seconds", "Age of the oldest write that this agent knows is not in the store; 0 if there is none.",
		func() float64 { return bs.unshippedSeconds(s.Unshipped(time.Now())) })
	return &shipping{s, member}
}

// ofObservedData hides an etcd whose owner has given it other data since the last round.
func (bs *Backups) ofObservedData(status func(context.Context) (ship.Polled, error)) func(context.Context) (ship.Polled, error) {
	return func(ctx context.Context) (ship.Polled, error) {
		e, err := status(ctx)
		if err != nil || !bs.BackupOnly || e.Denied {
			return e, err
		}
		if o := bs.Latest().Observation; e.ClusterID != plan.EtcdID(o) || o.Disk.State == cluster.DiskData && bs.LiveWALDir() == "" {
			return ship.Polled{}, etcd.ErrOtherCluster
		}
		return e, err
	}
}

// statusOf asks our own etcd, through a connection that is made when it is
// first wanted.
type statusOf struct {
	dial   func(string) *etcd.Client
	url    string
	mu     sync.Mutex
	client *etcd.Client

	reading chan time.Time // gets the result of the read that is under way; only ask uses it
}

func (s *statusOf) ask(ctx context.Context) (ship.Polled, error) {
	current := s.confirm(ctx)
	e, err := s.dialled().Status(ctx)
	if errors.Is(err, etcd.ErrDenied) {
		return ship.Polled{EtcdState: cluster.EtcdState{Denied: true}}, nil
	}
	return ship.Polled{EtcdState: e, Current: current}, err
}

const (
	// confirmWait is how long a poll waits for a linearizable read. A slower read confirms a later poll.
	confirmWait = 50 * time.Millisecond
	// confirmLimit ends a read that comes too late to date anything.
	confirmLimit = 2 * chain.Tolerance
)

// confirm returns when a linearizable read began that has now succeeded, or the zero time. Only such
// a read shows that the member lacks no write: one that is cut off still names a leader for a while.
func (s *statusOf) confirm(ctx context.Context) (began time.Time) {
	if s.reading == nil {
		s.reading = make(chan time.Time, 1)
		go func(c *etcd.Client, began time.Time, result chan<- time.Time) {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), confirmLimit)
			defer cancel()
			if c.Healthy(ctx) != nil {
				began = time.Time{}
			}
			result <- began
		}(s.dialled(), time.Now(), s.reading)
	}
	select {
	case began = <-s.reading:
		s.reading = nil
	case <-time.After(confirmWait):
	}
	return began
}

// hash is for another goroutine than ask's.
func (s *statusOf) hash(ctx context.Context) (chain.HashKV, error) {
	h, err := s.dialled().HashKV(ctx, 0)
	return chain.HashKV(h), err
}

func (s *statusOf) dialled() *etcd.Client {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client == nil {
		s.client = s.dial(s.url)
	}
	return s.client
}

// close ends the connection: the next etcd may be of another epoch, whose log begins
// anew, and would let the last one's token wait until it has come as far.
func (s *statusOf) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil {
		s.client.Close()
		s.client = nil
	}
}

// Reconnect drops the shipper's connection, after a new etcd has been started.
func (bs *Backups) Reconnect() {
	if bs.stores.shipping != nil {
		bs.stores.shipping.member.close()
	}
}

// RestartLog starts a new chain of segments, on a snapshot that holds what etcd has applied so far.
func (bs *Backups) RestartLog(why string) { bs.stores.restartLog(why) }

func (ss *stores) restartLog(why string) {
	if ss.shipping != nil {
		ss.shipping.Restart(why, ss.Latest().Observation.Etcd.Value().Applied)
	}
}

// shipScene is what the shipper goes by. Its epoch is that of the data on this
// disk, as long as that is the charter's: whether etcd runs on it, the shipper
// sees for itself.
func (bs *Backups) shipScene() ship.Scene {
	o := bs.Latest().Observation
	reports, losses := bs.Reports(), bs.Losses()
	epoch, elsewhere := shipEpoch(o), o.Disk.State == cluster.DiskElsewhere
	return ship.Scene{Epoch: epoch, Elsewhere: elsewhere, Voters: len(cluster.Voters(o.Members.Value())), Reports: reports, Backup: bs.Newest(), Losses: losses,
		Diverged: o.Ledger.Diverged || slices.ContainsFunc(reports, func(r cluster.Report) bool { return r.Diverged != "" })}
}

// shipEpoch is 0 where there is nothing to ship, or no epoch to ship it as.
func shipEpoch(o plan.Observation) cluster.Epoch {
	c := plan.BackupCharter(o)
	switch {
	case o.OfAnother() || !c.Known() || o.Disk.State != cluster.DiskData:
		return 0
	case o.Disk.Stamp == nil && c.Value().Seed.Kind == cluster.SeedAdopted && c.Value().Seed.ClusterID == o.Disk.ClusterID:
		return c.Value().Epoch
	case o.Disk.Epoch() != c.Value().Epoch:
		return 0
	}
	return c.Value().Epoch
}

// Unshipped is the metric quorate_backup_unshipped_seconds; false where the raft log
// is not shipped.
func (bs *Backups) Unshipped() (time.Duration, bool) { return bs.stores.unshipped() }

func (ss *stores) unshipped() (time.Duration, bool) {
	if ss.shipping == nil {
		return 0, false
	}
	return ss.shipping.Unshipped(time.Now()), true
}

// LogReport is what the others are to know of our shipping.
func (bs *Backups) LogReport() *cluster.LogReport { return bs.stores.logReport() }

func (ss *stores) logReport() *cluster.LogReport {
	if ss.shipping == nil {
		return nil
	}
	r := ss.shipping.Report()
	ss.reportLags(&r)
	return &r
}

// fullWanted reports that a full snapshot is needed before the next scheduled one.
func (bs *Backups) fullWanted(o plan.Observation) bool {
	waits := func(r *cluster.LogReport) bool { return r != nil && r.WantsFull }
	_, newKeys := bs.keysChanged(o)
	return newKeys || bs.canRefill(o) || waits(bs.LogReport()) || slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return waits(r.Log) })
}

// canRefill reports that the store has lost data that a snapshot would put back. Only a snapshot
// ends that alarm, even if a shipper has already continued the log from an older one.
func (bs *Backups) canRefill(o plan.Observation) bool {
	if bs.Contents.Lacks() == "" {
		return false
	}
	once, epoch := bs.Contents.Farthest(), o.Ledger.Charter.Value().Epoch
	return once.Epoch < epoch || once.Epoch == epoch && once.Index <= o.Etcd.Value().Applied
}
