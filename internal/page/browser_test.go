//go:build integration

package page

import (
	"context"
	"errors"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/browser"
)

// TestInBrowser shows what a real cluster rarely does. Package e2e watches a real one.
func TestInBrowser(t *testing.T) {
	const markup = `<img src=x onerror="alert(1)"><b>&amp;`
	f := healthy()
	s := &f.Status
	s.Cluster, s.Leader, s.Nodes[0].Name, f.Reports[0].Name, f.Reports[0].Zone = markup, markup, markup, markup, markup
	s.State, s.Code, s.Reason = control.Degraded, control.CodeStoreFailing, markup
	s.Zones, s.Regions = &control.Spread{CanLose: true}, &control.Spread{Critical: []string{markup}}
	lag := 42 * time.Second
	s.Stores, s.CopyBehind = &control.Stores{Store: "s3://one", Copy: markup, CopyLag: &lag}, "the second store is not current"
	s.Lock = &cluster.Lock{Holder: markup, Reason: markup, Expires: time.Now().Add(time.Hour)}
	s.Roll = &cluster.Roll{Number: 1, Kind: cluster.RollUpgrade, To: cluster.Version{Major: 3, Minor: 7}, State: cluster.RollOpen, OrderedBy: "ops", Reason: markup}
	s.Nodes[0].Role = "leader"
	s.Nodes[0].Turn, s.Nodes[1].Turn, s.Nodes[2].Turn = control.TurnDone, control.TurnRestarts, control.TurnWaits
	s.Nodes[1].Lag, s.Nodes[1].Error, s.Nodes[1].Code, s.Nodes[2].DBSize = 1234, markup, "restart_paused", 1900<<20
	var age atomic.Int64
	p := New(func() Facts {
		now := f
		now.Age = time.Duration(age.Load())
		return now
	}, func(context.Context, Archive) (Archive, error) { return Archive{}, errors.New(markup) })
	go p.Run(t.Context())
	server := httptest.NewServer(p)
	defer server.Close()

	b := browser.Start(t)
	b.Open(server.URL)
	b.Shows("#health", "Degraded", markup+" store_failing", markup+" paused maintenance")
	b.Shows("#health", "It can lose any zone. It cannot lose region "+markup)
	b.Shows("#health", "Store s3://one, copy "+markup+". The copy is 42 s behind.", "the second store is not current")
	b.Shows("#step", "quorate backup create", "docs/runbook.md#backups-are-failing")
	b.Shows("#roll", "Rolling upgrade to etcd 3.7.0", "Ordered by ops: "+markup, "1 of 3 done", "b: restarting")
	b.Shows("#members", "Zone "+markup, "DB 1 GiB of 2 GiB", "lag 1,234")
	b.Shows("#step", "For b (restart_paused)", "quorate resume")
	b.Shows("#backups", "Cannot read the store: "+markup)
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
	b.Shoot("roll-narrow")
	age.Store(int64(time.Minute))
	b.Shows("#stale", "Stale", "60 s ago")
	age.Store(0)
	b.Shows("#live", "live")
	b.Eval(`document.querySelector("#step a").click()`)
	b.Shows("h2:target", "Backups are failing")
	b.Shoot("runbook")
	b.Eval(`document.querySelector("nav a").click()`)
	b.Shows("#health", "Degraded")
	b.StayedAt(server.URL)
}
