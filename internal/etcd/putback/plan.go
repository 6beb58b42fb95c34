// Package putback returns one range of a running etcd to an earlier state, with ordinary
// transactions.
//
// Prepare compares the wanted keys with the live ones. Each write of Apply is conditional on
// the revision that Prepare saw, so a key that a client changes in between is left alone and
// reported. Nothing is remembered between runs: after an interruption, a new Prepare finds
// what still differs.
package putback

import (
	"cmp"
	"context"
	"errors"
	"os"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/etcd/keyfile"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// Etcd is the running cluster. Its errors wrap those of package rpctypes.
type Etcd interface {
	// Range is a linearizable read.
	Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error)
	// Txn may have been applied although it returns an error.
	Txn(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error)
	LeaseExists(ctx context.Context, id int64) (bool, error)
}

// Request says which keys go where.
type Request struct {
	Prefix string
	// Into replaces Prefix in the keys that are written. Nothing is deleted there.
	Into string
	// KeepNew keeps the live keys that the wanted state lacks.
	KeepNew bool
	// OnlyMissing leaves every live key as it is.
	OnlyMissing bool
	// Names is how many keys each List of the preview may name, up to MostNames.
	Names int
	// NeedsOwnRevision, if set, picks the values whose put or delete must end with a revision
	// that no other key has. See sharing.
	NeedsOwnRevision func(value []byte) bool
	// Adapt, if set, returns what to write in place of a wanted value. now is nil for a missing key.
	// Its error ends Prepare.
	Adapt func(ctx context.Context, key string, wanted, now []byte) ([]byte, error)
}

// Written is the prefix under which keys change.
func (q Request) Written() string { return cmp.Or(q.Into, q.Prefix) }

// Counts are the keys that are to be written, or have been.
type Counts struct {
	Created     int64 `json:"created"`
	Overwritten int64 `json:"overwritten"`
	Deleted     int64 `json:"deleted"`
	// Rewritten keys keep their value. An earlier run left them without a revision of their own.
	Rewritten int64 `json:"rewritten,omitempty"`
}

func (c *Counts) add(w *write) {
	switch {
	case w.deletes:
		c.Deleted++
	case w.isRewrite():
		c.Rewritten++
	case w.expected == 0:
		c.Created++
	default:
		c.Overwritten++
	}
}

// Total is the number of writes.
func (c Counts) Total() int64 { return c.Created + c.Overwritten + c.Deleted + c.Rewritten }

// A List names mostListed keys, or on request up to MostNames.
const (
	mostListed = 1000
	MostNames  = 200_000
)

// List counts keys, and names the first ones.
type List struct {
	Count int64    `json:"count"`
	Keys  [][]byte `json:"keys_base64,omitempty"`
}

func (l *List) add(key []byte, names int) {
	if l.Count++; len(l.Keys) < max(mostListed, min(names, MostNames)) {
		l.Keys = append(l.Keys, key)
	}
}

// Preview is what Apply would do.
type Preview struct {
	Counts
	Unchanged  int64 `json:"unchanged"`
	Kept       int64 `json:"kept"` // live keys that the wanted state lacks
	LeaseEnded List  `json:"lease_ended"`
	Creates    List  `json:"creates"`
	// Overwrites and Deletes name the live keys that would be changed. Differing names those that
	// OnlyMissing leaves with another value or lease.
	Overwrites List `json:"overwrites"`
	Deletes    List `json:"deletes"`
	Differing  List `json:"differing"`
	// Growth estimates by how many bytes the database grows.
	Growth int64 `json:"growth_bytes"`
}

// Wanted is the number of keys in the wanted state.
func (p Preview) Wanted() int64 {
	return p.Created + p.Overwritten + p.Rewritten + p.Unchanged + p.LeaseEnded.Count + p.Differing.Count
}

// Plan is a prepared set of writes. The caller closes it.
type Plan struct {
	Preview
	writes    *os.File       // see write.record
	revisions map[int64]bool // see sharesRevision
}

