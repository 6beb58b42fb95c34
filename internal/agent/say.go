package agent

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/failure"
)

// narrator logs decisions and failures without repeating itself, and keeps the last of each for the report.
type narrator struct {
	log      *slog.Logger
	topic    plan.Topic
	reasonAt time.Time
	lastErr  string
	failed   *plan.Decision // the last one, if it failed
	failure  string         // its error, which is logged once

	journalled map[string]entered // decisions that have not been done since
}

// stepFailed names the step in its error.
func stepFailed(s plan.Step, err error) error {
	return fmt.Errorf("could not %s: %w", plan.Describe(s), err)
}

// sayFailure logs a step that has failed, unless the same decision has failed in
// the same way just before: a new leader's etcd refuses a learner for seconds.
func (n *narrator) sayFailure(d plan.Decision, err error) {
	level := slog.LevelWarn
	if n.hasFailed(d) && failure.Same(err.Error(), n.failure) {
		level = slog.LevelDebug
	}
	n.failed, n.failure = &d, err.Error()
	n.log.Log(context.Background(), level, "step failed", "code", d.Code, "reason", d.Reason, "error", err)
}

// sayDecision logs what is about to be done, unless just that has failed before.
func (n *narrator) sayDecision(o plan.Observation, d plan.Decision) {
	level := slog.LevelInfo
	if n.hasFailed(d) {
		level = slog.LevelDebug
	}
	n.log.Log(context.Background(), level, d.Reason, "code", d.Code, "decision", d.Text(), "epoch", o.Ledger.Charter.Value().Epoch)
}

// hasFailed says that the same decision has just failed.
func (n *narrator) hasFailed(d plan.Decision) bool {
	return n.failed != nil && d.Repeats(*n.failed)
}

// setError keeps the last failed step in view until a step succeeds.
func (n *narrator) setError(err error) { n.lastErr = failure.Text(err) }
