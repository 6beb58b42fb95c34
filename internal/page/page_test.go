package page

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
)

func healthy() Facts {
	f := Facts{Node: "a", Status: control.Status{Cluster: "prod", State: control.Healthy, Epoch: 1, Voters: 3, Healthy: 3, Tolerance: 1, Leader: "a", At: time.Now()}}
	for i, name := range []string{"a", "b", "c"} {
		f.Status.Nodes = append(f.Status.Nodes, control.Node{Name: name, Host: name, Agent: name, MemberID: cluster.MemberID(i + 1), Role: "voter", Health: "healthy", DBSize: 1 << 30})
		f.Reports = append(f.Reports, cluster.Report{Name: name, Agent: name, Zone: "zone-" + name, Etcd: cluster.EtcdState{Quota: 2 << 30}})
	}
	return f
}

func get(p *Page, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	p.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w
}

func view(t *testing.T, p *Page) (s state) {
	t.Helper()
	must(t, json.Unmarshal(get(p, "/page/state").Body.Bytes(), &s))
	return s
}

func TestPaths(t *testing.T) {
	p := New(healthy, nil)
	for path, want := range map[string]string{"/": "text/html", "/page/app.js": "text/javascript", "/page/style.css": "text/css", "/page/icon.svg": "image/svg", "/page/state": "application/json"} {
		w := get(p, path)
		if w.Code != 200 || w.Body.Len() == 0 || !strings.HasPrefix(w.Header().Get("Content-Type"), want) || !strings.HasPrefix(w.Header().Get("Content-Security-Policy"), "default-src 'none'") {
			t.Errorf("%s: %d, %v", path, w.Code, w.Header())
		}
	}
	if w := get(p, "/page/nothing"); w.Code != 404 || w.Body.String() != `{"message":"no such path: GET /page/nothing","kind":{}}`+"\n" {
		t.Errorf("an unknown path: %d, %s", w.Code, w.Body)
	}
}

// TestStoreReads: viewers share one read, nobody waits for it, and without viewers there is none.
func TestStoreReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int32
		var hangs atomic.Bool
		p := New(healthy, func(ctx context.Context, _ Archive) (Archive, error) {
			if reads.Add(1); hangs.Load() {
				<-ctx.Done()
				return Archive{}, ctx.Err()
			}
			return Archive{Snapshots: []snapshot{{Revision: 7}}}, nil
		})
		go p.Run(t.Context())
		watch := func(seconds int) (s state) {
			for range seconds {
				for range 20 {
					began := time.Now()
					if s = view(t, p); time.Since(began) > 0 {
						t.Fatal("a viewer waited")
					}
				}
				time.Sleep(time.Second)
			}
			return s
		}
		if time.Sleep(time.Hour); reads.Load() != 0 {
			t.Fatalf("%d reads without a viewer", reads.Load())
		}
		if s := watch(40); reads.Load() != 3 || len(s.Store.Snapshots) != 1 {
			t.Fatalf("%d reads in 40 s, want 3: %+v", reads.Load(), s.Store)
		}
		hangs.Store(true)
		if s := watch(30); reads.Load() != 4 || s.Store.Waiting < 20 || len(s.Store.Snapshots) != 1 {
			t.Fatalf("%d reads, want 4, one of them waiting: %+v", reads.Load(), s.Store)
		}
		if s := watch(40); s.Store.Error == "" || len(s.Store.Snapshots) != 1 {
			t.Fatalf("want the error and the old list: %+v", s.Store)
		}
		hangs.Store(false)
		if s := watch(20); s.Store.Error != "" || time.Since(s.Store.ReadAt) > readGap+time.Second {
			t.Fatalf("the store is back: %+v", s.Store)
		}
		time.Sleep(time.Minute)
		before := reads.Load()
		if time.Sleep(time.Hour); reads.Load() != before {
			t.Error("reads go on after the last viewer has left")
		}
	})
}

func TestMemberWithoutItsAgent(t *testing.T) {
	f := healthy()
	p := New(func() Facts { return f }, nil)
	if s := view(t, p); len(s.Findings) != 0 || s.Store != nil || s.Members[2].Quota != 2<<30 {
		t.Errorf("healthy: %+v", s)
	}
	f = healthy()
	f.Status.Degrade("voters_unhealthy")
	f.Status.Nodes[1].Code, f.Status.Nodes[2].Agent, f.Reports = "etcd_backoff", "", f.Reports[:2]
	s := view(t, p)
	if s.Members[2].Zone != "zone-c" || s.Members[2].Quota != 0 || !slices.ContainsFunc(s.Findings[0].Next.Actions, func(a status.Action) bool { return strings.HasPrefix(a.Text, "For b (`etcd_backoff`)") }) {
		t.Errorf("members: %+v", s.Members)
	}
	if s.Findings[0].Next.Section != "docs/runbook.md#a-member-is-unhealthy" {
		t.Errorf("findings: %+v", s.Findings)
	}
}

func TestEvents(t *testing.T) {
	open := cluster.Roll{Number: 1, ID: "x", Kind: cluster.RollRestart, State: cluster.RollOpen, OrderedBy: "ops"}
	failed := open.Next(cluster.RollFailed, "n")
	failed.Why = "b did not start"
	type status = control.Status
	was := healthy().Status
	for _, c := range []struct {
		change func(*status)
		want   string
	}{
		{func(s *status) { s.Nodes[1].Lag = 9 }, ""},
		{func(s *status) { s.Nodes[1].Restarts = 1 }, "etcd on b exited unexpectedly"},
		{func(s *status) { s.Nodes[0].Health, s.State, s.Code = "down", control.Degraded, "why" }, "a is unhealthy: down; The cluster is degraded: why"},
		{func(s *status) { s.Nodes[1].Health, s.State = "silent", control.NoQuorum }, "The agent on b does not respond; No quorum: why"},
		{func(s *status) { s.Nodes[0].Health, s.State, s.Leader, s.Epoch = "healthy", control.Healthy, "c", 2 }, "The cluster is in epoch 2; a is healthy; c is the leader; The cluster is healthy"},
		{func(s *status) { s.Nodes[1].MemberID, s.Nodes[1].Role = 9, "learner" }, "b is no longer listed as a member; b joined as a learner"},
		{func(s *status) { s.Nodes[1].Role = "voter" }, "b became a voter"},
		{func(s *status) { s.Lock = &cluster.Lock{Holder: "ops", Reason: "disks"} }, "ops paused maintenance: disks"},
		{func(s *status) { s.Lock, s.Roll = nil, &open }, "Maintenance resumed; Rolling restart 1 began, ordered by ops"},
		{func(s *status) { s.Roll = nil }, "Rolling restart 1 ended"},
		{func(s *status) { s.Roll = &failed }, "Rolling restart 1 failed: b did not start"},
		{func(s *status) { s.Backup = &cluster.Backup{Key: "k", Revision: 5, By: "c"} }, "The newest snapshot is at revision 5, taken by c"},
		{func(*status) {}, ""},
		{func(s *status) { s.Nodes = []control.Node{{Name: "a"}, {Name: "b"}} }, ""}, // no etcd has listed the members
	} {
		now := was
		now.Nodes = slices.Clone(was.Nodes)
		c.change(&now)
		var texts []string
		for _, e := range changes(&was, now) {
			texts = append(texts, e.Text)
		}
		if got := strings.Join(texts, "; "); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
		was = now
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
