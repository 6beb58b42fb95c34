package agents

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// An upgrade is not refused for a member that status has just shown as healthy.
func TestUpgradeAfterRestart(t *testing.T) {
	scene{epochs: 1, play: func(w *world, ms []*machine) {
		for i := range 3 {
			w.powerOff(ms[2])
			w.pass(5*time.Second + time.Duration(i)*300*time.Millisecond)
			problems := w.upgradeProblems(ms[0])
			w.expect(strings.Contains(problems, "is unhealthy"), "a refusal while a member is down, not %q", problems)
			w.boot(ms[2])
			w.shows(ms[2], "three healthy voters", func(s control.Status) bool { return s.Healthy == 3 })
			problems = w.upgradeProblems(ms[2])
			w.expect(!strings.Contains(problems, "is unhealthy"), "no refusal for health, not %q", problems)
		}
	}}.run(t)
}

// upgradeProblems plans an upgrade. The model has only one version, so none can be carried out.
func (w *world) upgradeProblems(m *machine) (problems string) {
	err := w.command(m, "upgrade --plan", func(ctx context.Context, c *control.Client) error {
		answer, err := c.Roll(ctx, control.RollRequest{Kind: cluster.RollUpgrade, To: must(cluster.ParseVersion("3.8.0")), Plan: true})
		problems = strings.Join(answer.Problems, "; ")
		return err
	})
	w.expect(err == nil, "a plan, not %v", err)
	return problems
}
