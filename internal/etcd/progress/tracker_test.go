package progress

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// server models one watch stream of etcd (v3rpc/watch.go and mvcc/watchable_store.go).
// Revision r changes the key written[r].
type server struct {
	written   []byte
	compacted int64
	watchers  map[int64]*watcher
	nextID    int64

	requests      []*pb.WatchRequest
	data, control []*pb.WatchResponse // two queues; either may overtake the other
	announced     map[int64]bool
	pending       map[int64][]*pb.WatchResponse // taken from data before the watch was announced
}

type watcher struct {
	key               byte
	start, next       int64
	synced, compacted bool
}

func (s *server) revision() int64            { return int64(len(s.written) - 1) }
func (s *server) header() *pb.ResponseHeader { return &pb.ResponseHeader{Revision: s.revision()} }

func (s *server) put(key byte) {
	s.written = append(s.written, key)
	for _, id := range slices.Sorted(maps.Keys(s.watchers)) {
		if s.watchers[id].synced {
			s.catchUp(id)
		}
	}
}

func (s *server) catchUp(id int64) {
	w := s.watchers[id]
	if w.compacted {
		return
	}
	if !w.synced && w.next < s.compacted {
		w.compacted = true
		s.data = append(s.data, &pb.WatchResponse{Header: s.header(), WatchId: id, Canceled: true, CompactRevision: s.compacted})
		return
	}
	for w.synced = true; w.next <= s.revision(); w.next++ {
		if s.written[w.next] == w.key {
			s.data = append(s.data, &pb.WatchResponse{Header: s.header(), WatchId: id, Events: []*mvccpb.Event{{Kv: &mvccpb.KeyValue{ModRevision: w.next}}}})
		}
	}
}

func (s *server) read() {
	if len(s.requests) == 0 {
		return
	}
	r := s.requests[0]
	s.requests = s.requests[1:]
	switch create, cancel := r.GetCreateRequest(), r.GetCancelRequest(); {
	case create != nil && len(create.RangeEnd) > 0:
		s.control = append(s.control, &pb.WatchResponse{Header: s.header(), WatchId: -1, Created: true, Canceled: true})
	case create != nil:
		w := &watcher{key: create.Key[0], start: create.StartRevision, next: create.StartRevision}
		if w.start == 0 {
			w.next = s.revision() + 1
		}
		w.synced = w.next > s.revision()
		s.watchers[s.nextID] = w
		s.control = append(s.control, &pb.WatchResponse{Header: s.header(), WatchId: s.nextID, Created: true})
		s.nextID++
	case cancel != nil:
		if s.watchers[cancel.WatchId] != nil {
			delete(s.watchers, cancel.WatchId)
			s.control = append(s.control, &pb.WatchResponse{Header: s.header(), WatchId: cancel.WatchId, Canceled: true})
		}
	default:
		for _, w := range s.watchers {
			if !w.synced || w.start > s.revision() {
				return
			}
		}
		if len(s.watchers) > 0 {
			s.data = append(s.data, &pb.WatchResponse{Header: s.header(), WatchId: allWatches})
		}
	}
}

func (s *server) sendData() []*pb.WatchResponse {
	if len(s.data) == 0 {
		return nil
	}
	r := s.data[0]
	s.data = s.data[1:]
	if r.WatchId != allWatches && !s.announced[r.WatchId] {
		s.pending[r.WatchId] = append(s.pending[r.WatchId], r)
		return nil
	}
	return []*pb.WatchResponse{r}
}

func (s *server) sendControl() []*pb.WatchResponse {
	if len(s.control) == 0 {
		return nil
	}
	r := s.control[0]
	s.control = s.control[1:]
	if s.announced[r.WatchId] = !r.Canceled; r.Canceled {
		return []*pb.WatchResponse{r}
	}
	return append([]*pb.WatchResponse{r}, s.pending[r.WatchId]...)
}

