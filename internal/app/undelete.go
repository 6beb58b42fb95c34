package app

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/kubedata"
)

// findSubcommand is the agent's own subcommand for findDeleted.
const findSubcommand = "find-deleted"

// findDeleted searches the stored log, for `quorate undelete`. A failure repeats the warnings, because a gap in the log may explain it.
func findDeleted(ctx context.Context, st *archive.Archive, j agent.Finding) (kubedata.Found, error) {
	replay.Hurry()
	var warnings []string
	found, err := searchLog(ctx, st, j, func(text string) { warnings = append(warnings, text) })
	if err != nil {
		return kubedata.Found{}, errors.New(strings.Join(append([]string{err.Error()}, warnings...), "\nWARNING: "))
	}
	found.Warnings = append(warnings, found.Warnings...)
	return found, nil
}

func searchLog(ctx context.Context, st *archive.Archive, j agent.Finding, warn func(string)) (none kubedata.Found, _ error) {
	r := timeline.New(st, timeline.Options{Dir: filepath.Dir(j.File), Progress: func(string, int64, int64) {}, Warn: warn})
	defer r.KeepLastSnapshot()()
	kept := r.KeepLog()
	defer kept.Close()
	r.Await(ctx, j.Search.Now, j.Applied, j.Wait)
	var at cluster.Point
	if j.Search.At != "" {
		cut, err := replay.ParsePast(j.Search.At, time.Now())
		if target := (timeline.Target{Cut: cut, Flag: "at"}); err == nil && j.Search.Rewind { // Point would take a later state for a time before the store's
			at, err = r.Get(ctx, keytable.Key(j.Search.Catalog.Prefix), target, func(*mvccpb.KeyValue) error { return nil })
		} else if err == nil {
			at, err = r.Point(ctx, target)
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
	until := timeline.Target{Cut: cut, Flag: "until"}
	switch {
	case err != nil:
		return cluster.Point{}, err
	case !cut.Time.IsZero():
		return cluster.Point{Time: cut.Time}, r.CheckTime(ctx, until)
	}
	return r.Point(ctx, until)
}
