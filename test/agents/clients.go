package agents

import (
	"context"
	"fmt"
	"regexp"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Each machine has a client beside it, which no partition separates from that machine's etcd.
const (
	writeEvery = 900 * time.Millisecond
	writeLimit = 2 * time.Second
)

// Every write puts a new key, which this pattern finds in any file.
var keyPattern = regexp.MustCompile(`write-\d{8}`)

// write is one that was acknowledged.
type write struct {
	key         string
	revision    int64
	life        *life
	through     *machine
	sent, acked time.Time
}

func (x write) String() string {
	return fmt.Sprintf("%s (revision %d of %s, through %s)", x.key, x.revision, x.life, x.through.label)
}

// writeEverywhere has each client that is not idle begin a write.
func (w *world) writeEverywhere() {
	w.with(func() {
		for _, m := range w.machines {
			if !m.g.idle && m.etcd.runs() && m.etcd.serves {
				w.work.Go(func() { w.write(m) })
			}
		}
	})
}

// write returns the write through that machine, or nil if it was not acknowledged.
func (w *world) write(m *machine) *write {
	w.mu.Lock()
	defer w.mu.Unlock()
	limit := writeLimit
	if w.hasSlowDisk() {
		limit = requestTimeout
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	s := m.etcd
	if !s.runs() || !s.serves {
		return nil
	}
	x := write{key: fmt.Sprintf("write-%08d", w.nextID()), life: s.life, through: m, sent: time.Now()}
	answer, err := s.serve(ctx, &pb.PutRequest{Key: []byte(x.key), Value: []byte("v")})
	if err != nil {
		return nil
	}
	x.revision, x.acked = answer.(*pb.PutResponse).Header.Revision, time.Now()
	if w.owner != nil {
		w.owner.written[x.key] = x.life
	} else {
		w.noteAck(x)
	}
	return &x
}

// writeThrough repeats a write until it is acknowledged.
func (w *world) writeThrough(m *machine) (x *write) {
	w.await(time.Minute, m.label+" acknowledges a write", func() bool {
		x = w.write(m)
		return x != nil
	})
	return x
}

func (w *world) setIdle(g *group, idle bool) {
	w.with(func() {
		w.note(nil, "the clients of %s* are idle: %t", g.prefix, idle)
		g.idle = idle
	})
}
