package weekstore

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// The time between two segments.
const (
	busyInterval  = time.Second / 2
	quietInterval = 50 * time.Second
)

// writer appends to a week.
type writer struct {
	*Week
	load   *load
	store  *store.Store
	sealed backup.Store
	codec  *chain.Codec
	base   string // the first snapshot's key, until the first segment has named it

	pack  []byte // the segments of this hour
	sizes []uint32
}

// writeUntil runs the load from its start, and stores what comes after the week's end.
func (w *Week) writeUntil(ctx context.Context, end time.Time, say func(string)) error {
	keys, err := w.Sealer()
	if err != nil {
		return err
	}
	out := &writer{Week: w, load: newLoad(w.Idle)}
	out.codec = chain.NewCodec(keys)
	if out.store, err = store.Open(ctx, "file://"+w.StoreDir()+"?create_dir=true", Cluster); err != nil {
		return err
	}
	defer out.store.Close()
	out.sealed = backup.Sealed(out.store, keys)
	if w.End.Number == 0 {
		if err := out.begin(ctx); err != nil {
			return err
		}
	}
	var snapshots errgroup.Group
	snapshots.SetLimit(1)
	for hour := 0; err == nil && w.End.At.Add(busyInterval).Before(end); hour++ {
		stored := w.End.Number
		err = errors.Join(out.writeHour(hour, end), ctx.Err())
		if next := w.Began.Add(time.Duration(hour+1) * time.Hour); w.End.Number > stored && w.End.At.Equal(next) && (hour+1)%w.Spacing == 0 {
			m := out.member()
			snapshots.Go(func() error {
				_, err := out.snapshot(ctx, m, next)
				return err
			})
			if (hour+1)%24 == 0 {
				say(fmt.Sprintf("day %d is written", (hour+1)/24))
			}
		}
	}
	if err = errors.Join(err, snapshots.Wait()); err != nil {
		return err
	}
	return chain.NoteStarts(ctx, out.store)
}

// begin stores the first snapshot.
func (w *writer) begin(ctx context.Context) error {
	first, err := w.snapshot(ctx, w.member(), w.Began)
	if err != nil {
		return err
	}
	manifest, err := w.store.Read(ctx, first.Key)
	w.base, w.End = first.Key, chain.Base(first, 1, fmt.Sprintf("%x", sha256.Sum256(manifest)))
	return err
}

func (w *writer) member() member {
	m := member{w.Dir, *w.load}
	m.load.records = slices.Clone(m.load.records)
	return m
}

func (w *writer) snapshot(ctx context.Context, m member, at time.Time) (cluster.Backup, error) {
	return new(backup.Live).Take(ctx, m, w.sealed, backup.Meta{Cluster: Cluster, Epoch: 1, By: "a", Now: at})
}

// writeHour stores one hour of log, or its part before end.
func (w *writer) writeHour(hour int, end time.Time) error {
	interval := quietInterval
	if w.isBusy(hour) {
		interval = busyInterval
	}
	start := time.Duration(hour) * time.Hour
	for since := start + interval; since <= start+time.Hour && w.Began.Add(since).Before(end); since += interval {
		now := w.Began.Add(since)
		w.load.pending = nil
		w.load.churn()
		if number := slices.Index([]time.Duration{EarlyDeletion, LateDeletion}, since); number >= 0 {
			w.load.deleteNamespace(number, now)
		}
		if !now.After(w.End.At) {
			continue
		}
		object, err := w.segment(now)
		if err == nil && w.isLoose(hour) {
			err = w.put(chain.Key(1, 1, w.End.Number), object)
		} else {
			w.pack, w.sizes = append(w.pack, object...), append(w.sizes, uint32(len(object)))
		}
		if err != nil {
			return err
		}
	}
	if len(w.sizes) == 0 {
		return nil
	}
	if hour == 0 {
		w.HourBytes = int64(len(w.pack))
	}
	key, pack := chain.PackKey(1, 1, w.End.Number+1-uint64(len(w.sizes)), w.End.Number, "7eec"), append(chain.PackIndex(w.sizes), w.pack...)
	w.pack, w.sizes = w.pack[:0], nil
	return w.put(key, pack)
}

// segment encodes the pending writes, and moves the week's end.
func (w *writer) segment(now time.Time) (object []byte, err error) {
	s := chain.Segment{Header: chain.Header{Cluster: Cluster, ClusterID: clusterID, Epoch: 1, Chain: 1, Number: w.End.Number + 1, Previous: w.End.SHA256, Base: w.base,
		Etcd: version.Version, By: "a", From: w.End.At, To: now, FirstRevision: w.End.Revision, LastRevision: w.load.revision,
		Ceiling: chain.Bound{Index: w.load.index, Revision: w.load.revision}}}
	for i, q := range w.load.pending {
		index := w.End.Index + 1 + uint64(i)
		data, err := proto.Marshal(q.message(index))
		if err != nil {
			return nil, err
		}
		s.Entries = append(s.Entries, &raftpb.Entry{Term: new(uint64(term)), Index: &index, Type: raftpb.EntryNormal.Enum(), Data: data})
	}
	w.base = ""
	object, w.End, err = w.codec.Encode(s)
	return object, err
}

// put writes an object without the store's fsync.
func (w *writer) put(key string, data []byte) error {
	path := filepath.Join(w.StoreDir(), Cluster, key)
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600))
}