// clientWatch is what the official client remembers of a watch.
type clientWatch struct {
	key         byte
	first, next int64 // the first revision that it wants, and the one at which it would resume
	got         map[int64]bool
}

// world is a client, a tracker and a server.
type world struct {
	*rand.Rand
	etcd     server
	tracker  *tracker // nil: the client talks to etcd directly
	creating []*pb.WatchCreateRequest
	watches  map[int64]*clientWatch
	answers  int // to progress requests, as the client gets them
	ending   bool
	ended    bool
	trace    []string
	fault    string
}

func newWorld(seed uint64, t *tracker) *world {
	return &world{Rand: rand.New(rand.NewPCG(seed, 0)), tracker: t, watches: map[int64]*clientWatch{},
		etcd: server{written: []byte("-abc"), watchers: map[int64]*watcher{}, announced: map[int64]bool{}, pending: map[int64][]*pb.WatchResponse{}}}
}

func (w *world) request(r *pb.WatchRequest) {
	if r == nil {
		return
	}
	w.trace = append(w.trace, fmt.Sprint("> ", r))
	if w.tracker != nil {
		w.tracker.sending(r)
	}
	w.etcd.requests = append(w.etcd.requests, r)
}

func (w *world) respond(all []*pb.WatchResponse) {
	for _, r := range all {
		if w.ended {
			return
		}
		out := []*pb.WatchResponse{r}
		if len(r.Events) == 0 && w.tracker != nil {
			out, w.ended = w.tracker.received(r)
		}
		for _, r := range out {
			w.deliver(r)
		}
	}
}

// deliver gives the client a response. The stream can break after any, so each must leave
// every watch able to resume without skipping an event.
func (w *world) deliver(r *pb.WatchResponse) {
	w.trace = append(w.trace, fmt.Sprint("< ", r))
	switch c := w.watches[r.WatchId]; {
	case r.Created && r.Canceled:
		w.fault = "the client got the answer to the probe"
	case r.Created:
		create := w.creating[0]
		w.creating = w.creating[1:]
		c = &clientWatch{key: create.Key[0], first: create.StartRevision, got: map[int64]bool{}}
		if c.first == 0 {
			c.first = r.Header.Revision + 1
		}
		c.next, w.watches[r.WatchId] = c.first, c
	case r.WatchId == allWatches:
		w.answers++
		for _, c := range w.watches {
			c.next = r.Header.Revision + 1
		}
	case c == nil: // the client has cancelled it
	case r.Canceled && r.CompactRevision == 0:
		w.fault = fmt.Sprintf("watch %d was cancelled", r.WatchId)
	case r.Canceled:
		delete(w.watches, r.WatchId)
		if !w.ending && w.IntN(2) == 0 {
			w.cancel(r.WatchId)
		}
	case len(r.Events) > 0:
		revision := r.Events[0].Kv.ModRevision
		c.got[revision], c.next = true, revision+1
	default:
		c.next = r.Header.Revision + 1
	}
	for id, c := range w.watches {
		if c.next < c.first {
			w.fault = fmt.Sprintf("watch %d would resume at %d, before its start at %d", id, c.next, c.first)
		}
		for revision := c.first; revision < c.next; revision++ {
			if w.etcd.written[revision] == c.key && !c.got[revision] {
				w.fault = fmt.Sprintf("watch %d would resume at %d and skip %d", id, c.next, revision)
			}
		}
	}
}

func (w *world) cancel(id int64) {
	delete(w.watches, id)
	w.request(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: id}}})
}

func (w *world) create(start int64) {
	c := &pb.WatchCreateRequest{Key: []byte{w.key()}, StartRevision: start}
	w.creating = append(w.creating, c)
	w.request(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: c}})
}

func (w *world) key() byte { return "abc"[w.IntN(3)] }

func (w *world) sendOwn() {
	if w.tracker != nil {
		w.request(w.tracker.nextOwn())
	}
}

