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
	"github.com/quorate/quorate/internal/sys/reserve"
)

const (
	// extractSubcommand is the agent's own subcommand for an extractJob.
	extractSubcommand = "extract-prefix"
	extractGrace      = 5 * time.Second
)

// extractJob reads one prefix as it was, for `quorate rewind --prefix`.
type extractJob struct {
	Stored config.Stored
	agent.Extraction
	Protect reserve.Etcd
}

// extraction is the job's result. Failure is a message for the operator.
type extraction struct {
	agent.Extracted
	Failure string
}

// extractor runs the job in a child process, because all of the cluster's keys are in its memory.
func extractor(c config.Config) agent.Extractor {
	if c.Store == "" || strings.HasPrefix(c.Store, "mem:") {
		return nil
	}
	return func(ctx context.Context, x agent.Extraction) (agent.Extracted, error) {
		done, err := runJob[extraction](ctx, extractSubcommand, extractJob{storedOf(c), x, protectedEtcd(c)}, extractGrace, asOthers)
		switch {
		case err != nil:
			err = fmt.Errorf("reading the keys from the store: %w", err)
		case done.Failure != "":
			err = errors.New(done.Failure)
		}
		return done.Extracted, err
	}
}

// extractPrefix is the child process.
func extractPrefix(ctx context.Context, j extractJob) (done extraction, _ error) {
	reserve.Protect(j.Protect)
	if err := j.save(ctx, &done.Extracted); err != nil {
		done.Failure = err.Error()
	}
	return done, nil
}

func (j extractJob) save(ctx context.Context, done *agent.Extracted) error {
	cut, err := replay.ParseCut(j.At)
	if err != nil {
		return err
	}
	st, err := archive.Open(ctx, j.Stored)
	if err != nil {
		return err
	}
	defer st.Close()
	file, err := os.OpenFile(j.File, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	SaveMemory()
	r := timeline.New(st, timeline.Options{Dir: filepath.Dir(j.File), Progress: func(string, int64, int64) {},
		Warn: func(text string) { done.Warnings = append(done.Warnings, text) }})
	done.Point, done.AfterEnd, err = r.Save(ctx, keytable.Prefix(string(j.Prefix)), timeline.Target{Cut: cut, Flag: "at"}, file)
	return errors.Join(st.WithRanges(ctx, err), file.Close())
}
