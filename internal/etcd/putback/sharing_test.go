package putback

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var objects = Request{Prefix: "\xff", NeedsOwnRevision: func(value []byte) bool { return strings.HasPrefix(string(value), "v") }}

// transactions returns the keys of each revision that change makes. A deleted key has a minus sign.
func (r *rig) transactions(change func()) string {
	before, err := r.client.Put(r.t.Context(), "mark", "")
	r.must(nil, err)
	events := r.client.Watch(r.t.Context(), "", clientv3.WithPrefix(), clientv3.WithRev(before.Header.Revision+1))
	change()
	r.remove("mark")
	text, last := "", int64(0)
	for answer := range events {
		for _, e := range answer.Events {
			if string(e.Kv.Key) == "mark" {
				return strings.TrimPrefix(text, " | ")
			}
			if e.Kv.ModRevision != last {
				text, last = text+" |", e.Kv.ModRevision
			}
			if text += " "; e.Type == clientv3.EventTypeDelete {
				text += "-"
			}
			text += strings.TrimPrefix(string(e.Kv.Key), "a/")
		}
	}
	return "the watch has ended"
}

func objectsChangeTogether(r *rig) {
	lease := r.lease()
	r.put("a/claim", "v1")
	r.put("a/owner", "v1", clientv3.WithLease(lease))
	r.put("a/plain", "1")
	wanted := r.keys("a/")
	r.remove("a/owner")
	for key, value := range map[string]string{"a/another": "v2", "a/claim": "v2", "a/newer": "v2", "a/other": "2", "a/plain": "2"} {
		r.put(key, value)
	}
	q := objects
	q.Prefix = "a/"
	const want = "claim -other owner plain | -another | -newer | owner | claim"
	if got := r.transactions(func() { r.apply(r.prepare(q, wanted), r.etcd) }); got != want {
		r.t.Errorf("wrote %q, want %q", got, want)
	}
	if got := r.keys("a/owner")[0].Lease; got != int64(lease) {
		r.t.Errorf("the lease is %x", got)
	}
	if again := r.prepare(q, wanted); again.Total() != 0 {
		r.t.Errorf("a second run plans %+v", again.Counts)
	}
}

// wantRepeated checks that each key but the first was put again after its creation.
func (r *rig) wantRepeated(after string) {
	r.t.Helper()
	revisions := map[int64]bool{}
	for i, kv := range r.keys("\xff") {
		if revisions[kv.ModRevision] || i > 0 && kv.ModRevision == kv.CreateRevision {
			r.t.Errorf("after %s, %q has no revision of its own", after, kv.Key)
		}
		revisions[kv.ModRevision] = true
	}
}

func objectsAfterLostAnswer(r *rig) {
	wanted, values := many(5, 1)
	faults := []error{rpctypes.ErrTimeoutDueToLeaderFail}
	got := r.apply(r.prepare(objects, wanted), faulty{r.etcd, func(_ *pb.TxnResponse, err error) error {
		if len(faults) > 0 {
			err, faults = faults[0], nil
		}
		return err
	}})
	if got.Counts != (Counts{Created: 5}) {
		r.t.Errorf("did %+v", got)
	}
	r.want("\xff", values)
	r.wantRepeated("a lost answer")
}

var errCrashed = errors.New("the agent has crashed")

// crashing passes only that many transactions on.
type crashing struct {
	Etcd
	left int
}

func (c *crashing) Txn(ctx context.Context, q *pb.TxnRequest) (*pb.TxnResponse, error) {
	if c.left--; c.left < 0 {
		return nil, errCrashed
	}
	return c.Etcd.Txn(ctx, q)
}

// The agent stops after each transaction in turn, and a second run finishes.
func objectsAfterCrash(r *rig) {
	wanted, values := many(5, 1)
	for stopAfter := 1; stopAfter <= len(wanted); stopAfter++ {
		r.remove("")
		_, err := r.prepare(objects, wanted).Apply(r.t.Context(), &crashing{r.etcd, stopAfter})
		p, want := r.prepare(objects, wanted), Counts{Rewritten: int64(len(wanted) - stopAfter)}
		if got := r.apply(p, r.etcd); !errors.Is(err, errCrashed) || p.Counts != want || got.Counts != want {
			r.t.Errorf("after %v, previewed %+v and did %+v, want %+v", err, p.Counts, got.Counts, want)
		}
		r.want("\xff", values)
		r.wantRepeated(fmt.Sprint("a crash after transaction ", stopAfter))
	}
}

func rewriteBesideAClient(r *rig) {
	wanted, values := many(3, 1)
	r.apply(r.prepare(Request{Prefix: "\xff"}, wanted), r.etcd) // as release 0.4.0 wrote objects
	p := r.prepare(objects, wanted)
	values["\xff001"] = "client"
	r.put("\xff001", "client")
	if got := r.apply(p, r.etcd); got.Rewritten != 2 || got.Conflicts.Count > 0 {
		r.t.Errorf("did %+v", got)
	}
	r.want("\xff", values)
	r.wantRepeated("a second run")
}

// After the shared transaction, a client writes two of the keys, and the command is interrupted.
func putAgain(r *rig) {
	wanted, values := many(6, 1)
	ctx, cancel := context.WithCancel(r.t.Context())
	defer cancel()
	meanwhile := sync.OnceFunc(func() {
		r.put("\xff001", "client")
		r.remove("\xff002")
		cancel()
	})
	_, _, err := Put(ctx, faulty{r.etcd, func(_ *pb.TxnResponse, err error) error { meanwhile(); return err }}, wanted)
	r.must(nil, err)
	values["\xff001"] = "client"
	delete(values, "\xff002")
	r.want("\xff", values)
	revisions := map[int64]bool{}
	for _, kv := range r.keys("\xff") {
		if kv.ModRevision == kv.CreateRevision || revisions[kv.ModRevision] {
			r.t.Errorf("%q has no revision of its own", kv.Key)
		}
		revisions[kv.ModRevision] = true
	}
}
