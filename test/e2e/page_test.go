//go:build integration

package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/browser"
)

// TestPage watches one node's page, without reloading it, while the cluster loses its nodes.
func TestPage(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--dead-after", "1h", "--backup-interval", "1h", "--backup-verify-interval", "1m")
	a, b, c := r.trio()
	for _, h := range []*host{a, b, c} {
		h.start("--zone", "eu-west-1"+h.name)
	}
	r.voters(60*time.Second, "a", "b", "c")
	resp, err := http.Get(a.url(2378) + "/nothing")
	must(t, err)
	body, _ := io.ReadAll(resp.Body)
	resp.Body.Close()
	if resp.StatusCode != 404 || !strings.Contains(string(body), `{"message":"no such path`) {
		t.Errorf("an unknown path: %s: %s", resp.Status, body)
	}
	client := r.client("a")
	r.eventually(60*time.Second, "a snapshot with a log after it", func() error {
		r.put(client, "hello", "world")
		if s, err := a.status(); err != nil || s.Backup == nil || s.Log == nil || s.Log.Index <= s.Backup.Index {
			return fmt.Errorf("%+v, %v", s, err)
		}
		return nil
	})
	r.eventually(90*time.Second, "a restore test passes", func() error { // at idle priority, so it may take long
		if report, err := a.report(); err != nil || report.Proven == "" {
			return fmt.Errorf("none yet: %v", err)
		}
		return nil
	})

	tab := browser.Start(t)
	tab.Open(a.url(2378))
	tab.Shows("#health", "Healthy", "can lose 1 voter", "3 of 3")
	tab.Shows("#members", "Zone eu-west-1a", "Zone eu-west-1c", "leader", "of 2 GiB", "lag ")
	tab.Shows("#backups", "Any moment in this range can be restored", "Restore test\npassed", "tested")
	tab.Shows("#backups", "Every write is in the store")
	s, err := a.status()
	must(t, err)
	tab.Shows("#details", s.Nodes[1].MemberID.String(), "Keys\n1", "TLS\noff", "etcd authentication\noff", "Backup encryption\noff", s.StoreURL)
	tab.Shows("#charts", "/s", "in use ", "peak")
	if got := tab.Eval(`document.querySelector("#members a").href`); got != b.url(2378)+"/" {
		t.Errorf("the link to b's page is %s", got)
	}
	showsLoad(r, tab, client)

	c.crash()
	tab.Shows("#health", "Degraded", "The next voter failure loses quorum", "2 of 3")
	tab.Shows("#findings", "etcd is down or unhealthy on c.", "voters_unhealthy", "What it means", "Runbook: runbook#a-member-is-unhealthy")
	tab.Shows("#members .zone:last-child", "Zone eu-west-1c", "unresponsive")
	tab.Shows("#events", "The agent on c does not respond", "The cluster is degraded")
	tab.Shoot("degraded")

	b.crash()
	tab.Shows("#health", "No quorum", "cannot serve")
	tab.Shows("#findings", "Bring back b and c", "will never come back", "quorate recover --lost b,c --wait --agent="+a.addr+":2378")
	tab.Shows("#findings .first", "Bring back b and c")
	tab.Shows("#findings .risky", "quorate recover")
	tab.Shows("#members .warn", "running, no leader")
	tab.Shows("#health", "Since 20", "Running voters\n1 of 3")
	tab.Shows("#members", "Last heard")
	tab.Shows("#backups", "Any moment in this range can be restored")
	tab.Screen(1160, "dark")
	tab.Shoot("no-quorum")

	a.crash()
	tab.Shows("#stale", "Stale: the agent on a does not answer")
	tab.Screen(390, "light")
	tab.Shoot("stale")

	for _, h := range []*host{a, b} {
		h.start("--zone", "eu-west-1"+h.name)
	}
	tab.Shows("#health", "Degraded")
	tab.Shows("#live", "live")
	tab.StayedAt(a.url(2378))
}

// showsLoad writes a key that contains HTML, until the page shows what the members measured of that.
func showsLoad(r *rig, tab *browser.Tab, client *clientv3.Client) {
	const prefix = `/<img src=x onerror="alert(1)"><b>&amp;/`
	ctx, stop := context.WithCancel(r.t.Context())
	stopped := make(chan struct{})
	defer func() { stop(); <-stopped }()
	go func() {
		defer close(stopped)
		for pace := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-pace {
			_, _ = client.Put(ctx, prefix+"key", strings.Repeat("secret", 200)) // a failed one is only less load
		}
	}()
	const rate, took = `[1-9][\d,.]*`, `(0\.\d*)?[1-9][\d,.]* m?s`
	const puts = `\tput\t` + rate + `\t[\d.]+ KiB\t` + took
	for _, want := range []struct{ selector, pattern string }{
		{"#load", `\n127\.[\d.:]+` + puts},
		{"#load", `\n` + regexp.QuoteMeta(prefix) + `\S*` + puts},
		{"#charts", `request ` + took},
		{"#charts", `total ` + rate + `/s`},
	} {
		r.eventually(90*time.Second, want.selector+" matches "+want.pattern, func() error {
			if got := tab.Eval(fmt.Sprintf("document.querySelector(%q).innerText", want.selector)); !regexp.MustCompile(want.pattern).MatchString(got) {
				return fmt.Errorf("it shows %q", got)
			}
			return nil
		})
	}
	tab.Shoot("healthy")
	tab.Eval(`document.querySelector("#load summary").click()`)
	tab.Shows("#load details", prefix+"key")
	if got := tab.Eval(`document.querySelectorAll("b, img[onerror]").length`); got != "0" {
		r.t.Errorf("a key became %s elements", got)
	}
	if got := tab.Eval("document.body.textContent"); strings.Contains(got, "secret") {
		r.t.Errorf("the page shows a value:\n%s", got)
	}
}
