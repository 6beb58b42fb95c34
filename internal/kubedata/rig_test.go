package kubedata

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// rig is an etcd in memory with its history, for tests in virtual time. test/e2e has the real ones.
type rig struct {
	t      *testing.T
	prefix string
	empty  string // an etcd database
	keys   map[string]*mvccpb.KeyValue
	log    []logged // from revision 2
	starts []int    // of the periods, as lengths of the log; the newest first
	read   int      // periods
	stored int      // the length of the log in the store; 0: all

	damaged []int // the periods whose snapshots are
	lost    int64 // a revision that the stored log lacks
	rewound int   // the length of the log at which epoch 2 begins; 0: never

	// The garbage collector gets through its queue at backlog. It then calls collects, and deletes the probe.
	backlog  time.Time
	collects func()
	probe    string // the key, once one was written

	query        Query // without its objects and --at
	until        cluster.Point
	transactions []string
	beforeTxn    func() error
	beforeRange  func()
	repeatFails  func() error    // for a put of the value that a key has, which transactions leaves out
	shared       map[string]bool // by key: its last write had no revision of its own
}

type logged struct {
	key     string
	value   []byte // nil: a delete
	at      time.Time
	putBack bool
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, prefix: defaultPrefix, empty: filepath.Join(t.TempDir(), "db"), keys: map[string]*mvccpb.KeyValue{}, starts: []int{0}, shared: map[string]bool{}}
	r.query = Query{Namespace: "shop"}
	db, err := bbolt.Open(r.empty, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true})
	r.must(err)
	r.must(errors.Join(db.Update(func(tx *bbolt.Tx) error {
		_, keys := tx.CreateBucket([]byte("key"))
		_, meta := tx.CreateBucket([]byte("meta"))
		return errors.Join(keys, meta)
	}), db.Close()))
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) write(key string, value []byte) {
	r.log = append(r.log, logged{key, value, time.Now(), false})
	delete(r.shared, key)
	created := cmp.Or(r.keys[key].GetCreateRevision(), r.now().Revision)
	if r.keys[key] = (&mvccpb.KeyValue{Key: []byte(key), Value: value, CreateRevision: created, ModRevision: r.now().Revision}); value == nil {
		delete(r.keys, key)
	}
}

const widgetCRD = definitions + "/widgets.example.org"

// identity returns the apiVersion, kind, name and UID for a key.
func identity(key string) map[string]any {
	c := newCatalog("")
	c.add("example.org/widgets", Kind{Kind: "Widget", Group: "example.org"})
	n, _ := c.parse(key)
	return map[string]any{"apiVersion": strings.TrimPrefix(c.Kinds[n.Path].Group+"/v1", "/"), "kind": c.Kinds[n.Path].Kind, "name": n.Name, "uid": key}
}

// put stores an object. Each option is "owner KEY", "meta JSON" or the JSON of further fields.
func (r *rig) put(key string, options ...string) {
	id := identity(key)
	meta := map[string]any{"name": id["name"], "uid": key}
	object := map[string]any{"apiVersion": id["apiVersion"], "kind": id["kind"], "metadata": meta}
	var owners []any
	if key == widgetCRD {
		options = append(options, `"spec":{"group":"example.org","scope":"Namespaced","names":{"kind":"Widget","plural":"widgets","shortNames":["wd"]}}`)
	}
	for _, option := range options {
		if owner, is := strings.CutPrefix(option, "owner "); is {
			ref := identity(owner)
			ref["controller"], owners = true, append(owners, ref)
			meta["ownerReferences"] = owners
		} else if more, is := strings.CutPrefix(option, "meta "); is {
			r.must(json.Unmarshal([]byte("{"+more+"}"), &meta))
		} else {
			r.must(json.Unmarshal([]byte("{"+option+"}"), &object))
		}
	}
	value, err := json.Marshal(object)
	r.must(err)
	r.write(r.prefix+key, value)
}

func (r *rig) putAll(keys ...string) {
	for _, key := range keys {
		r.put(key)
	}
}

const withKey = encryptedMagic + "aescbc:v1:k:"

// encrypt stores an object whose key the API server has.
func (r *rig) encrypt(key string) {
	r.useKey(path.Dir(key), withKey)
	r.write(r.prefix+key, fmt.Append(nil, withKey, "\xff", len(r.log)))
}

// useKey gives another live object of a kind that encryption. The log does not have it.
func (r *rig) useKey(kind, encryption string) {
	key := r.prefix + strings.Replace(kind, "/shop", "/other", 1) + "/witness"
	r.keys[key] = &mvccpb.KeyValue{Key: []byte(key), Value: []byte(encryption), CreateRevision: 1, ModRevision: 1}
}

func (r *rig) value(key string) string { return string(r.keys[r.prefix+key].GetValue()) }

func (r *rig) mark(key string, finalizers ...string) {
	list, _ := json.Marshal(finalizers)
	marked := fmt.Sprintf(`"metadata":{"deletionTimestamp":%q,"finalizers":%s,`, time.Now().UTC().Format(time.RFC3339), list)
	r.write(r.prefix+key, []byte(strings.Replace(r.value(key), `"metadata":{`, marked, 1)))
}

