//go:build integration

package page

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/testutil/browser"
	"github.com/quorate/quorate/internal/testutil/statustest"
	"github.com/quorate/quorate/internal/top"
)

// TestInBrowser shows what a real cluster rarely does. Package e2e watches a real one.
func TestInBrowser(t *testing.T) {
	const markup = `<img src=x onerror="alert(1)"><b>&amp;`
	f := busy()
	s := &f.Status
	s.Cluster, s.Leader, s.Nodes[0].Name, f.Reports[0].Name, f.Reports[0].Zone = markup, markup, markup, markup, markup
	s.Store, s.StoreURL = markup, "s3://one"
	s.Degrade("store_failing", markup)
	s.Degrade("copy_behind", "the second store is not current")
	s.Zones, s.Regions = &status.Spread{CanLose: true}, &status.Spread{Critical: []string{markup}}
	lag := 42 * time.Second
	s.Stores, s.CopyBehind = &status.Stores{Store: "s3://one", Copy: markup, CopyLag: &lag}, "the second store is not current"
	s.Lock = &cluster.Lock{Holder: markup, Reason: markup, Expires: time.Now().Add(time.Hour)}
	s.Roll = &cluster.Roll{Number: 1, Kind: cluster.RollUpgrade, To: cluster.Version{Major: 3, Minor: 7}, State: cluster.RollOpen, OrderedBy: "ops", Reason: markup}
	s.Nodes[0].Turn, s.Nodes[1].Turn, s.Nodes[2].Turn = status.TurnDone, status.TurnRestarts, status.TurnWaits
	s.Nodes[1].Lag, s.Nodes[1].Error, s.Nodes[1].Code, s.Nodes[2].DBSize = 1234, markup, "restart_paused", 1900<<20
	s.Nodes[2].Doing, s.Loss = "wait: run `quorate acknowledge`, not `quorate leave`", "see `quorate data log`, then `quorate backup list`"
	s.SlowRequests = "requests are slow on b; the heaviest client there is " + markup + "; see `quorate top`"
	s.Nodes[0].Agent, f.Reports[0].Agent = "http://10.0.0.9:2378", "http://10.0.0.9:2378"
	var age atomic.Int64
	var secure, backupOnly atomic.Bool
	p := New(func() Facts {
		now := f
		if backupOnly.Load() {
			now.Status.Cluster, now.Status.BackupOnly, now.Status.BackupsStopped = "quorate", true, markup
		}
		now.Age = time.Duration(age.Load())
		if now.Agent = "http://10.0.0.1:2378"; secure.Load() {
			now.Agent = "https://10.0.0.1:2378"
		}
		return now
	}, func(context.Context, Archive) (Archive, error) { return Archive{}, errors.New(markup) })
	p.AuthEnabled = func(context.Context) (bool, error) { return true, nil }
	for ago := 50 * time.Minute; ago > 0; ago -= cluster.UsageEvery {
		at := pointOf(f)
		switch at.At = s.At.Add(-ago); ago / (10 * time.Minute) {
		case 3: // the agent recorded nothing
			continue
		case 1: // a member did not tell its rate
			at.Rate = nil
		}
		p.history.points = append(p.history.points, at)
	}
	go p.Run(t.Context())
	var viewer atomic.Bool
	mux := http.NewServeMux()
	mux.Handle("/", p)
	mux.HandleFunc("/v1/top", func(w http.ResponseWriter, _ *http.Request) {
		load, client := top.One("range", top.Counts{Requests: 40, BytesOut: 20 << 20, Time: time.Second}), top.Client{Address: "10.0.0.7", User: markup}
		v := top.Merge("prod", s.At, []top.Local{{Member: top.Member{Name: "b", Unavailable: top.ExternalEtcd, Reason: "it runs an external etcd"}},
			{Clients: []top.ClientLoad{{Client: client, Load: load}}, Groups: []top.Group{{Parent: "/prefix" + markup, Load: load}},
				Slowest: []top.Request{{Client: client, Operation: "range", Key: "/key" + markup, Duration: 550 * time.Millisecond}}}})
		if viewer.Load() {
			v = v.WithoutKeys()
		}
		_ = json.NewEncoder(w).Encode(v)
	})
	server := httptest.NewServer(mux)
	defer server.Close()

	b := browser.Start(t)
	b.Open(server.URL)
	b.Shows("#health", "Degraded", markup+" paused maintenance")
	b.Shows("#health", "It can lose any zone. It cannot lose region "+markup)
	b.Shows("#health", "Store s3://one, copy "+markup+". The copy is 42 s behind.")
	b.Shows("#findings", "1. Requests to the backup store fail.", "store_failing", markup, "2. The second backup store", "the second store is not current")
	b.Shows("#findings", "quorate backup create", "Runbook: runbook#backups-are-failing")
	b.Shows("#roll", "Rolling upgrade to etcd 3.7.0", "Ordered by ops: "+markup, "1 of 3 done", "b: restarting")
	b.Shows("#members", "Zone "+markup, "DB 1 GiB of 2 GiB", "lag 1,234")
	const agent = " --agent=10.0.0.1:2378"
	b.Shows("#findings", "For b (restart_paused)", "quorate resume --force"+agent, "quorate backup create"+agent, "quorate doctor --agent=10.0.0.9:2378")
	b.Shows("#members", "run quorate acknowledge"+agent+", not quorate leave")
	b.Shows("#health", "See sudo quorate data log, then quorate backup list"+agent)
	b.Shows("#health", "Requests are slow on b; the heaviest client there is "+markup+"; see quorate top"+agent)
	secure.Store(true)
	b.Shows("#findings", "sudo quorate resume --force", "sudo quorate backup create", "Run commands with sudo on a node")
	secure.Store(false)
	b.Shows("#backups", "Cannot read the store: "+markup)
	b.Shows("#details", "c1d", "4,711", "1,500", "etcd authentication\non", "512 MiB of 1 GiB")
	b.Shows("#charts", "request 3 ms", "total 60/s", "in use 512 MiB", "50 min ago")
	if got := b.Eval(`[...document.querySelectorAll("path.line0")].map(p => p.getAttribute("d").split("M").length - 1)`); got != "2,3,2" {
		t.Errorf("the charts' lines have %s pieces: want a gap where nothing was recorded, and another in the rate", got)
	}
	b.Shows("#load", "10.0.0.7 (user "+markup+")", "/prefix"+markup, "1 MiB", "25 ms", "Not counted on b: it runs an external etcd")
	b.Eval(`document.querySelector("#load summary").click()`)
	b.Shows("#load", "/key"+markup, "550 ms")
	if got := b.Eval(`document.querySelectorAll("b, img[onerror]").length`); got != "0" {
		t.Errorf("text became %s elements", got)
	}
	const background = "getComputedStyle(document.body).backgroundColor"
	light := b.Eval(background)
	b.Shoot("roll")
	b.Screen(360, "dark")
	if got := b.Eval("document.documentElement.scrollWidth"); got != "360" || b.Eval(background) == light {
		t.Errorf("on a dark screen of 360 pixels the page has %s, on %s", got, b.Eval(background))
	}
	if got := b.Eval(`[...document.querySelectorAll(".wide")].filter(e => e.scrollWidth > e.clientWidth).length`); got != "0" {
		t.Errorf("%s tables are clipped", got)
	}
	b.Shows("#findings .first", "Restore access to the store")
	b.Shows("#charts .axis", "ms", "0")
	b.Shoot("roll-narrow")
	viewer.Store(true)
	b.Shows("#load", "Keys are hidden", "–\n0 B\n550 ms") // the list of slow requests stays open
	if got := b.Eval("document.body.textContent"); strings.Contains(got, "/prefix") || strings.Contains(got, "/key") {
		t.Errorf("a viewer sees keys:\n%s", got)
	}
	age.Store(int64(time.Minute))
	b.Shows("#stale", "Stale", "60 s ago")
	age.Store(0)
	b.Shows("#live", "live")
	b.Eval(`document.querySelector("#findings a").click()`)
	b.Shows("h2:target", "Backups are failing")
	b.Shoot("runbook")
	b.Eval(`document.querySelector("nav a").click()`)
	b.Shows("#health", "Degraded")
	backupOnly.Store(true)
	b.Shows("main > :first-child", "Backups STOPPED", markup)
	if got := b.Eval(`document.title + "/" + document.querySelector(".pair + section").id`); got != "quorate: backups STOPPED/members" {
		t.Errorf("with --backup-only, the title and the section after the backups are %s", got)
	}
	b.Shoot("backup-only")
	b.StayedAt(server.URL)
}

