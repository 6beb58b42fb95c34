package meter

import (
	"bytes"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/top"
)

func (m *Meter) stream(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	s := &stream{ServerStream: ss, meter: m, op: operationOf(info.FullMethod), client: m.clientOf(ss.Context())}
	if s.op == opWatch {
		m.watches.Store(s, nil)
		defer m.watches.Delete(s)
	}
	began := m.now()
	err := handle(srv, s)
	if r := s.read; r != nil {
		now := m.now()
		m.count(now, &call{op: s.op, client: s.client, key: r.key, Counts: top.Counts{Requests: 1, Time: now - began}})
		r.Time, r.failed = now-began, err != nil
		m.slowest.offer(now, r)
	}
	return err
}

// stream counts each message when it passes, because a stream may outlast the window.
type stream struct {
	grpc.ServerStream
	meter  *Meter
	client client
	op     operation
	read   *call // of a streamed range, whose handler has one goroutine

	open      atomic.Int64       // watches
	compacted map[int64]struct{} // watches that a compaction has ended, and the client not yet; only SendMsg uses it
}

func (s *stream) RecvMsg(message any) error {
	err := s.ServerStream.RecvMsg(message)
	if err != nil {
		return err
	}
	c := call{op: s.op, client: s.client, key: keyOf(message, nil), Counts: top.Counts{Requests: 1, BytesIn: sizeOf(message)}}
	if s.op == opRange { // it counts as a request once its time is known
		c.Requests = 0
		s.read = new(c)
	}
	s.meter.count(s.meter.now(), &c)
	return nil
}

func (s *stream) SendMsg(message any) error {
	c := call{op: s.op, client: s.client}
	if w, ok := message.(*pb.WatchResponse); ok {
		s.follow(w)
		s.countEvents(w.GetEvents())
		return s.ServerStream.SendMsg(message)
	}
	if c.BytesOut = sizeOf(message); s.read != nil {
		c.key = s.read.key
		s.read.BytesOut += c.BytesOut
	}
	s.meter.count(s.meter.now(), &c)
	return s.ServerStream.SendMsg(message)
}

// follow counts open watches by etcd's responses. A compacted watch is cancelled twice: by etcd,
// and again when the client lets go of it.
func (s *stream) follow(w *pb.WatchResponse) {
	switch {
	case w.GetCreated() == w.GetCanceled(): // events, or a watch that was refused
	case w.Created:
		s.open.Add(1)
	default:
		if _, counted := s.compacted[w.WatchId]; !counted {
			s.open.Add(-1)
		}
		if w.CompactRevision == 0 {
			delete(s.compacted, w.WatchId)
			return
		}
		if s.compacted == nil {
			s.compacted = map[int64]struct{}{}
		}
		s.compacted[w.WatchId] = struct{}{}
	}
}

// countEvents counts each run of events under one prefix at once.
func (s *stream) countEvents(events []*mvccpb.Event) {
	if len(events) == 0 {
		return
	}
	now, all := s.meter.now(), call{op: opWatch, client: s.client}
	var run top.Counts
	for i, e := range events {
		run.Events, run.BytesOut = run.Events+1, run.BytesOut+sizeOfKVs(e.GetKv(), e.GetPrevKv())
		if key := e.GetKv().GetKey(); i == len(events)-1 || !samePrefix(key, events[i+1].GetKv().GetKey()) {
			s.meter.countKey(now, opWatch, key, run)
			all.Counts, run = all.Plus(run, 1), top.Counts{}
		}
	}
	s.meter.countClient(now, &all)
}

func samePrefix(a, b []byte) bool {
	_, a = split(a)
	_, b = split(b)
	return bytes.Equal(a, b)
}

// watchesByClient returns the number of open watches of each encoded client.
func (m *Meter) watchesByClient() map[string]int64 {
	open := map[string]int64{}
	for key := range m.watches.Range {
		s := key.(*stream)
		if n := s.open.Load(); n > 0 {
			open[string(s.client.appendTo(nil))] += n
		}
	}
	return open
}
