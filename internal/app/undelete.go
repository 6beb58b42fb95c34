package app

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/kubedata"
	"github.com/quorate/quorate/internal/sys/reserve"
)

// findSubcommand is the agent's own subcommand for a findJob.
const findSubcommand = "find-deleted"

// findJob searches the stored log, for `quorate undelete`.
type findJob struct {
	Stored config.Stored
	agent.Finding
	Protect reserve.Etcd
}

// findResult is the job's result. Failure is a message for the operator.
type findResult struct {
	Found   kubedata.Found
	Failure string
}

// finder runs the job in a child process, as extractor does.
func finder(c config.Config) agent.Finder {
	if extractor(c) == nil {
		return nil
	}
	return func(ctx context.Context, f agent.Finding) (kubedata.Found, error) {
		done, err := runJob[findResult](ctx, findSubcommand, findJob{storedOf(c), f, protectedEtcd(c)}, extractGrace, asOthers)
		switch {
		case err != nil:
			err = fmt.Errorf("searching the stored log: %w", err)
		case done.Failure != "":
			err = errors.New(done.Failure)
		}
		return done.Found, err
	}
}

// findDeleted is the child process. A failure repeats the warnings, because a gap in the log may explain it.
func findDeleted(ctx context.Context, j findJob) (findResult, error) {
	replay.Hurry()
	reserve.Protect(j.Protect)
	var warnings []string
	found, err := j.find(ctx, func(text string) { warnings = append(warnings, text) })
	if err == nil {
		found.Warnings = append(warnings, found.Warnings...)
		return findResult{Found: found}, nil
	}
	failure := err.Error()
	for _, text := range warnings {
		failure += "\nWARNING: " + text
	}
	return findResult{Failure: failure}, nil
}

func (j findJob) find(ctx context.Context, warn func(string)) (none kubedata.Found, _ error) {
	st, err := archive.Open(ctx, j.Stored)
	if err != nil {
		return none, err
	}
	defer st.Close()
	r := timeline.New(st, timeline.Options{Dir: filepath.Dir(j.File), Progress: func(string, int64, int64) {}, Warn: warn})
	defer r.KeepLastSnapshot()()
	kept := r.KeepLog()
	defer kept.Close()
	r.Await(ctx, j.Search.Now, j.Applied, j.Wait)
	var at cluster.Point
	if j.Search.At != "" {
		cut, err := replay.ParsePast(j.Search.At, time.Now())
		if err == nil {
			at, err = r.Point(ctx, timeline.Target{Cut: cut, Flag: "at"})
		}
		if err != nil {
			return none, st.WithRanges(ctx, err)
		}
	}
	until, err := untilPoint(ctx, r, j.Search.Until)
	if err != nil {
		return none, st.WithRanges(ctx, err)
	}
	if j.Search.IsListing() { // which reads the rest of the log only once
		kept.Freeze()
	}
	values, err := os.OpenFile(j.File, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return none, err
	}
	found, err := kubedata.Find(ctx, r.Periods(), j.Search, at, until, values)
	return found, errors.Join(err, values.Close())
}

// untilPoint returns the state that --until names. A time needs no state, and so no replay.
func untilPoint(ctx context.Context, r *timeline.Reader, text string) (cluster.Point, error) {
	if text == "" {
		return cluster.Point{}, nil
	}
	cut, err := replay.ParseCut(text)
	if err != nil || !cut.Time.IsZero() {
		return cluster.Point{Time: cut.Time}, err
	}
	return r.Point(ctx, timeline.Target{Cut: cut, Flag: "until"})
}
