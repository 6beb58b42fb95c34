//go:build integration

package agents

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
)

func (w *world) showsHeadline(m *machine, verdict, loss string) control.Status {
	return w.shows(m, verdict+", would lose "+loss, func(s control.Status) bool {
		h := status.BackupHeadline(s)
		return h != nil && h.Verdict == verdict && strings.Contains(h.Loss, loss)
	})
}

func (w *world) stopOwned(m *machine) {
	w.with(func() { w.owner.stopped = append(w.owner.stopped, m) })
	w.killEtcd(m)
}

func TestBackupOnlyStatus(t *testing.T) {
	runScenes(t, []scene{
		{name: "the only agent's member is down", setup: setup{owned: true}, play: func(w *world, ms []*machine) {
			a := ms[0]
			w.uninstall(ms[1:]...)
			w.setIdle(w.production, true)
			w.pass(20 * time.Second)
			w.showsHeadline(a, "backups ok", "nothing")

			w.stopOwned(a)
			w.pass(20 * time.Second)
			s := w.showsHeadline(a, "backups STOPPED", "any later writes")
			w.expect(s.State == control.Degraded && s.Healthy == 2 && !s.ShippingStopped && s.Unshipped != nil && *s.Unshipped == 0, "an idle quorum: %+v", s)

			w.writeThrough(ms[1])
			w.pass(10 * time.Second)
			s = w.showsHeadline(a, "backups STOPPED", "the last")
			w.expect(s.ShippingStopped && *s.Unshipped >= 10*time.Second && *s.Unshipped < 20*time.Second, "a write of 10 s ago: %s", *s.Unshipped)

			w.crashAgent(a, request{}, time.Second)
			w.pass(10 * time.Second)
			s = w.showsHeadline(a, "backups STOPPED", "the last")
			w.expect(s.State == control.Degraded && s.Healthy == 2 && *s.Unshipped >= 20*time.Second, "the same from a new agent: %+v", s)

			w.stopOwned(ms[1])
			w.shows(a, "a checked loss of quorum", func(s control.Status) bool { return s.State == control.NoQuorum && s.Unchecked == 0 })
			w.setIdle(w.production, false)
		}},
	})
}
