package cloud

import (
	"bytes"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/testutil/agenttest"
)

// seen is a view that says what it is told to, and counts the hints.
type seen struct {
	view      cluster.View
	unknown   bool
	refreshed int
}

func (s *seen) View() cluster.View { return s.view }
func (s *seen) Refresh()           { s.refreshed++ }

// looker is not run: it has a view, and is told things.
func looker(t *testing.T, source *seen) *Machines {
	return New(node.New(node.Config{DataDir: t.TempDir()}), Parts{Discovery: source})
}

// facts are the machines as the next decision sees them.
func (a *Machines) facts(now time.Time, reports ...cluster.Report) plan.Observation {
	o := plan.Observation{Now: now, Self: plan.Self{Name: "a", PeerURL: "http://a:2380", Scheme: "http"}, Reports: reports}
	if source := a.Discovery.(*seen); !source.unknown {
		o.View = cluster.Known(source.view)
	}
	o.Machines, o.View = a.Observe(o.Now, o.Self, o.View, o.Reports)
	return o
}

func TestNotices(t *testing.T) {
	source := &seen{view: cluster.View{Peers: []cluster.Peer{agenttest.CloudPeer("a", "a", cluster.Running, false), agenttest.CloudPeer("b", "b", cluster.Running, false)}}}
	a := looker(t, source)
	now := time.Now()
	a.hear(cluster.Notice{Kind: cluster.NoticeTerminating, PeerID: "i-b", Group: "foreign"})
	if source.refreshed != 0 {
		t.Error("a foreign group's message makes the source ask again")
	}
	a.hear(cluster.Notice{Kind: cluster.NoticeTerminating, PeerID: "i-b", Group: "g"})
	if o := a.facts(now); source.refreshed != 1 || o.Machines.Doomed != nil || o.View.Value().Peers[1].State != cluster.Running {
		t.Errorf("a message that a machine ends is not the truth: %+v", o.Machines)
	}
	for range 2 {
		a.hear(cluster.Notice{Kind: cluster.NoticeSpot, PeerID: "i-b"})
		a.hear(cluster.Notice{Kind: cluster.NoticeRebalance, PeerID: "i-a"})
		a.hear(cluster.Notice{Kind: cluster.NoticeSpot, PeerID: "i-stranger"})
	}
	o := a.facts(now)
	if !reflect.DeepEqual(o.Machines.Doomed, []string{"i-b"}) || !reflect.DeepEqual(o.Machines.Uneasy, []string{"i-a"}) {
		t.Errorf("heard %+v", o.Machines)
	}
	if o.View.Value().Peers[1].State != cluster.Terminating || source.view.Peers[1].State != cluster.Running {
		t.Errorf("the doomed machine is %s in the view, %s in the source's own", o.View.Value().Peers[1].State, source.view.Peers[1].State)
	}
	if first := o.Machines.DepartsSince["b"]; !first.Equal(now) || !a.facts(now.Add(time.Minute)).Machines.DepartsSince["b"].Equal(now) {
		t.Errorf("it departs since %s, want %s, and to stay so", first, now)
	}
	// Long after, it is as doomed as ever, and the stranger is forgotten.
	if o = a.facts(now.Add(time.Hour)); len(o.Machines.Doomed) != 1 || len(a.doomed) != 1 {
		t.Errorf("an hour later: %v of %v", o.Machines.Doomed, a.doomed)
	}
}

func TestDrainingIsRemembered(t *testing.T) {
	source := &seen{view: cluster.View{Peers: []cluster.Peer{agenttest.CloudPeer("a", "a", cluster.Terminating, false)}}}
	a, now := looker(t, source), time.Now()
	for i, draining := range []bool{true, true, false} {
		source.view.Peers[0].Draining = draining
		got := a.facts(now.Add(time.Duration(i) * time.Second)).Machines.DrainingAt
		if want := time.Duration(min(i, 1)) * time.Second; got.Sub(now) != want {
			t.Errorf("after %d s: last draining after %s, want %s", i, got.Sub(now), want)
		}
	}
}

// What one agent has heard all know, of machines that they see.
func TestNoticesTravelByReports(t *testing.T) {
	source := &seen{view: cluster.View{Peers: []cluster.Peer{agenttest.CloudPeer("a", "a", cluster.Running, false), agenttest.CloudPeer("b", "b", cluster.Running, false)}}}
	a := looker(t, source)
	now := time.Now()
	o := a.facts(now, cluster.Report{Name: "b", Doomed: []string{"i-b", "i-stranger"}, Uneasy: []string{"i-a"}})
	if !reflect.DeepEqual(o.Machines.Doomed, []string{"i-b"}) || !reflect.DeepEqual(o.Machines.Uneasy, []string{"i-a"}) {
		t.Errorf("heard %+v", o.Machines)
	}
	if o = a.facts(now.Add(time.Minute)); len(o.Machines.Doomed) != 1 {
		t.Error("forgotten, when the other fell silent")
	}
	source.view.Peers = source.view.Peers[:1]
	if o = a.facts(now.Add(time.Minute)); o.Machines.Doomed != nil || o.Machines.DepartsSince != nil {
		t.Errorf("of a machine that is gone: %+v", o.Machines)
	}
	source.unknown = true
	if o = a.facts(now.Add(time.Hour)); o.View.Known() || len(a.doomed) != 1 {
		t.Errorf("a source that does not answer makes it forget: %+v", a.doomed)
	}
}

// Each answer of AWS has an id of its own in its text.
func TestTheSameFailureIsLoggedOnce(t *testing.T) {
	var log bytes.Buffer
	a := New(node.New(node.Config{Log: slog.New(slog.NewTextHandler(&log, nil))}), Parts{})
	denied := func(i int) error {
		return fmt.Errorf("https response error StatusCode: 403, RequestID: %d, api error AccessDenied", i)
	}
	for i := range 3 {
		a.sayCloud("step", cluster.Peer{}, denied(i))
	}
	const said = "cloud request failed; retrying"
	if n := strings.Count(log.String(), said); n != 1 {
		t.Errorf("%q: %d times, want once", said, n)
	}
}