// run takes random steps. Each run has its own weights, so that some have a stalled queue or no writes.
func (w *world) run(steps int) {
	client := func(do func()) func() {
		return func() {
			if !w.ending {
				do()
			}
		}
	}
	var moves []func()
	for _, move := range []func(){
		func() { w.etcd.put(w.key()) },
		func() { w.etcd.compacted = max(w.etcd.compacted, w.Int64N(w.etcd.revision())/2) },
		w.etcd.read, w.etcd.read, w.sendOwn,
		func() { w.respond(w.etcd.sendData()) },
		func() { w.respond(w.etcd.sendControl()) },
		func() {
			if id := w.Int64N(w.etcd.nextID + 1); w.etcd.watchers[id] != nil {
				w.etcd.catchUp(id)
			}
		},
		client(func() { w.create(0) }),
		client(func() { w.create(1 + w.Int64N(w.etcd.revision()+2)) }),
		client(func() { w.request(progressRequest) }),
		client(func() {
			if id := w.Int64N(w.etcd.nextID + 1); w.watches[id] != nil {
				w.cancel(id)
			}
		}),
	} {
		moves = append(moves, slices.Repeat([]func(){move}, w.IntN(5))...)
	}
	for i := 0; i < steps && len(moves) > 0 && w.fault == ""; i++ {
		moves[w.IntN(len(moves))]()
	}
}

// settle empties every queue, with no more writes.
func (w *world) settle() {
	for !w.ended && w.fault == "" {
		for _, id := range slices.Sorted(maps.Keys(w.etcd.watchers)) {
			w.etcd.catchUp(id)
		}
		if len(w.etcd.requests)+len(w.etcd.data)+len(w.etcd.control)+len(w.tracker.own) == 0 {
			return
		}
		w.sendOwn()
		w.etcd.read()
		w.respond(w.etcd.sendControl())
		w.respond(w.etcd.sendData())
	}
}

func (w *world) check(t *testing.T, seed uint64) {
	t.Helper()
	if w.fault != "" {
		t.Fatalf("seed %d: %s:\n%s", seed, w.fault, strings.Join(w.trace, "\n"))
	}
}

const seeds = 2000

// No order of events makes a watch skip one. Once etcd has caught up the stream ends, and
// every watch resumes after the revision at which the end began.
func TestWatchesSkipNothing(t *testing.T) {
	for seed := range uint64(seeds) {
		w := newWorld(seed, newTracker())
		w.run(w.IntN(60))
		w.ending = true
		w.tracker.finish()
		began := w.etcd.revision()
		w.run(w.IntN(60))
		w.settle()
		w.request(progressRequest) // as a Stream does every askEvery
		w.settle()
		if w.fault == "" && !w.ended {
			w.fault = "the stream does not end"
		}
		for id, c := range w.watches {
			if w.fault == "" && c.next <= began {
				w.fault = fmt.Sprintf("watch %d resumes at %d, want more than %d", id, c.next, began)
			}
		}
		w.check(t, seed)
	}
}

// A progress request that etcd answers reaches the client, whatever etcd has ignored before.
func TestClientGetsItsAnswer(t *testing.T) {
	answered := 0
	for seed := range uint64(seeds) {
		w := newWorld(seed, newTracker())
		w.run(w.IntN(60))
		w.settle()
		w.request(progressRequest)
		w.etcd.read()
		before, want := w.answers, len(w.etcd.data)
		w.settle()
		if got := w.answers - before; w.fault == "" && got != want {
			w.fault = fmt.Sprintf("the client got %d answers, want %d", got, want)
		}
		w.check(t, seed)
		answered += want
	}
	if answered < seeds/10 {
		t.Errorf("etcd answered in only %d of %d runs", answered, seeds)
	}
}

// The model can show the fault: without a tracker, an answer reaches a later watch.
func TestModelFindsStaleProgress(t *testing.T) {
	for seed := range uint64(seeds) {
		w := newWorld(seed, nil)
		if w.run(120); strings.Contains(w.fault, "skip") {
			return
		}
	}
	t.Error("no run skipped an event")
}
