//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/faultys3"
	"github.com/quorate/quorate/internal/testutil/skew"
)

// timedRig is three members, each with its own network and clock, and clients that record when they wrote.
type timedRig struct {
	*rig
	owner   *owned // nil unless the agents run with --backup-only
	hosts   []*host
	clients map[*host]*clientv3.Client
	clocks  map[*host]*skew.Clock
	bucket  *faultys3.Bucket
	latency atomic.Int64 // of the store
	idle    atomic.Bool

	mu      sync.Mutex
	writes  []*timedWrite
	blind   map[*host][]period // when the host's agent could not watch a healthy member
	outages []period           // of the store, or of all agents
	harms   []period           // all faults of the store, the agents and the network
	edges   []time.Time        // when faults began and ended
}

// timedWrite is a put of a new key. acked is zero if it failed, and revision is 0 if it was not made.
type timedWrite struct {
	key         string
	sent, acked time.Time
	revision    int64
}

type period struct{ from, to time.Time }

func newTimedRig(t *testing.T, backupOnly bool) *timedRig {
	skewed, err := skewedProgram()
	must(t, err)
	r := &timedRig{rig: newRig(t, "--dead-after", "10m"), bucket: &faultys3.Bucket{},
		clients: map[*host]*clientv3.Client{}, clocks: map[*host]*skew.Clock{}, blind: map[*host][]period{}}
	r.env = []string{"QUORATE_INSECURE=true"}
	a, b, c := r.trio()
	r.hosts = []*host{a, b, c}
	own, n := network[strings.LastIndexByte(network, '.')+1:], bridges.Add(1)
	r.apart(fmt.Sprintf("time%sx%d", own, n), fmt.Sprintf("10.%d.%s", 200+n%30, own))
	r.list(abc...)
	r.serveStore()
	for _, h := range r.hosts {
		r.clocks[h], err = skew.NewClock(filepath.Join(r.dir, h.name+".clock"))
		must(t, err)
		h.program, h.way = skewed, slices.Concat(h.way, []string{"env"}, r.clocks[h].Env())
		r.clients[h] = r.client(h.name)
	}
	if backupOnly {
		r.owner = r.own(etcdbin.V37, r.hosts)
	}
	r.startAgents(r.hosts...)
	r.eventually(2*time.Minute, "a healthy cluster", func() error { return r.succeeds("status", a.agentFlag()) })
	r.write(a)
	r.eventually(time.Minute, "a snapshot", func() error { return r.orders(a, "backup", "create") })
	r.write(a) // until its first segment is stored, a chain may still begin on a later snapshot
	r.awaitShipped(r.clients[a])
	return r
}

// on runs a command on a host, where it finds the agent by itself.
func (r *timedRig) on(h *host, args ...string) (out, errOut string, code int) {
	return r.quorateBy(slices.Concat(h.way, []string{"env", "-u", "QUORATE_CONFIG", "QUORATE_DATA_DIR=" + h.dataDir()}), args...)
}

func (r *timedRig) orders(h *host, args ...string) error {
	if _, errOut, code := r.on(h, args...); code != 0 {
		return errors.New(errOut)
	}
	return nil
}

func (r *timedRig) serveStore() {
	listener, err := net.Listen("tcp", r.net+".1:9000")
	must(r.t, err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		time.Sleep(time.Duration(r.latency.Load()))
		r.bucket.ServeHTTP(w, q)
	})}
	go server.Serve(listener)
	r.t.Cleanup(func() { server.Close() })
	r.store = "s3://bucket?region=us-east-1&anonymous=true&endpoint=http://" + listener.Addr().String()
}

// startAgents returns when they see their members.
func (r *timedRig) startAgents(hosts ...*host) {
	for _, h := range hosts {
		if r.owner != nil {
			h.backUp("--dead-after", "10m")
		} else {
			h.start()
		}
	}
	for _, h := range hosts {
		r.eventually(time.Minute, h.name+" sees its member", func() error {
			report, err := h.report()
			if err == nil && !report.Etcd.Healthy {
				err = errors.New(report.Reason)
			}
			return err
		})
	}
}

