package agents

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"
)

// sickness is how a machine is faulty without being dead. Raft in the model feels only the links
// that are cut or drop large packets. Its fsync and packet loss show only in the agents' probes;
// slowDisks also slows etcd.
type sickness struct {
	fsync      func() time.Duration // nil: a millisecond
	cutFrom    map[*machine]bool
	dropsLarge bool    // in both directions; Raft entries and whole reports are large
	loss       float64 // the share of round trips that need a retransmission
	busy       float64 // the share of its etcd's responses that come late, also to its own agent
	starved    bool    // its etcd waits for the CPU, up to longestStall
	overloaded bool    // likewise, but only while it leads
}

func (m *machine) isStalled() bool {
	return m.sick.starved || m.sick.overloaded && m.etcd.runs() && m.etcd.leader == m.etcd.id
}

// sicken replaces the machines' sickness. The zero one cures them.
func (w *world) sicken(what string, s sickness, ms ...*machine) {
	w.change(names(ms)+": "+what, func() {
		for _, m := range ms {
			m.sick = s
		}
	})
}

func takes(d time.Duration) func() time.Duration { return func() time.Duration { return d } }

func passesLarge(a, b *machine) bool { return a == b || !a.sick.dropsLarge && !b.sick.dropsLarge }

// fsync is the agent's test of its disk.
func (r *run) fsync(string) (time.Duration, error) {
	takes := locked(r.m.w, func() func() time.Duration { return r.m.sick.fsync })
	took := locked(r.m.w, func() time.Duration { return r.m.syncTime })
	if takes != nil {
		took = takes()
	} else if took == 0 {
		return time.Millisecond, nil
	}
	return took, r.wait(context.Background(), took)
}

// pinger is the agent's probe of one link.
type pinger struct {
	run     *run
	peerURL string
	large   bool
}

func (pinger) Close()              {}
func (pinger) TestsBothWays() bool { return true }

func (p pinger) Ping(ctx context.Context) (err error) {
	if err := p.run.awake(); err != nil {
		return err
	}
	var delay time.Duration
	from := p.run.m
	from.w.with(func() {
		switch to := from.w.machineAt(from, p.peerURL); {
		case to == nil || to.etcd.isLoading() || p.large && !passesLarge(from, to):
			delay = tcpLimit
		case !to.etcd.runs():
			err = errRefused
		case to.isStalled():
			delay = from.w.noise.between(0, longestStall)
		case from.w.noise.Float64() < to.sick.busy || to != from && from.w.noise.Float64() < from.sick.loss+to.sick.loss:
			delay = retransmit
		}
	})
	if delay > 0 {
		return p.run.wait(ctx, delay)
	}
	return err
}

// metrics are those of the machine's etcd. The model has only one.
func (m *machine) metrics() *http.Response {
	answer := httptest.NewRecorder()
	m.w.with(func() {
		if m.etcd.runs() {
			fmt.Fprintln(answer, "etcd_server_proposals_pending", len(m.etcd.waiting))
		}
	})
	return answer.Result()
}
