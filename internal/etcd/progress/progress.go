// Package progress tells the watches of a gRPC stream their current revision before the
// stream ends.
//
// A client resumes a watch after the last revision that it has heard of. On a quiet key
// that revision may be compacted, and the watch then fails although it has missed nothing.
// But a revision that is too high makes the watch skip events, so a watch gets no progress
// unless its events up to that revision were certainly delivered.
//
// Only etcd knows whether a watch has caught up, so a Stream asks it with a progress
// request. See tracker for what an answer proves.
package progress

import (
	"context"
	"io"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Method is the gRPC method of watch streams.
const Method = "/etcdserverpb.Watch/Watch"

// askEvery is the interval of progress requests. etcd ignores one while a watch is catching up.
const askEvery = 20 * time.Millisecond

// Stream sits between a client and etcd. One goroutine calls Next, one calls Send, and
// any may call Finish.
type Stream struct {
	ctx      context.Context
	requests chan *pb.WatchRequest // from the client
	failed   chan error
	wake     chan struct{} // the tracker may have a request of its own
	told     chan struct{} // closed when every watch has its progress
	tell     sync.Once

	mu      sync.Mutex
	ending  bool
	tracker *tracker
}

// Follow reads the client's requests with recv until it fails or ctx ends.
func Follow(ctx context.Context, recv func(*pb.WatchRequest) error) *Stream {
	s := &Stream{ctx: ctx, requests: make(chan *pb.WatchRequest), failed: make(chan error, 1),
		wake: make(chan struct{}, 1), told: make(chan struct{}), tracker: newTracker()}
	go func() {
		for {
			r := &pb.WatchRequest{}
			if err := recv(r); err != nil {
				if err != io.EOF { // after EOF etcd would read no progress request
					s.failed <- err
				}
				return
			}
			select {
			case s.requests <- r:
			case <-ctx.Done():
				return
			}
		}
	}()
	return s
}

// Next returns the next request for etcd, which the caller must not change, or io.EOF when
// the context ends. After Finish it drops the client's requests, which the client repeats
// on its next stream.
func (s *Stream) Next() (*pb.WatchRequest, error) {
	for {
		s.mu.Lock()
		r, requests := s.tracker.nextOwn(), s.requests
		if s.ending {
			requests = nil
		}
		var again <-chan time.Time
		if s.tracker.probed {
			again = time.After(askEvery)
		}
		s.mu.Unlock()
		if r == nil {
			select {
			case r = <-requests:
			case <-again:
				r = progressRequest
			case <-s.wake:
				continue
			case err := <-s.failed:
				return nil, err
			case <-s.ctx.Done():
				return nil, io.EOF
			}
		}
		s.mu.Lock()
		s.tracker.sending(r)
		s.mu.Unlock()
		return r, nil
	}
}

// Send passes a response of etcd to the client through send. Responses with events may
// bypass it.
func (s *Stream) Send(r *pb.WatchResponse, send func(*pb.WatchResponse) error) error {
	if len(r.Events) > 0 {
		return send(r)
	}
	s.mu.Lock()
	out, last := s.tracker.received(r)
	s.wakeNext()
	s.mu.Unlock()
	for _, r := range out {
		if err := send(r); err != nil {
			return err
		}
	}
	if last {
		s.tell.Do(func() { close(s.told) })
	}
	return nil
}

// Finish returns when every watch has been sent its progress, or after limit: a watch may
// never catch up. The caller then ends the stream.
func (s *Stream) Finish(limit time.Duration) {
	s.mu.Lock()
	if !s.ending {
		s.ending = true
		s.tracker.finish()
		s.wakeNext()
	}
	s.mu.Unlock()
	select {
	case <-s.told:
	case <-s.ctx.Done():
	case <-time.After(limit):
	}
}

// wakeNext makes Next look at the tracker's own requests. The caller holds s.mu.
func (s *Stream) wakeNext() {
	if len(s.tracker.own) == 0 {
		return
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
}
