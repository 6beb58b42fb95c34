package ship

import (
	"context"
	"crypto/rand"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

// link is an uplink that all members share.
type link struct {
	rate    int // bytes a second; 0: unlimited
	sending int
	sent    int
	dead    string // the member whose uploads hang
}

// send takes as long as the member's share of the link needs.
func (m *member) send(ctx context.Context, size int) error {
	const tick = 100 * time.Millisecond
	w, l := m.w, &m.w.link
	w.mu.Lock()
	defer w.mu.Unlock()
	l.sending++
	defer func() { l.sending-- }()
	for l.rate > 0 && size > 0 && ctx.Err() == nil {
		w.mu.Unlock()
		time.Sleep(tick)
		w.mu.Lock()
		if share := l.rate / 10 / l.sending; l.dead != m.name {
			size, l.sent = size-share, l.sent+share
		}
	}
	if l.rate > 0 {
		return ctx.Err()
	}
	return nil
}

// backlog commits so many MiB that do not compress, behind a link on which a segment takes 8 s.
func (w *world) backlog(mib int) {
	w.full()
	w.put(1, 10)
	w.pass(5 * time.Second)
	w.link.rate = 256 << 10
	for range mib * 4 {
		value := make([]byte, 256<<10)
		rand.Read(value)
		w.rev++
		w.commit(request(w.t, &etcdserverpb.InternalRaftRequest{ID: 1, Put: &etcdserverpb.PutRequest{Key: []byte("k"), Value: value}}))
	}
}

// TestBacklogIsSentOnce: after one race, the winner has the link to itself.
func TestBacklogIsSentOnce(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.backlog(24)
		w.pass(6 * time.Minute)
		w.wantStored(1)
		if w.link.sent > 32<<20 {
			t.Errorf("sent %d MiB for a backlog of 24", w.link.sent>>20)
		}
		if got := w.shippers(); got != "b" {
			t.Errorf("afterwards %q ship", got)
		}
	})
}

// TestWinnerOfARaceFails: the others do not leave the backlog to a member that has stopped or hangs.
func TestWinnerOfARaceFails(t *testing.T) {
	for name, fail := range map[string]func(*member){
		"stops": (*member).end,
		"hangs": func(m *member) { m.w.link.dead = m.name },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				w.backlog(16)
				w.pass(40 * time.Second)
				if got := w.shippers(); got != "b" {
					t.Fatalf("after the race %q ship", got)
				}
				fail(w.nodes[1])
				w.pass(5 * time.Minute)
				w.wantStored(1)
			})
		})
	}
}
