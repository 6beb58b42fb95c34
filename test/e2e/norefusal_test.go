//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/quorate/quorate/internal/testutil/tier"
)

// rates are how many puts a second the members get while they are rolled. Under the
// high one a voter has its requests done in time only on a machine that the test has
// to itself.
func rates() []int {
	if tier.Long {
		return []int{200, 2000}
	}
	return []int{200}
}

// TestNoRequestFails: a whole roll of three, under a load of puts, reads and
// watches. No request fails, no read is old, and no watch misses an event.
func TestNoRequestFails(t *testing.T) {
	t.Parallel()
	for _, rate := range rates() {
		t.Run(fmt.Sprint(rate), func(t *testing.T) {
			r := newRig(t)
			r.trio()
			if tier.Long {
				r.share()
			}
			r.forms()
			f := startTraffic(t, rate, rate, nil, r.clientURLs()...) // whatever is due is sent
			f.streams.Store(true)
			for i := range tier.Pick(2, 20) {
				if i%2 == 0 {
					r.rollByHand()
				} else if out, code := r.nodes["a"].roll("roll").end(); code != 0 {
					t.Fatalf("quorate roll: exit code %d:\n%s", code, out)
				}
			}
			f.mustHaveServed(rate)
		})
	}
}

// TestNoRequestFailsUnderTLS: where etcd serves gRPC below an HTTP server, it
// stops in another way.
func TestNoRequestFailsUnderTLS(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	p := newPlain(t, plainWay{moves: true, holds: true, ca: ca})
	f := startTraffic(t, 200, 20, ca.client("client"), p.endpoints()...)
	watch, err := etcdserverpb.NewWatchClient(f.client.ActiveConnection()).Watch(t.Context())
	must(t, err)
	for range tier.Pick(2, 20) {
		p.roll()
	}
	if _, err := watch.Recv(); !errors.Is(rpctypes.Error(err), rpctypes.ErrStopped) {
		t.Errorf("a watch ended with %v: the member waited for it and then cut the connection", err)
	}
	f.mustHaveServed(200)
}

// stallLimit bounds a run of requests that are not sent because too many are unanswered.
// Their total is not bounded, because a slow machine skips many without any stall.
const stallLimit = 3 * time.Second

// mustHaveServed ends the load and checks all that the clients were answered.
func (f *traffic) mustHaveServed(rate int) {
	f.t.Helper()
	f.end()
	f.report(rate)
	if f.failures() > 0 {
		f.t.Errorf("%d requests failed: %v", f.failures(), f.failed)
	}
	if f.stalled > stallLimit {
		f.t.Errorf("no request could be sent for %s, want at most %s", round(f.stalled), stallLimit)
	}
	for _, b := range f.broken {
		f.t.Error(b)
	}
	if got := f.linearizable(); got != porcupine.Ok {
		f.t.Errorf("linearizable: %s", got)
	}
}

// report logs what the clients have felt.
func (f *traffic) report(rate int) {
	f.t.Logf("%d puts/s: %d puts, %d reads, %d not sent, %d failed; puts p50 %s p99 %s p99.9 %s, reads p99 %s; longest gap %s, stall %s", rate, len(f.puts), len(f.reads), f.skipped.Load(), f.failures(),
		round(percentile(f.puts, 0.5)), round(percentile(f.puts, 0.99)), round(percentile(f.puts, 0.999)), round(percentile(f.reads, 0.99)), round(f.longestGap()), round(f.stalled))
}

// rollByHand restarts each machine's agent and etcd in turn, as an operator does
// who has no `quorate roll`: followers first.
func (r *rig) rollByHand() time.Duration {
	r.t.Helper()
	began := time.Now()
	s, err := r.nodes["a"].status()
	must(r.t, err)
	order := []string{"a", "b", "c"}
	for i, n := range order {
		if n == s.Leader {
			order[i], order[2] = order[2], n
		}
	}
	for _, n := range order {
		h := r.nodes[n]
		h.term()
		h.start()
		r.voters(time.Minute, "a", "b", "c")
	}
	return time.Since(began)
}
