package restore

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
)

// BytesRead is what a dry run has read every byte of, and so knows to be whole.
type BytesRead struct {
	Snapshot bool `json:"snapshot"`
	Log      bool `json:"log"`
}

// Rehearsal is the result of a dry run.
type Rehearsal struct {
	Plan replay.Plan
	Read BytesRead
	// Takes is an estimate for the same restore on this machine.
	Takes time.Duration
}

// rehearse is a dry run: it looks for what a restore would find, and says what it
// has not looked at.
func (c *Job) rehearse(ctx context.Context, st *archive.Archive, to Output) error {
	depth := archive.ShortLog
	if c.Verify {
		depth = archive.EveryByte
	}
	began := time.Now()
	choice, err := st.Choose(ctx, archive.Target{Cut: c.cut}, depth)
	reading := time.Since(began)
	refused := c.blameAt(choice.Plan, st.WithRanges(ctx, cmp.Or(err, choice.Refusal())))
	if choice.Plan.Base.Key == "" {
		return refused
	}
	if err := c.checkNewest(ctx, st, choice.Plan, to); err != nil {
		return err
	}
	r := Rehearsal{Plan: choice.Plan, Read: BytesRead{Snapshot: c.Verify && err == nil, Log: choice.LogRead}}
	if !r.Read.Log && r.Plan.Segments > 0 && err == nil {
		reading += timeLog(ctx, st.Log, r.Plan)
	}
	r.Takes = newTimings(reading, r.Read.Snapshot).estimate(r.Plan)
	return errors.Join(to.Planned(r), refused)
}
