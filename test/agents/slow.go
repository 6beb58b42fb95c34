package agents

import (
	"context"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3"
	"google.golang.org/grpc"
)

// slowness is how long a machine's etcd waits. With the zero value it never waits.
type slowness struct {
	syncTime time.Duration // of each fsync of the WAL
	loadTime time.Duration // of each start on existing data
	readTime time.Duration // that each linearizable read takes longer, as on a starved CPU
}

// slowDisks makes each fsync of the machines' etcds take that long. A request under load waits for
// two to five of them. The leader stays if they are shorter than the election timeout of 1 s.
func (w *world) slowDisks(each time.Duration, ms ...*machine) {
	w.change(fmt.Sprintf("an fsync takes %s: %s", each, names(ms)), func() {
		for _, m := range ms {
			m.syncTime, w.worstSync = each, max(w.worstSync, each)
		}
	})
}

// slowLoads makes each later start of the machines' etcds load the database for that long. Meanwhile
// etcd holds its files and its ports, and answers nothing.
func (w *world) slowLoads(each time.Duration, ms ...*machine) {
	w.change(fmt.Sprintf("etcd loads its database for %s: %s", each, names(ms)), func() {
		for _, m := range ms {
			m.loadTime = each
		}
	})
}

func (w *world) hasSlowDisk() bool { return w.slowestSync() > 0 }

func (w *world) slowestSync() (d time.Duration) {
	for _, m := range w.machines {
		d = max(d, m.syncTime)
	}
	return d
}

// awaitSync holds Raft's loop for one fsync, as in etcd: messages queue up, and all ticks but one are lost.
func (s *server) awaitSync(r raft.Ready) {
	s.syncing = true
	s.afterRunning(s.m.syncTime, func() {
		s.step(func() {
			s.syncing = false
			if s.finish(r); s.missedTick {
				s.missedTick = false
				s.raft.Tick()
			}
		})
	})
}

// afterRunning calls f after d, or once the server is no longer frozen or paused after that.
func (s *server) afterRunning(d time.Duration, f func()) {
	s.w.after(d, func() {
		switch {
		case s.exit != "":
		case s.paused || s.m.frozen:
			s.afterRunning(heartbeat, f)
		default:
			f()
		}
	})
}

func (s *server) isLoading() bool { return s != nil && s.loading }

// login is what etcd's authentication adds to the first request of a connection: a linearizable read
// and a Raft entry. The model has no users, so it does this only while a disk is slow.
func (s *server) login(ctx context.Context, conn *grpc.ClientConn) error {
	if s.w.logins && s.w.hasSlowDisk() && !s.loggedIn[conn] && !s.isLearner() {
		ctx, cancel := context.WithTimeout(ctx, 2*requestTimeout)
		defer cancel()
		if err := s.linearize(ctx); err != nil {
			return err
		}
		if _, err := s.write(ctx, &pb.InternalRaftRequest{Authenticate: &pb.InternalAuthenticateRequest{Name: "root"}}); err != nil {
			return err
		}
	}
	s.loggedIn[conn] = true
	return nil
}