// Growth estimates what a key and its value of that size add to the database. It allows for etcd's
// record around them, and for pages that are not full.
func Growth(size int) int64 { return int64(size+64) * 3 / 2 }

// Prepare plans the writes that make the live keys equal to wanted, which all begin with
// q.Prefix and are read twice. It keeps the writes in a temporary file in dir.
func Prepare(ctx context.Context, etcd Etcd, q Request, wanted keyfile.Keys, dir string) (*Plan, error) {
	wanted = renamed(wanted, q)
	stops, err := stopsIn(wanted)
	if err != nil {
		return nil, err
	}
	live := pages(ctx, etcd, keytable.Prefix(q.Written()), &pb.RangeRequest{}, stops)
	file, err := scratch.File(dir)
	if err != nil {
		return nil, err
	}
	p, leases := &Plan{writes: file, revisions: map[int64]bool{}}, leaseCache{etcd, map[int64]bool{0: true}}
	err = keyfile.Write(file, func(yield func(*mvccpb.KeyValue, error) bool) {
		for pair, err := range keyfile.Join(live, wanted) {
			var w *write
			if err == nil {
				w, err = p.writeFor(ctx, pair, q, leases)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			if w != nil && !yield(w.record(), nil) {
				return
			}
		}
	})
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return p, nil
}

// Close frees the plan's disk space.
func (p *Plan) Close() error { return p.writes.Close() }

// writeFor counts one key, and returns its write if it needs one.
func (p *Plan) writeFor(ctx context.Context, pair keyfile.Pair, q Request, leases leaseCache) (w *write, err error) {
	now, wanted := pair.Old, pair.New
	isPut := wanted != nil && !pair.Same() && (now == nil || !q.OnlyMissing)
	if isPut && q.Adapt != nil {
		if wanted.Value, err = q.Adapt(ctx, string(wanted.Key), wanted.Value, now.GetValue()); err != nil {
			return nil, err
		}
	}
	switch {
	case pair.Same() && p.sharesRevision(pair, q):
		w = &write{key: now.Key, value: now.Value, lease: now.Lease, expected: now.ModRevision}
	case pair.Same():
		p.Unchanged++
		return nil, nil
	case wanted == nil && (q.KeepNew || q.OnlyMissing || q.Into != ""):
		p.Kept++
		return nil, nil
	case now != nil && q.OnlyMissing:
		p.Differing.add(now.Key, 0)
		return nil, nil
	case wanted == nil:
		p.Deletes.add(now.Key, q.Names)
		w = &write{key: now.Key, deletes: true, expected: now.ModRevision}
	default:
		if exists, err := leases.exists(ctx, wanted.Lease); err != nil || !exists {
			p.LeaseEnded.add(wanted.Key, 0)
			return nil, err
		}
		if now != nil {
			p.Overwrites.add(now.Key, q.Names)
		} else {
			p.Creates.add(wanted.Key, q.Names)
		}
		w = &write{key: wanted.Key, value: wanted.Value, lease: wanted.Lease, expected: now.GetModRevision()}
	}
	w.sharing = q.sharingOf(pair)
	p.Counts.add(w)
	growth := Growth(len(w.key) + len(w.value))
	if w.sharing == repeated {
		growth *= 2
	}
	p.Growth += growth
	return w, nil
}

// renamed replaces the prefix of each key, which keeps their order.
func renamed(keys keyfile.Keys, q Request) keyfile.Keys {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		for kv, err := range keys {
			if err == nil {
				kv.Key = append([]byte(q.Written()), kv.Key[len(q.Prefix):]...)
			}
			if !yield(kv, err) {
				return
			}
		}
	}
}

// leaseCache asks about each lease once.
type leaseCache struct {
	etcd  Etcd
	known map[int64]bool
}

func (l leaseCache) exists(ctx context.Context, id int64) (exists bool, err error) {
	exists, known := l.known[id]
	if !known {
		exists, err = retry(ctx, func(ctx context.Context) (bool, error) { return l.etcd.LeaseExists(ctx, id) })
		l.known[id] = exists
	}
	return exists, err
}