func (r *rig) del(keys ...string) {
	for _, key := range keys {
		r.write(r.prefix+key, nil)
	}
}

// deleteShop takes the steps of the namespace controller.
func (r *rig) deleteShop() {
	r.mark("namespaces/shop")
	for _, key := range slices.Sorted(maps.Keys(r.keys)) {
		if strings.Contains(key, "/shop/") {
			r.write(key, nil)
		}
	}
	r.del("namespaces/shop")
}

// hours lets time pass, with a snapshot after each hour.
func (r *rig) hours(n int) {
	for range n {
		time.Sleep(time.Hour)
		r.put("leases/kube-system/lock")
		r.starts = slices.Insert(r.starts, 0, len(r.log))
	}
}

func (r *rig) point(length int) cluster.Point {
	p := cluster.Point{Epoch: 1, Revision: int64(length) + 1, Time: r.log[max(0, length-1)].at}
	if r.rewound > 0 && length >= r.rewound {
		p.Epoch = 2
	}
	return p
}

func (r *rig) now() cluster.Point { return r.point(len(r.log)) }

func (r *rig) Start(_ context.Context, period int) (cluster.Point, error) {
	if period >= len(r.starts) {
		return cluster.Point{}, nil
	}
	return r.point(r.starts[period]), nil
}

func (r *rig) replay(length int, each func(keytable.Change)) *keytable.Table {
	file, err := os.Open(r.empty)
	r.must(err)
	table, err := keytable.Load(file, filepath.Dir(r.empty), nil, nil)
	r.must(err)
	r.t.Cleanup(func() { table.Close() })
	table.OnChange = each
	r.advance(table, length)
	return table
}

func (r *rig) advance(table *keytable.Table, length int) {
	store := table.Store(&lease.FakeLessor{}, nil)
	for _, l := range r.log[table.Revision()-1 : length] {
		txn := store.Write(traceutil.TODO())
		if l.value != nil {
			txn.Put([]byte(l.key), l.value, 0)
		} else if n, _ := txn.DeleteRange([]byte(l.key), nil); n == 0 {
			r.t.Fatalf("the test deletes %s, which is missing", l.key)
		}
		txn.End()
	}
}

func (r *rig) Read(_ context.Context, period int, until time.Time, each func(keytable.Change, func() cluster.Point)) (from, to cluster.Point, _ error) {
	if slices.Contains(r.damaged, period) {
		return from, to, nil
	}
	r.read++
	next := period - 1
	for slices.Contains(r.damaged, next) {
		next--
	}
	end := append([]int{cmp.Or(r.stored, len(r.log))}, r.starts...)[next+1]
	if i := slices.IndexFunc(r.log, func(l logged) bool { return l.at.After(until) }); i >= 0 && !until.IsZero() {
		end = min(end, max(i, r.starts[period])+1)
	}
	from = r.point(r.starts[period])
	r.replay(end, func(c keytable.Change) {
		if c.Revision > from.Revision && c.Revision != r.lost {
			c.PutBack = r.log[c.Revision-2].putBack
			each(c, func() cluster.Point { return r.point(int(c.Revision) - 1) })
		}
	})
	return from, r.point(end), nil
}

func (r *rig) Lookup(_ context.Context, period int, wanted func([]byte) bool) (at cluster.Point, found []*mvccpb.KeyValue, _ error) {
	if slices.Contains(r.damaged, period) {
		return at, nil, nil
	}
	keys := map[string]*mvccpb.KeyValue{}
	for i, l := range r.log[:r.starts[period]] {
		if revision := int64(i + 2); l.value != nil && wanted([]byte(l.key)) {
			keys[l.key] = &mvccpb.KeyValue{Key: []byte(l.key), Value: l.value, CreateRevision: cmp.Or(keys[l.key].GetCreateRevision(), revision), ModRevision: revision}
		} else {
			delete(keys, l.key)
		}
	}
	return r.point(r.starts[period]), slices.Collect(maps.Values(keys)), nil
}

func (r *rig) States(_ context.Context, at []cluster.Point, each func(int, *keytable.Table) error) (err error) {
	table := r.replay(0, nil)
	for i := 0; i < len(at) && err == nil; i++ {
		r.advance(table, int(at[i].Revision)-1)
		err = each(i, table)
	}
	return err
}

func (r *rig) Range(_ context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	if r.beforeRange != nil {
		r.beforeRange()
	}
	var page pb.RangeResponse
	if !time.Now().Before(r.backlog) && r.collects != nil {
		collects := r.collects
		r.collects = nil
		collects()
	}
	if string(q.Key) == r.probe && time.Now().Before(r.backlog) {
		page.Kvs = []*mvccpb.KeyValue{{Key: q.Key}}
	}
	for _, key := range slices.Sorted(maps.Keys(r.keys)) {
		if kv := r.keys[key]; key >= string(q.Key) && key < string(q.RangeEnd) {
			if page.More = len(page.Kvs) == int(q.Limit); !page.More {
				page.Kvs = append(page.Kvs, &mvccpb.KeyValue{Key: kv.Key, Value: kv.Value, CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision})
			}
		}
	}
	return &page, nil
}

