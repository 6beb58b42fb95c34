package handover

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/deaf"
	"github.com/quorate/quorate/internal/etcd/gate"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/testutil/agenttest"
)

// TestMain: the test binary is also the process that holds an external etcd's clients.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == deaf.Subcommand {
		os.Exit(deaf.Work(os.Stdin, os.Stdout))
	}
	os.Exit(m.Run())
}

// led is what a gate knows of raft: member 1 leads, and nothing changes.
type led struct{}

func (led) Lead() uint64                         { return 1 }
func (led) LeaderChangedNotify() <-chan struct{} { return nil }

// beside is an agent without etcd, on a directory with a gate or without.
func beside(t *testing.T, gated bool) *Handover {
	t.Helper()
	dir := t.TempDir()
	if gated {
		if err := new(gate.Gate).Serve(strings.TrimPrefix(gate.Env(dir), gate.SocketVar+"="), led{}); err != nil {
			t.Fatal(err)
		}
	}
	return New(node.New(node.Config{DataDir: dir, HTTP: http.DefaultClient}), nil)
}

// holder is an agent's API that only holds.
type holder struct {
	agenttest.Other
	a *Handover
}

func (h *holder) Hold(ctx context.Context, q control.HoldRequest) error { return h.a.Hold(ctx, q) }

// serving is the URL of an agent's API.
func serving(t *testing.T, a *Handover) string {
	s := httptest.NewServer(control.Handler(&holder{a: a}))
	t.Cleanup(s.Close)
	return s.URL
}

// TestHoldVoters: all hold only if each voter's gate is shut; one that has none,
// and one that cannot be asked, are counted, and do not stop the hand-over.
func TestHoldVoters(t *testing.T) {
	voters := []cluster.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}, {ID: 3, Name: "c"}, {ID: 4, Name: "d", Learner: true}}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	nobody := "http://" + ln.Addr().String()
	ln.Close()
	gated := func(t *testing.T) string { return serving(t, beside(t, true)) }
	for name, test := range map[string]struct {
		members cluster.Fact[[]cluster.Member]
		own     bool
		b, c    func(*testing.T) string
		want    bool
	}{
		"each has a gate":           {cluster.Known(voters), true, gated, gated, true},
		"our etcd is a stock one":   {cluster.Known(voters), false, gated, gated, false},
		"another's is":              {cluster.Known(voters), true, gated, func(t *testing.T) string { return serving(t, beside(t, false)) }, false},
		"an agent does not answer":  {cluster.Known(voters), true, gated, func(*testing.T) string { return nobody }, false},
		"an agent was not heard of": {cluster.Known(voters), true, gated, nil, false},
		"the voters are not known":  {cluster.Fact[[]cluster.Member]{}, true, gated, gated, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := plan.Observation{Members: test.members, Etcd: cluster.Known(cluster.EtcdState{MemberID: 1, Leader: 1})}
			for id, at := range map[cluster.MemberID]func(*testing.T) string{2: test.b, 3: test.c} {
				if at != nil {
					o.Reports = append(o.Reports, cluster.Report{Agent: at(t), Etcd: cluster.EtcdState{MemberID: id}})
				}
			}
			a := beside(t, test.own)
			cannot, late, release := a.holdVoters(t.Context(), plan.VotersOf(o), "1", holdLimit)
			release()
			for try := 1; late > 0 && try < 5; try++ { // a busy machine's are
				cannot, late, release = a.holdVoters(t.Context(), plan.VotersOf(o), "1", holdLimit)
				release()
			}
			if all := cannot+late == 0; all != test.want {
				t.Errorf("%d cannot hold, %d are late", cannot, late)
			}
		})
	}
}

// TestHoldEnds: what the leader's agent ends is opened, before it is there or after, and
// nothing of a later attempt.
func TestHoldEnds(t *testing.T) {
	var h holding
	open := map[string]int{}
	begin := func(attempt string) { h.begin(attempt, func() { open[attempt]++ }) }
	begin("1")
	h.end("1")
	h.end("1")
	h.end("2")
	begin("2")
	begin("3")
	h.end("1")
	if want := map[string]int{"1": 1, "2": 1}; !maps.Equal(open, want) {
		t.Errorf("opened %v, want %v", open, want)
	}
	a := beside(t, true)
	for _, attempt := range []string{"4", "5"} {
		err := a.Hold(t.Context(), control.HoldRequest{Leader: 1, Attempt: attempt})
		if err == nil {
			err = a.Hold(t.Context(), control.HoldRequest{Attempt: attempt, Open: true})
		}
		if err != nil || a.holding.open != nil {
			t.Errorf("%v, and it may be shut", err)
		}
	}
}

// TestHoldIsRefused: an agent says so when its etcd cannot hold, or not for who asks.
func TestHoldIsRefused(t *testing.T) {
	a := beside(t, false)
	if err := a.Hold(context.Background(), control.HoldRequest{Leader: 1}); !errors.Is(err, control.ErrRefused) {
		t.Errorf("a stock etcd: %v", err)
	}
	if _, err := os.Stat(filepath.Join(a.DataDir, "gate.sock")); err == nil {
		t.Error("asking has made a socket")
	}
	err := control.NewClient(serving(t, beside(t, true)), http.DefaultClient).Hold(t.Context(), control.HoldRequest{Leader: 2})
	if !errors.Is(err, control.ErrRefused) { // asking again would not help
		t.Errorf("another leads: %v", err)
	}
}