// TestFindingsInBrowser shows each finding once, with its three parts, in both modes.
func TestFindingsInBrowser(t *testing.T) {
	var shown atomic.Pointer[control.Status]
	show := func(changes ...func(*statustest.Cluster)) { shown.Store(new(statustest.Status(changes...))) }
	show()
	p := New(func() Facts { return Facts{Node: "n1", Agent: "http://10.0.0.1:2378", Status: *shown.Load()} }, nil)
	server := httptest.NewServer(p)
	defer server.Close()
	b := browser.Start(t)
	b.Open(server.URL)
	b.Shows("#health", "Healthy")

	show(func(c *statustest.Cluster) {
		c.N3.Etcd.Healthy, c.N1.Damaged, c.N2.DNSError = false, true, "AccessDenied"
		c.N1.Losses = []cluster.Loss{cluster.AbandonedHistory(2, 0, statustest.Now)}
	})
	b.Shows("#findings", "writes_lost", "voters_unhealthy", "backup_damaged", "dns_failing", "quorate rewind --at history=2/0 --agent=10.0.0.1:2378")
	for _, f := range status.Explain(*shown.Load()) {
		for _, part := range append([]string{f.Summary, f.Effect}, f.Details...) {
			if n := strings.Count(b.Eval("document.body.innerText"), part); n != 1 {
				t.Errorf("the page shows %q %d times", part, n)
			}
		}
	}
	b.Shoot("findings")

	show(statustest.MajorityLost, func(c *statustest.Cluster) { c.N1.Damaged = true })
	b.Shows("#findings", "1. No leader responds", "2. A restore test found damaged data")
	b.Shows("#findings .risky", "quorate recover")
	b.Screen(1200, "dark")
	b.Shoot("findings-dark")
	b.Screen(360, "dark")
	if got := b.Eval("document.documentElement.scrollWidth"); got != "360" {
		t.Errorf("on a screen of 360 pixels the page has %s", got)
	}
	b.Shoot("findings-narrow")
	b.StayedAt(server.URL)
}