// load writes through every member, and reads from each to see when it is healthy, until end is called.
func (r *timedRig) load(seed uint64) (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	for i, h := range r.hosts {
		all.Go(func() {
			for dice := rand.New(rand.NewPCG(seed, uint64(i))); ctx.Err() == nil; time.Sleep(time.Duration(dice.IntN(300)) * time.Millisecond) {
				if !r.idle.Load() {
					r.write(h)
				}
			}
		})
		all.Go(func() {
			for last := time.Now(); ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
				call, done := context.WithTimeout(context.Background(), 400*time.Millisecond)
				if _, err := r.clients[h].Get(call, "health"); err != nil || time.Since(last) > 500*time.Millisecond {
					r.wasBlind(last, h)
				}
				last = time.Now()
				done()
			}
		})
	}
	end = func() { cancel(); all.Wait() }
	r.t.Cleanup(end)
	return end
}

func (r *timedRig) write(h *host) {
	r.mu.Lock()
	w := &timedWrite{key: fmt.Sprintf("w/%05d", len(r.writes)), sent: time.Now()}
	r.writes = append(r.writes, w)
	r.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	if _, err := r.clients[h].Put(ctx, w.key, "v"); err == nil {
		w.acked = time.Now()
	}
}

// readRevisions finds out which writes were made, and in which order.
func (r *timedRig) readRevisions() {
	r.eventually(time.Minute, "a read of all writes", func() error {
		ctx, cancel := brief()
		defer cancel()
		got, err := r.clients[r.hosts[0]].Get(ctx, "w/", clientv3.WithPrefix())
		if err != nil {
			return err
		}
		made := map[string]int64{}
		for _, kv := range got.Kvs {
			made[string(kv.Key)] = kv.CreateRevision
		}
		for _, w := range r.writes {
			w.revision = made[w.key]
		}
		return nil
	})
}

// wasBlind records that these hosts could not tell the time of a write, from then until now.
func (r *timedRig) wasBlind(from time.Time, hosts ...*host) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, h := range hosts {
		r.blind[h] = append(r.blind[h], period{from, time.Now()})
	}
}

// record adds the period from then until now to the lists.
func (r *timedRig) record(from time.Time, lists ...*[]period) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, list := range lists {
		*list = append(*list, period{from, time.Now()})
	}
}

// wasWatched reports that one agent could read a healthy member's log all around that time. An agent
// that could not must leave the log to that one, which a third fault may prevent.
func (r *timedRig) wasWatched(at time.Time) bool {
	const around = 2 * time.Second
	isNear := func(p period) bool { return at.After(p.from.Add(-around)) && at.Before(p.to.Add(around)) }
	blind := slice.Where(r.hosts, func(h *host) bool { return slices.ContainsFunc(r.blind[h], isNear) })
	isDisturbed := slices.ContainsFunc(r.outages, func(outage period) bool {
		whileShipping := func(p period) bool {
			return p.to.After(outage.to.Add(time.Second)) && p.from.Before(outage.to.Add(15*time.Second))
		}
		return isNear(period{outage.from, outage.to.Add(8 * time.Second)}) && slices.ContainsFunc(r.harms, whileShipping)
	})
	return len(blind) < len(r.hosts) && (len(blind) == 0 || !isDisturbed)
}

// timedFault begins, calls lasts, and ends. It strikes h, if it needs a host.
type timedFault struct {
	name string
	play func(r *timedRig, h *host, lasts func())
}