// TestHandOverIsPutOff: while a voter has requests under way that take long, the lead
// stays; after a while it goes all the same.
func TestHandOverIsPutOff(t *testing.T) {
	late := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }))
	t.Cleanup(late.Close)
	asked := make(chan control.HoldRequest, 10)
	ready := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q control.HoldRequest
		_ = json.NewDecoder(r.Body).Decode(&q)
		asked <- q
		_, _ = w.Write([]byte("{}"))
	}))
	t.Cleanup(ready.Close)
	a := beside(t, true)
	own := etcd.Dial("http://127.0.0.1:1", etcd.TLSFiles{}, etcd.Credentials{})
	o := plan.Observation{Members: cluster.Known([]cluster.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}, {ID: 3, Name: "c"}}), Etcd: cluster.Known(cluster.EtcdState{MemberID: 1, Leader: 1}),
		Reports: []cluster.Report{{Agent: late.URL, Etcd: cluster.EtcdState{MemberID: 2}}, {Agent: ready.URL, Etcd: cluster.EtcdState{MemberID: 3}}}}
	if err := a.Transfer(t.Context(), own, plan.VotersOf(o), 2); !errors.Is(err, ErrBusy) {
		t.Errorf("at first: %v", err)
	}
	for opened := false; !opened; { // who holds already is not to wait for nothing
		select {
		case q := <-asked:
			opened = q.Open
		case <-time.After(20 * time.Second):
			t.Fatal("c's clients wait on")
		}
	}
	a.passing.busy = time.Now().Add(-busyLimit)
	if err := a.Transfer(t.Context(), own, plan.VotersOf(o), 2); err == nil || errors.Is(err, ErrBusy) { // nothing listens there
		t.Errorf("later: %v", err)
	}
}

// TestHandOverWithoutFiller: the entries that change nothing, which the agent itself
// writes, are waited for before any voter is asked to hold, and none begin meanwhile. A
// hand-over that does not wait for a busy machine's voter is tried again.
func TestHandOverWithoutFiller(t *testing.T) {
	for try := 1; !heldWithoutFiller(t); try++ {
		if try == 5 {
			t.Fatal("no voter is asked to hold while no entries may be written")
		}
	}
}

// heldWithoutFiller says that a hand-over has had its voter hold while no entries could
// be written.
func heldWithoutFiller(t *testing.T) bool {
	t.Helper()
	a, held := beside(t, true), make(chan bool, 1)
	ended := make(chan struct{})
	voter := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q control.HoldRequest
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil || q.Ready || q.Open {
			return
		}
		brief, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		mayWrite := a.passing.LockContext(brief) == nil
		if mayWrite {
			a.passing.Unlock()
		}
		held <- !mayWrite
	}))
	t.Cleanup(voter.Close)
	own := etcd.Dial("http://127.0.0.1:1", etcd.TLSFiles{}, etcd.Credentials{})
	o := plan.Observation{Members: cluster.Known([]cluster.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}}), Etcd: cluster.Known(cluster.EtcdState{MemberID: 1, Leader: 1}),
		Reports: []cluster.Report{{Agent: voter.URL, Etcd: cluster.EtcdState{MemberID: 2}}}}
	a.passing.Lock() // some are under way
	go func() {
		defer close(ended)
		_ = a.Transfer(t.Context(), own, plan.VotersOf(o), 2) // nothing listens there
	}()
	select {
	case <-held:
		t.Error("a voter holds while entries are under way")
	case <-time.After(100 * time.Millisecond):
	}
	a.passing.Unlock()
	select {
	case <-ended:
	case <-time.After(time.Minute):
		t.Fatal("the hand-over does not end")
	}
	select {
	case without := <-held:
		return without
	default:
		return false
	}
}

// TestStaysBusy: a hand-over waits for a quieter moment, and not for ever.
func TestStaysBusy(t *testing.T) {
	a, now := beside(t, false), time.Now()
	for _, step := range []struct {
		after time.Duration
		waits bool
	}{{0, true}, {busyLimit - 1, true}, {busyLimit, false}, {2 * busyLimit, false}, {2*busyLimit + 1, true}, {3*busyLimit + 1, false}} {
		if got := a.staysBusy(now.Add(step.after)); got != step.waits {
			t.Errorf("after %s: waits %t", step.after, got)
		}
	}
}

func TestHoldLimitFor(t *testing.T) {
	const ms = time.Millisecond
	for trip, want := range map[time.Duration]time.Duration{0: 350 * ms, 60 * ms: 350 * ms, 150 * ms: 600 * ms, time.Second: 650 * ms} {
		if got := holdLimitFor(trip); got != want {
			t.Errorf("a round trip of %s: got %s, want %s", trip, got, want)
		}
	}
}
