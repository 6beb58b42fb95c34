package progress

import (
	"maps"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// allWatches is the watch ID in etcd's answer to a progress request.
const allWatches = -1

var (
	// probe is an empty range. etcd refuses it, and the refusal carries the current revision.
	probe = &pb.WatchCreateRequest{Key: []byte("b"), RangeEnd: []byte("a")}

	progressRequest = &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}
)

// tracker follows the requests and responses of one watch stream, and decides which
// progress the client may be told. It does no I/O and is not safe for concurrent use.
//
// etcd's answer to a progress request holds for the watches that existed when etcd read the
// request. The answer does not name them or the request, and etcd ignores some requests.
// It also waits in a queue with the events, where the response that creates a later watch
// can overtake it. So the client may get an answer after it has learned of a watch for
// which the answer is false.
type tracker struct {
	creating []watch // create requests that etcd has not answered, in order
	watches  map[int64]watch

	asked int // progress requests sent to etcd
	// answered is the least number that the last answered progress request can have.
	// Answers come in the order of the requests.
	answered int

	own []*pb.WatchRequest // the tracker's own requests, still to be sent

	probed    bool  // etcd has answered the probe
	revision  int64 // the revision in that answer
	compacted map[int64]bool
	hidden    map[int64]bool // watches that the tracker cancels without telling the client
}

// watch is one of the client's watches.
type watch struct {
	request     *pb.WatchCreateRequest
	askedBefore int   // progress requests that etcd read before it created the watch
	createdAt   int64 // etcd's revision just after that
}

func newTracker() *tracker {
	return &tracker{watches: map[int64]watch{}, compacted: map[int64]bool{}, hidden: map[int64]bool{}}
}

// sending must be given every request, in the order in which etcd reads them.
func (t *tracker) sending(r *pb.WatchRequest) {
	if c := r.GetCreateRequest(); c != nil {
		t.creating = append(t.creating, watch{request: c, askedBefore: t.asked})
	}
	if r.GetProgressRequest() != nil {
		t.asked++
	}
}

// finish starts the end of the stream. The client's requests must not be sent after it.
func (t *tracker) finish() {
	t.own = append(t.own, &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: probe}})
}

// nextOwn returns the tracker's next own request, or nil.
func (t *tracker) nextOwn() *pb.WatchRequest {
	if len(t.own) == 0 {
		return nil
	}
	r := t.own[0]
	t.own = t.own[1:]
	return r
}

// received returns what the client gets for a response without events, and whether the
// stream may end after it.
func (t *tracker) received(r *pb.WatchResponse) (out []*pb.WatchResponse, last bool) {
	switch {
	case r.Created && len(t.creating) > 0:
		w := t.creating[0]
		t.creating = t.creating[1:]
		if w.request == probe {
			t.probeAnswered(r.Header.GetRevision())
			return nil, len(t.watches) == 0
		}
		if !r.Canceled {
			w.createdAt = r.Header.GetRevision()
			t.watches[r.WatchId] = w
		}
	case r.Canceled && t.hidden[r.WatchId]:
		return nil, false
	case r.Canceled:
		t.canceled(r)
		last = t.probed && len(t.watches) == 0
	case r.WatchId == allWatches:
		return t.progress(r)
	}
	return []*pb.WatchResponse{r}, last
}

// canceled drops a watch. etcd keeps a compacted watch until it is cancelled, and ignores
// progress requests until then.
func (t *tracker) canceled(r *pb.WatchResponse) {
	delete(t.watches, r.WatchId)
	switch {
	case r.CompactRevision == 0:
		delete(t.compacted, r.WatchId)
	case t.probed:
		t.hide(r.WatchId)
	default:
		t.compacted[r.WatchId] = true
	}
}

// probeAnswered cancels the watches that would make etcd ignore a progress request, and
// sends one. A watch that starts at a future revision needs no progress.
func (t *tracker) probeAnswered(revision int64) {
	t.probed, t.revision = true, revision
	for _, id := range slices.Sorted(maps.Keys(t.compacted)) {
		t.hide(id)
	}
	for _, id := range slices.Sorted(maps.Keys(t.watches)) {
		if t.watches[id].request.StartRevision > revision {
			t.hide(id)
		}
	}
	t.own = append(t.own, progressRequest)
}

func (t *tracker) hide(id int64) {
	delete(t.watches, id)
	t.hidden[id] = true
	t.own = append(t.own, &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: id}}})
}

// progress passes an answer on to the watches for which it certainly holds. If that leaves
// one out, the tracker asks again.
func (t *tracker) progress(r *pb.WatchResponse) (out []*pb.WatchResponse, last bool) {
	revision := r.Header.GetRevision()
	t.answered++
	for _, w := range t.watches {
		if revision > w.createdAt { // so etcd read the request after it created w
			t.answered = max(t.answered, w.askedBefore+1)
		}
	}
	var covered []int64
	for id, w := range t.watches {
		if t.answered > w.askedBefore {
			covered = append(covered, id)
		}
	}
	all := len(covered) == len(t.watches)
	if all && !t.probed {
		return []*pb.WatchResponse{r}, false
	}
	if !all {
		t.own = append(t.own, progressRequest)
	}
	slices.Sort(covered)
	for _, id := range covered { // one each: the client would apply r to the other watches too
		out = append(out, &pb.WatchResponse{Header: r.Header, WatchId: id})
	}
	return out, all && revision >= t.revision
}
