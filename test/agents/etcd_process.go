package agents

import (
	"context"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/raft/v3"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

const (
	bootTime = 137 * time.Millisecond
	// After SIGTERM, etcd serves for drainTime while it has clients, and otherwise for exitTime.
	drainTime, exitTime = 5 * time.Second, 400 * time.Millisecond
	// firstPID is above the kernel's limit, because the agent looks its etcd up in /proc.
	firstPID = 1 << 30
)

// Launch implements agent.Launcher.
func (r *run) Launch(_ string, _ etcd.Binary, args, _ []string) (node.Process, error) {
	flags := map[string]string{}
	for _, arg := range args {
		name, value, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		flags[name] = value
	}
	if err := r.send(request{to: toEtcd, changes: true, what: "start"}); err != nil {
		return nil, err
	}
	w, m := r.m.w, r.m
	w.mu.Lock()
	defer w.mu.Unlock()
	if r.crashed() {
		return nil, errCrashed
	}
	return &process{server: w.launch(m, flags), parent: r}, nil
}

func (w *world) launch(m *machine, flags map[string]string) *server {
	s := &server{w: w, m: m, pid: firstPID + int(w.nextID()), dir: filepath.Join(m.mounted, "etcd"), started: time.Now(), log: raft.NewMemoryStorage(),
		remotes: map[types.ID]string{}, connected: map[types.ID]time.Time{}, waiting: map[uint64]*outcome{}, reads: map[string]uint64{}, done: make(chan struct{}),
		loggedIn: map[*grpc.ClientConn]bool{}}
	if m.etcd != nil {
		s.end("exit status 1", "listen tcp: address already in use")
		return s
	}
	w.noteBlindStart(m)
	m.etcd = s
	w.after(bootTime, func() {
		if s.exit != "" {
			return
		}
		if m.isFull {
			s.end("exit status 1", errDiskFull)
			return
		}
		if err := s.boot(flags); err != nil {
			s.end("exit status 1", err.Error())
			return
		}
		s.life = w.lifeOf(s)
		m.lastLife, w.ranOn[s.dir] = s.life, s
		if s.loading = m.loadTime > 0 && s.db.applied > 0; s.loading {
			s.loadsFor = m.loadTime
			s.afterRunning(s.loadsFor, s.begin)
		} else {
			s.begin()
		}
	})
	return s
}

// begin starts Raft, once the database is loaded.
func (s *server) begin() {
	s.loading = false
	s.step(func() {})
	if s.runs() && len(s.db.members) == 1 && s.db.members[s.id] != nil { // etcd skips the election timeout
		s.step(func() { _ = s.raft.Campaign() })
	}
}

// Adopt implements agent.Launcher.
func (r *run) Adopt(dir, etcdDir string) (node.Process, error) { return r.Find(dir, etcdDir) }

// Find implements agent.Launcher.
func (r *run) Find(_, _ string) (node.Process, error) {
	s := locked(r.m.w, func() *server { return r.m.etcd })
	if s == nil {
		return nil, nil
	}
	return &process{server: s, parent: r, adopted: true}, nil
}

// Listens implements agent.Launcher.
func (r *run) Listens(context.Context, string) bool {
	return locked(r.m.w, func() bool { return r.m.etcd != nil })
}

// process is one agent's handle of a server. It implements node.Process.
type process struct {
	server  *server
	parent  *run
	adopted bool
	stopped bool
}

func (p *process) PID() int              { return p.server.pid }
func (p *process) Ours() bool            { return true }
func (p *process) Unrecorded() error     { return nil }
func (p *process) Started() time.Time    { return p.server.started }
func (p *process) Done() <-chan struct{} { return p.server.done }

func (p *process) Paused() bool {
	return locked(p.server.w, func() bool { return p.server.paused })
}

func (p *process) Crashed() bool {
	return locked(p.server.w, func() bool { return p.server.exit != "" && !p.stopped })
}

func (p *process) Exit() string {
	<-p.server.done
	return p.server.exit
}

func (p *process) ExitedWithStatus() bool {
	return !p.adopted && strings.HasPrefix(p.Exit(), "exit status")
}

func (p *process) LastError(string) (line, log string) {
	<-p.server.done
	return p.server.lastError, "the trace"
}

func (p *process) Stop(ctx context.Context) error {
	s, w := p.server, p.server.w
	if err := p.parent.send(request{to: toEtcd, changes: true, what: "stop"}); err != nil {
		return err
	}
	w.with(func() {
		if p.stopped = true; s.exit != "" || s.stopping {
			return
		}
		w.checkStop(s, p.parent)
		s.stopping = true
		s.yield()
		switch {
		case s.paused:
		case s.serves && !s.m.g.idle:
			w.after(drainTime, s.terminate)
		default:
			w.after(exitTime, s.terminate)
		}
	})
	select {
	case <-s.done:
	case <-p.parent.dead:
		return errCrashed
	case <-ctx.Done():
		w.with(func() { s.end("signal: killed", "") })
	}
	return nil
}

// asPeerPort is what the server says of itself on its peer port.
func (s *server) asPeerPort() etcd.PeerPort {
	port := etcd.PeerPort{ClusterID: cluster.ClusterID(s.cluster), Version: etcdVersion, Agreed: must(etcd.ParseVersion(clusterVersion))}
	for _, m := range s.members() {
		port.Members = append(port.Members, asMember(m))
	}
	return port
}

func asMember(m *membership.Member) cluster.Member {
	return cluster.Member{ID: cluster.MemberID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner}
}
