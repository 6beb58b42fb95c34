//go:build integration

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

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
	r.put(client, "hello", "again")
	tab.Shoot("healthy")

	c.crash()
	tab.Shows("#health", "Degraded", "The next voter failure loses quorum", "2 of 3", "voters_unhealthy")
	tab.Shows("#step", "docs/runbook.md#a-member-is-unhealthy")
	tab.Shows("#members .zone:last-child", "Zone eu-west-1c", "unresponsive")
	tab.Shows("#events", "The agent on c does not respond", "The cluster is degraded")
	tab.Shoot("degraded")

	b.crash()
	tab.Shows("#health", "No quorum", "cannot serve")
	tab.Shows("#step", "Bring back b and c", "will never come back", "quorate recover --lost b,c --wait --agent="+a.addr+":2378")
	tab.Shows("#health", "Since 20")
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
