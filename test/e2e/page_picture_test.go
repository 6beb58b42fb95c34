//go:build integration && long

package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/browser"
)

// TestPagePicture shows three kinds of clients on the page of a healthy cluster. It is the README's screenshot; see RELEASING.md.
func TestPagePicture(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--backup-interval", "1m", "--backup-verify-interval", "1m")
	a, b, c := r.trio()
	for _, h := range []*host{a, b, c} {
		h.start("--zone", "eu-west-1"+h.name)
	}
	r.voters(60*time.Second, "a", "b", "c")

	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer func() { stop(); clients.Wait() }()
	repeat := func(number int, at *host, pause time.Duration, request func(*clientv3.Client, int)) string {
		who, client := r.clientFrom(number, clientv3.Config{Endpoints: []string{at.url(2379)}})
		clients.Go(func() {
			for i, pace := 0, time.Tick(pause); ctx.Err() == nil; i++ {
				request(client, i) // a failed one is only less load
				<-pace
			}
		})
		return who.Address
	}
	writer := repeat(21, a, 50*time.Millisecond, func(c *clientv3.Client, i int) {
		_, _ = c.Put(ctx, fmt.Sprint("/app/jobs/", i%200), strings.Repeat("x", 800))
	})
	lister := repeat(22, b, time.Second, func(c *clientv3.Client, _ int) { _, _ = c.Get(ctx, "/app/jobs/", clientv3.WithPrefix()) })
	reader := repeat(23, c, 100*time.Millisecond, func(c *clientv3.Client, _ int) { _, _ = c.Get(ctx, "/config/flags/beta") })

	r.eventually(3*time.Minute, "a second snapshot passes its restore test", func() error {
		report, err := a.report()
		if err != nil || report.Backup == nil || report.Backup.Revision < 500 || report.Proven != report.Backup.Key {
			return fmt.Errorf("not yet: %v", err)
		}
		return nil
	})
	tab := browser.Start(t)
	tab.Open(a.url(2378))
	tab.Shows("#health", "Healthy", "3 of 3")
	tab.Shows("#load", writer, lister, reader, "/app/jobs/", "/config/flags/")
	tab.Shows("#backups", "Any moment in this range can be restored", "tested")
	r.eventually(time.Minute, "the snapshot is no longer in the table of the load", func() error {
		if got := tab.Eval(`document.querySelector("#load").innerText`); strings.Contains(got, "snapshot") || strings.Contains(got, `\x00`) {
			return fmt.Errorf("it shows %q", got)
		}
		return nil
	})
	tab.Eval(`document.querySelector("#details").style.display = "none"`) // it names the test's directory
	tab.Shoot("status-page")
}
