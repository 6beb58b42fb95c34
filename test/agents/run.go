package agents

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/deaf"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/testutil/objectstore"
)

// run is one agent process, from its start to its end.
//
// Goroutines cannot be killed. After a crash, the agent's disk is taken away and each of its
// requests fails, so it changes nothing more. It ends because its listener has failed, which
// does not stop etcd.
type run struct {
	m *machine
	config
	before      *run
	dead, ended chan struct{}
	cancel      context.CancelFunc
	began       bool // the run before it has ended
	stopping    bool

	agent    *agent.Agent // nil while it does not listen
	api      http.Handler
	apiCtx   context.Context
	handlers sync.WaitGroup
	clients  []*etcd.Client
}

var errCrashed = errors.New("the agent has crashed")

func (r *run) lives() bool { return r != nil && !r.stopping && !r.crashed() }

func (r *run) crashed() bool { return isClosed(r.dead) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (r *run) crash() {
	for ; r != nil && !r.crashed(); r = r.before { // which may still be stopping
		if close(r.dead); r.began {
			r.m.show(os.DevNull)
		}
	}
}

// stop is SIGTERM.
func (r *run) stop() {
	r.stopping = true
	r.cancel()
}

// startAgent starts an agent as soon as the one before it has ended.
func (m *machine) startAgent() {
	w, before := m.w, m.run
	if w.over || w.owner != nil && slices.Contains(w.owner.withoutAgent, m) {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &run{m: m, config: m.config, before: before, dead: make(chan struct{}), ended: make(chan struct{}), cancel: cancel}
	m.run = r
	delay := time.Duration(1+w.nextID()*7919%97) * time.Millisecond // agents never start in step
	w.work.Go(func() {
		defer close(r.ended)
		defer cancel()
		if time.Sleep(delay); before != nil {
			<-before.ended
		}
		w.with(func() {
			if r.began = !r.crashed(); r.began {
				m.show(m.mounted)
			}
		})
		r.main(ctx)
		r.handlers.Wait()
		w.with(func() {
			for _, c := range r.clients { // the agent leaves some to the end of its process
				c.Close()
			}
			if !r.crashed() {
				close(r.dead)
			}
		})
	})
}

// main is app.Run: a new agent follows each exchange of the stores' roles, and each late mount.
func (r *run) main(ctx context.Context) {
	var before *agent.Agent
	for !r.crashed() {
		a, err := agent.New(r.options(), r.parts())
		if err == nil {
			if before != nil {
				a.Continue(before)
			}
			before, err = a, r.serve(ctx, a)
		}
		switch {
		case errors.Is(err, agent.ErrRestart):
		case err == nil, r.crashed():
			return
		default: // systemd starts it again
			r.m.w.note(r.m, "the agent exits: %v", err)
			if before = nil; clock.Sleep(ctx, time.Second) != nil {
				return
			}
		}
	}
}

func (r *run) serve(ctx context.Context, a *agent.Agent) error {
	api, stop := context.WithCancel(context.Background())
	defer time.AfterFunc(time.Second, stop) // the agent lets its handlers finish for that long
	return a.Run(ctx, &listener{run: r, closed: make(chan struct{}), opened: func() {
		r.m.w.with(func() { r.agent, r.api, r.apiCtx = a, control.Handler(a), api })
	}})
}

// listener tells when the agent serves its API. It has no connections: RoundTrip calls the handler.
type listener struct {
	run    *run
	opened func()
	closed chan struct{}
}

func (l *listener) Addr() net.Addr { return &net.TCPAddr{Port: agentPort} }

func (l *listener) Accept() (net.Conn, error) {
	l.opened()
	select {
	case <-l.closed:
	case <-l.run.dead:
	}
	l.run.m.w.with(func() { l.run.agent = nil })
	return nil, net.ErrClosed
}

func (l *listener) Close() error {
	close(l.closed) // net/http closes it once
	return nil
}

const deadAfter = 30 * time.Second

// options are quorate's defaults, except that dead members are replaced sooner, and nothing is
// compacted or restore-tested.
func (r *run) options() agent.Options {
	m, token := r.m, ""
	if r.backupOnly {
		token = keyToken
	}
	return agent.Options{Name: m.name, Host: m.host, AgentPort: agentPort, DataDir: m.dataDir(), Version: "test", Deltas: true, KeyToken: token, NoClientCerts: true,
		Retention: plan.Retention{Last: cmp.Or(r.keep, 10), Hourly: 24, Daily: 7, Weekly: 4, Window: r.window},
		Etcd:      etcd.Config{Name: m.name, DataDir: filepath.Join(m.dataDir(), "etcd"), AdvertiseHost: m.host, ClientPort: clientPort, PeerPort: peerPort},
		Settings: plan.Settings{Cluster: clusterName, BackupOnly: r.backupOnly, Size: r.size, Join: cluster.JoinReplace, HasStore: r.store != nil, AutoRecover: !r.manual,
			FoundingWait: r.foundingWait, DeadAfter: deadAfter, LearnerPatience: time.Minute, BackupEvery: cmp.Or(r.backupEvery, time.Hour), ShipEvery: 500 * time.Millisecond,
			SurgeWait: 5 * time.Minute, CrashLimit: 5, Care: plan.CareSettings{HashEvery: time.Hour, DefragBelow: 0.5}}}
}

func (r *run) parts() agent.Parts {
	p := agent.Parts{Log: slog.New(agentLog{run: r}), Source: r, Seal: r.m.sealer(), Offers: r.m.w.offers,
		Secure: agent.Schemes{Client: "http", Peer: "http", Agent: "http"}, HTTP: &http.Client{Transport: r},
		Dial: r.dial, AtPeer: r.atPeer, Nominate: r.nominate, Launcher: r, Builder: builder{}, Volumes: r,
		Probes:      agent.Probes{Fsync: r.fsync, NewPinger: func(url string, size int) agent.Pinger { return pinger{r, url, size > 0} }},
		StartHolder: func() (*deaf.Holder, error) { return nil, deaf.ErrRefused }}
	if r.backupOnly {
		p.Source = nil
	}
	if r.store != nil {
		p.Store = r.open(r.store)
	}
	if r.second != nil {
		if p.Copy = r.open(r.second); agent.HoldsRole(r.m.dataDir(), p.Copy) {
			p.Store, p.Copy = p.Copy, p.Store
		}
	}
	return p
}

func (r *run) open(b *bucket) *store.Store {
	return must(objectstore.Open(bucketPath{r, b}, b.url(), clusterName))
}

// destination is what a request goes to.
type destination int

const (
	toStore destination = iota
	toEtcd
	toAgent
	toDiscovery
)

// request is one request of an agent's.
type request struct {
	to      destination
	bucket  *bucket
	what    string // a key, a path or a method
	data    []byte // that is written to the store
	changes bool
}

// send is called before each request. It fails if the agent has crashed by then.
func (r *run) send(q request) error {
	if err := r.awake(); err != nil {
		return err
	}
	if r.backupOnly {
		r.m.w.with(func() { r.m.w.checkOwned(r.m, q) })
	}
	if before := locked(r.m.w, func() func(request) { return r.m.before }); before != nil {
		before(q)
		return r.awake()
	}
	return nil
}

// awake waits while the machine is frozen, whatever the caller's deadline.
func (r *run) awake() error {
	if thawed := locked(r.m.w, func() chan struct{} { return r.m.thawed }); thawed != nil {
		select {
		case <-thawed:
		case <-r.dead:
		}
	}
	if r.crashed() {
		time.Sleep(10 * time.Millisecond) // a loop that retries must let time pass
		return errCrashed
	}
	return nil
}

// wait lets time pass within a request.
func (r *run) wait(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	case <-r.dead:
	}
	if err := r.awake(); err != nil {
		return err
	}
	return ctx.Err()
}

// agent returns the machine's agent if it answers, or nil.
func (m *machine) agent() *agent.Agent {
	return locked(m.w, func() *agent.Agent {
		if r := m.listening(); r != nil {
			return r.agent
		}
		return nil
	})
}