func (r *rig) Txn(_ context.Context, q *pb.TxnRequest) (*pb.TxnResponse, error) {
	if slices.ContainsFunc(q.Success, func(op *pb.RequestOp) bool { return op.GetRequestPut() == nil }) {
		r.t.Fatalf("an undelete may only put keys: %v", q.Success)
	}
	first := q.Success[0].GetRequestPut()
	if path.Base(string(first.Key)) == probeName.Name {
		r.probe = string(first.Key)
		return &pb.TxnResponse{Succeeded: true}, nil
	}
	isRepeat := len(q.Success) == 1 && bytes.Equal(first.Value, r.keys[string(first.Key)].GetValue())
	if isRepeat && r.repeatFails != nil {
		if err := r.repeatFails(); err != nil {
			return nil, err
		}
	}
	if r.beforeTxn != nil && !isRepeat {
		if err := r.beforeTxn(); err != nil {
			return nil, err
		}
	}
	if len(q.Success) > 128 {
		r.t.Errorf("a transaction has %d operations", len(q.Success))
	}
	if slices.ContainsFunc(q.Compare, func(c *pb.Compare) bool { return r.keys[string(c.Key)].GetModRevision() != c.GetModRevision() }) {
		return &pb.TxnResponse{}, nil
	}
	if len(r.transactions) > 0 && time.Since(r.now().Time) >= settle {
		r.transactions = append(r.transactions, "pause")
	}
	var names []string
	revision := r.now().Revision + int64(len(q.Success)) // the live keys share it; the log has one for each
	for _, op := range q.Success {
		put := op.GetRequestPut()
		r.write(string(put.Key), put.Value)
		r.log[len(r.log)-1].putBack = true
		kv := r.keys[string(put.Key)]
		if kv.CreateRevision == kv.ModRevision {
			kv.CreateRevision = revision
		}
		kv.ModRevision = revision
		r.shared[string(put.Key)] = len(q.Success) > 1
		names = append(names, filepath.Base(string(put.Key)))
	}
	if !isRepeat {
		r.transactions = append(r.transactions, strings.Join(names, " "))
	}
	return &pb.TxnResponse{Header: &pb.ResponseHeader{Revision: revision}, Succeeded: true}, nil
}

func (r *rig) LeaseExists(context.Context, int64) (bool, error) { return false, nil }

// plan previews objects of the namespace shop. What is found goes through JSON, as from the child process.
func (r *rig) plan(at cluster.Point, objects ...string) (*Plan, error) {
	ctx := r.t.Context()
	r.read, r.transactions = 0, nil
	q, now := r.query, r.now()
	if q.Objects, now.Time = objects, time.Now(); !isZero(at) {
		q.At = at.At()
	}
	s, err := NewSearch(ctx, r, q, now)
	if err != nil {
		return nil, err
	}
	var values bytes.Buffer
	found, err := Find(ctx, r, s, at, r.until, &values)
	if err != nil {
		return nil, s.Explain(err)
	}
	var received Found
	sent, err := json.Marshal(found)
	r.must(errors.Join(err, json.Unmarshal(sent, &received)))
	return Prepare(ctx, r, received, bytes.NewReader(values.Bytes()))
}

// undelete checks the names in each transaction, and the phrases in the preview, result or error.
func (r *rig) undelete(objects, transactions string, phrases ...string) {
	r.t.Helper()
	r.undeleteAt(cluster.Point{}, objects, transactions, phrases...)
}

func (r *rig) undeleteAt(at cluster.Point, objects, transactions string, phrases ...string) {
	r.t.Helper()
	p, err := r.plan(at, strings.Fields(objects)...)
	said := ""
	if err == nil {
		var result Result
		result, err = p.Apply(r.t.Context())
		said = fmt.Sprintf("%+v %v %v at risk: %v", result, p.Warnings, p.Reserves, p.AtRisk)
		for _, o := range p.Objects {
			said += fmt.Sprintf("\n%s %s: %s%s", o.Action, o.Name, o.Grants, o.Note)
		}
		for _, o := range result.Missing {
			said += "\nmissing: " + o.Note
		}
		said += "\n" + strings.Join(p.Diffs, "")
	}
	for key, isShared := range r.shared {
		if isShared && err == nil {
			r.t.Errorf("%s has no revision of its own", key)
		}
	}
	said += fmt.Sprint("\n", err)
	got := strings.Join(r.transactions, " | ")
	if got != transactions && transactions != "any" || err != nil && len(phrases) == 0 || slices.ContainsFunc(phrases, func(s string) bool { return !strings.Contains(said, s) }) {
		r.t.Errorf("undelete %s wrote %q, and said:\n%s\nwant %q and %q", objects, got, said, transactions, phrases)
	}
}

func (r *rig) holds(key, text string) {
	r.t.Helper()
	if !strings.Contains(r.value(key), text) {
		r.t.Errorf("%s is %q, without %q", key, r.value(key), text)
	}
}
