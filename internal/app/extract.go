package app

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/reserve"
)

const (
	// extractSubcommand is the agent's own subcommand for extractPrefix.
	extractSubcommand = "extract-prefix"
	extractGrace      = 5 * time.Second
)

// readJob asks a child process a question about the stored history.
type readJob[Q any] struct {
	Stored  config.Stored
	Query   Q
	Protect reserve.Etcd
}

// readResult is the job's result. Failure is a message for the operator.
type readResult[R any] struct {
	Answer  R
	Failure string
}

// historyReader runs such jobs in a child process, because all of the cluster's keys are in its memory.
// It returns nil without a store that another process can open.
func historyReader[Q, R any](c config.Config, subcommand, doing string) func(context.Context, Q) (R, error) {
	if c.Store == "" || strings.HasPrefix(c.Store, "mem:") {
		return nil
	}
	return func(ctx context.Context, q Q) (R, error) {
		done, err := runJob[readResult[R]](ctx, subcommand, readJob[Q]{storedOf(c), q, protectedEtcd(c)}, extractGrace, asOthers)
		switch {
		case err != nil:
			err = fmt.Errorf("%s: %w", doing, err)
		case done.Failure != "":
			err = errors.New(done.Failure)
		}
		return done.Answer, err
	}
}

// withHistory is the child process of a readJob.
func withHistory[Q, R any](read func(context.Context, *archive.Archive, Q) (R, error)) func(context.Context, readJob[Q]) (readResult[R], error) {
	return func(ctx context.Context, j readJob[Q]) (done readResult[R], _ error) {
		reserve.Protect(j.Protect)
		st, err := archive.Open(ctx, j.Stored)
		if err == nil {
			defer st.Close()
			done.Answer, err = read(ctx, st, j.Query)
		}
		done.Failure = failure.Text(err)
		return done, nil
	}
}

// extractPrefix reads one prefix as it was, for `quorate rewind --prefix`.
func extractPrefix(ctx context.Context, st *archive.Archive, j agent.Extraction) (done agent.Extracted, _ error) {
	cut, err := replay.ParseCut(j.At)
	if err != nil {
		return done, err
	}
	file, err := os.OpenFile(j.File, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return done, err
	}
	SaveMemory()
	r := timeline.New(st, timeline.Options{Dir: filepath.Dir(j.File), Progress: func(string, int64, int64) {},
		Warn: func(text string) { done.Warnings = append(done.Warnings, text) }})
	done.Point, done.AfterEnd, err = r.Save(ctx, keytable.Prefix(string(j.Prefix)), timeline.Target{Cut: cut, Flag: "at"}, file)
	return done, errors.Join(st.WithRanges(ctx, err), file.Close())
}