// Each list plays one fault at a time, and the lists play at once.
var (
	storeFaults = []timedFault{
		{"the store is away", func(r *timedRig, _ *host, lasts func()) {
			defer r.record(time.Now(), &r.outages, &r.harms)
			r.setStore(faultys3.Fails)
			lasts()
			lasts()
			r.setStore(faultys3.Works)
		}},
		{"the store is slow", func(r *timedRig, _ *host, lasts func()) {
			defer r.record(time.Now(), &r.harms)
			r.latency.Store(int64(2500 * time.Millisecond))
			lasts()
			r.latency.Store(0)
		}},
		{"the clients are idle", func(r *timedRig, _ *host, lasts func()) {
			r.idle.Store(true)
			lasts()
			r.idle.Store(false)
		}},
	}
	hostFaults = []timedFault{
		{"one agent stops", func(r *timedRig, h *host, lasts func()) { r.stopAgents((*host).term, 0, lasts, h) }},
		{"one agent is killed", func(r *timedRig, h *host, lasts func()) { r.stopAgents((*host).killAgent, unsaved, lasts, h) }},
		{"all agents are killed", func(r *timedRig, _ *host, lasts func()) {
			defer r.record(time.Now(), &r.outages)
			r.stopAgents((*host).killAgent, unsaved, lasts, r.hosts...)
		}},
		{"a member is cut off", func(r *timedRig, h *host, lasts func()) {
			defer r.record(time.Now(), &r.harms)
			others := slices.DeleteFunc(slices.Clone(r.hosts), func(o *host) bool { return o == h })
			for _, o := range others {
				h.part(o)
			}
			lasts()
			for _, o := range others {
				h.join(o)
			}
		}},
		{"the leader changes", func(r *timedRig, h *host, _ func()) {
			ctx, cancel := brief()
			defer cancel()
			if s, err := r.clients[h].Status(ctx, h.url(2379)); err == nil {
				for _, c := range r.clients {
					_, _ = c.MoveLeader(ctx, s.Header.MemberId) // only the leader obeys
				}
			}
		}},
		{"a clock steps forward", func(r *timedRig, h *host, lasts func()) { r.stepClock(h, 20*time.Second, lasts) }},
		{"a clock steps back", func(r *timedRig, h *host, lasts func()) { r.stepClock(h, -10*time.Minute, lasts) }},
		{"the owner pauses quorate", func(r *timedRig, h *host, lasts func()) {
			_ = r.orders(h, "pause", "--for", "1m") // it may be refused while the store is away
			lasts()
			_ = r.orders(h, "resume")
		}},
		{"the owner takes a snapshot", func(r *timedRig, h *host, _ func()) { _ = r.orders(h, "backup", "create") }},
	}
)

// unsaved is how much an agent that is killed forgets of the times that it has not stored.
const unsaved = 11 * time.Second

func (r *timedRig) setStore(mode faultys3.Mode) {
	for _, h := range r.hosts {
		r.bucket.Set(h.addr, mode)
	}
}

func (r *timedRig) stopAgents(stop func(*host), forgets time.Duration, lasts func(), hosts ...*host) {
	defer r.record(time.Now(), &r.harms)
	from := time.Now().Add(-forgets)
	for _, h := range hosts {
		stop(h)
	}
	lasts()
	r.startAgents(hosts...)
	r.wasBlind(from, hosts...)
}

// stepClock does nothing unless the agent has heard the others, who alone can show that its clock is
// wrong. An agent with --backup-only that has started while the store is away has not.
func (r *timedRig) stepClock(h *host, by time.Duration, lasts func()) {
	s, err := h.status()
	if isUnheard := func(n status.Node) bool { return n.Agent == "" }; err != nil || len(s.Nodes) < len(r.hosts) || slices.ContainsFunc(s.Nodes, isUnheard) {
		r.t.Logf("%s does not hear the others, so its clock stays", h.name)
		return
	}
	time.Sleep(2 * time.Second) // it calls each of them once a second
	from := time.Now()
	r.clocks[h].Set(by)
	lasts()
	r.clocks[h].Set(0)
	r.wasBlind(from, h)
}

// play strikes with random faults of the list until that time.
func (r *timedRig) play(faults []timedFault, dice *rand.Rand, until time.Time) {
	for time.Now().Before(until) {
		f, h, d := faults[dice.IntN(len(faults))], r.hosts[dice.IntN(len(r.hosts))], time.Duration(1500+dice.IntN(5000))*time.Millisecond
		began := time.Now()
		f.play(r, h, func() { time.Sleep(d) })
		r.t.Logf("%s to %s: %s (%s)", began.UTC().Format("15:04:05.000"), time.Now().UTC().Format("15:04:05.000"), f.name, h.name)
		r.mu.Lock()
		r.edges = append(r.edges, began, time.Now())
		r.mu.Unlock()
		time.Sleep(time.Duration(dice.IntN(3000)) * time.Millisecond)
	}
}

// pack waits until the log is long enough, and packs it as retention would after some minutes.
func (r *timedRig) pack() {
	ctx := r.t.Context()
	st, err := store.Open(ctx, r.store, "test")
	must(r.t, err)
	defer st.Close()
	r.eventually(2*time.Minute, "a packed log", func() error {
		chains, err := chain.List(ctx, st, 1)
		if err != nil || len(chains) == 0 {
			return fmt.Errorf("no log: %v", err)
		}
		c := chains[len(chains)-1]
		if len(c.Packs()) > 0 {
			return nil
		}
		return errors.Join(errors.New("no pack yet"), chain.Pack(ctx, st, c, c.Newest(4).First(), r.dir, func(int) {}))
	})
}
