package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.uber.org/zap/zapcore"

	"github.com/quorate/quorate/internal/bugreport"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// reportCmd writes one archive for a bug report.
type reportCmd struct {
	File string `arg:"" optional:"" help:"The archive to write, or a directory for it. An existing file is never overwritten. Default: quorate-report-TIME.tar.gz in the current directory."`
	config.Target
	config.Place
	nodeFile
	report
}

// writtenReport is the JSON output.
type writtenReport struct {
	File    string          `json:"file"`
	Nodes   []string        `json:"nodes"`
	Missing []bugreport.Gap `json:"missing"`
}

func (c *reportCmd) Run(ctx context.Context, to streams) (err error) {
	agents, err := agentsOf(ctx, c.Target)
	if err != nil {
		return err
	}
	if c.Store != "" {
		if err := errors.Join(c.Place.Validate()...); err != nil {
			return input.Bad(err)
		}
	}
	at := time.Now()
	name := "quorate-report-" + at.UTC().Format("20060102-150405")
	f, err := createArchive(c.File, name) // first, so that a wrong path costs no waiting
	if err != nil {
		return input.Bad(err)
	}
	defer func() {
		if f.Close(); err != nil {
			_ = os.Remove(f.Name())
		}
	}()
	r, err := c.collect(ctx, agents, to)
	if err != nil {
		return err
	}
	archive, err := r.Archive(name, version, at)
	if err == nil {
		_, err = f.Write(archive)
	}
	if err = errors.Join(err, f.Sync()); err != nil {
		return fmt.Errorf("writing the report: %w", err)
	}
	out := c.text(to)
	for _, gap := range r.Gaps {
		fmt.Fprintf(out, "not collected: %s\n", gap)
	}
	fmt.Fprintf(out, "wrote %s (%s)\nIt holds no credentials, keys or values. It does name your machines, buckets and operators.\n", f.Name(), size(int64(len(archive))))
	return c.result(to, writtenReport{f.Name(), list(r.Nodes), list(r.Gaps)})
}

// createArchive makes a new file that only its owner can read. In a directory, it takes the first free name.
func createArchive(path, name string) (*os.File, error) {
	create := func(path string) (*os.File, error) {
		return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	}
	info, err := os.Stat(path)
	var f *os.File
	if path == "" || err == nil && info.IsDir() {
		f, err = create(filepath.Join(path, name+".tar.gz"))
		for n := 2; errors.Is(err, fs.ErrExist); n++ {
			f, err = create(filepath.Join(path, fmt.Sprintf("%s-%d.tar.gz", name, n)))
		}
	} else if path == "-" {
		return nil, errors.New("file: the report is not written to standard output; name a file or a directory")
	} else {
		f, err = create(path)
	}
	if err != nil {
		return nil, fmt.Errorf("creating the report: %w; name another file or a directory, as in `quorate report /tmp`", err)
	}
	return f, nil
}

// collect fails only if it is interrupted, or has found nothing at all.
func (c *reportCmd) collect(ctx context.Context, agents []*control.Client, to streams) (*bugreport.Report, error) {
	bases := slice.Map(agents, (*control.Client).Base)
	out := zapcore.Lock(zapcore.AddSync(c.text(to))) // several goroutines print
	collector := &bugreport.Collector{Dial: c.dial, Timeout: c.Timeout, Collected: func(name string) { fmt.Fprintf(out, "collected %s\n", name) }}
	waiting := func() string { return "waiting for " + strings.Join(collector.Waiting(), ", ") }
	nodes, _ := whileLong(out, waiting, func() ([]*bugreport.Node, error) { return collector.Collect(ctx, bases), nil })
	r := bugreport.New(nodes, func(s control.Status) string {
		var text strings.Builder
		printStatus(&text, s, paste{})
		return text.String()
	})
	if !r.HasJournal() && c.Store != "" {
		r.AddJournal(withProgress(out, "reading the journal from the store", func() ([]json.RawMessage, error) { return c.storedJournal(ctx, r.Cluster) }))
	} else if !r.HasJournal() {
		r.AddJournal(nil, errors.New("no agent gave it; with --store, this command reads it from the store"))
	}
	switch {
	case ctx.Err() != nil:
		return nil, errors.New("interrupted: no report was written")
	case len(r.Nodes) == 0 && !r.HasJournal():
		errs := slice.Map(nodes, func(n *bugreport.Node) error { return n.Err })
		return nil, fmt.Errorf("no report was written, because no agent answers: %w\nName another with --agent HOST:PORT, or pass --store and --cluster for the journal alone", errors.Join(errs...))
	}
	return r, nil
}

// dial drops --server-name for an agent whose certificate lacks that name: it may be meant for the first agent only.
func (c *reportCmd) dial(ctx context.Context, base string) *control.Client {
	t := c.Self()
	agent := control.NewClient(base, t.HTTPClient()).WithKeyToken(t.KeyToken(base))
	if t.ServerName == "" {
		return agent
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if _, err := agent.Report(ctx); err == nil || tlsfiles.Failure(err) == "" {
		return agent
	}
	t.ServerName = ""
	return control.NewClient(base, t.HTTPClient()).WithKeyToken(t.KeyToken(base))
}

// storedJournal prefers the cluster's name that the agents gave.
func (c *reportCmd) storedJournal(ctx context.Context, cluster string) ([]json.RawMessage, error) {
	cluster = cmp.Or(cluster, c.Cluster)
	ctx, cancel := context.WithTimeout(ctx, 2*c.Timeout)
	defer cancel()
	entries, err := untilStopped(ctx, func() ([]json.RawMessage, error) {
		st, err := store.Open(ctx, c.Store, cluster)
		if err != nil {
			return nil, fmt.Errorf("store: %w", err)
		}
		defer st.Close()
		entries, err := ledger.Open(st, cluster).RecentJournal(ctx, bugreport.JournalEntries)
		if err == nil && len(entries) == 0 {
			err = fmt.Errorf("the store holds no journal of cluster %s", cluster)
		}
		return entries, err
	})
	if errors.Is(err, errStopped) {
		err = fmt.Errorf("the store did not answer within %s", 2*c.Timeout)
	}
	return entries, err
}
