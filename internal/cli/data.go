package cli

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/kubedata"
	"github.com/quorate/quorate/internal/sys/input"
)

// dataCmd reads a cluster's history from the store. It needs no agent.
type dataCmd struct {
	Log   dataLog   `cmd:"" help:"List each put and delete of a key or a prefix, with its revision, time and user."`
	Diff  dataDiff  `cmd:"" help:"List the keys that were added, changed and deleted between two points."`
	Get   dataGet   `cmd:"" help:"Print values as they were at a revision or time. Exit code 3 if there was no such key."`
	Usage dataUsage `cmd:"" help:"Show keys, bytes and writes by prefix: what fills the database."`
}

// dataSource is what all data commands take.
type dataSource struct {
	config.Stored
	nodeFile
	quoting
	report
}

// read opens the store for work, which prints to out.
func (s *dataSource) read(ctx context.Context, to streams, work func(r *timeline.Reader, out *listing) error) error {
	st, err := archive.Open(ctx, s.Stored)
	if err != nil {
		return err
	}
	defer st.Close()
	app.SaveMemory()
	out := &listing{Writer: bufio.NewWriter(to.out), json: s.Output == "json"}
	r := timeline.New(st, timeline.Options{Dir: os.TempDir(), Progress: out.progress(to.err),
		Warn: func(text string) { fmt.Fprintln(to.err, "WARNING:", text) }})
	err = st.WithRanges(ctx, work(r, out))
	switch err = cmp.Or(err, out.Flush()); {
	case errors.Is(err, backup.ErrNoRoom):
		err = backup.WithTempAdvice(err)
	case errors.Is(err, replay.ErrNothing), errors.Is(err, timeline.ErrOrder):
		err = input.Bad(err)
	}
	if err != nil {
		out.abort(err)
	}
	return withOtherClusters(ctx, s.Place, err)
}

// prefix returns the range of a --prefix.
func (s *dataSource) prefix(text keyText) (keytable.Range, error) {
	prefix, err := s.key("prefix", text)
	return keytable.Prefix(prefix), err
}

// target reads the value of a flag such as --at. Without one, it is the newest stored state.
func target(flag string, at *point) (t timeline.Target, err error) {
	if t.Flag = flag; at != nil {
		if t.Cut, err = replay.ParsePast(string(*at), time.Now()); err != nil {
			err = input.Bad(fmt.Errorf("%s: %w", flag, err))
		}
	}
	return t, err
}

// listing prints a result of any length as it is found: as lines, or as one JSON object whose
// first field is a list.
type listing struct {
	*bufio.Writer
	json  bool
	items int
	ended bool
}

// progress tells what long work is doing, and prints what has been found so far.
func (l *listing) progress(to io.Writer) replay.Progress {
	doing := map[string]string{"snapshot": "downloading the snapshot", "keys": "reading the snapshot", "log": "reading the log"}
	told := time.Now()
	return func(what string, done, total int64) {
		if time.Since(told) >= progressEvery {
			told, _ = time.Now(), l.Flush()
			fmt.Fprintf(to, "%s: %d%%\n", doing[what], 100*done/max(1, total))
		}
	}
}

// line prints one item of a table, and its heading before the first.
func (l *listing) line(heading, format string, args ...any) error {
	if l.items++; l.items == 1 && heading != "" {
		fmt.Fprintln(l, heading)
	}
	_, err := fmt.Fprintf(l, format+"\n", args...)
	return err
}

// item prints one element of the JSON list of that name.
func (l *listing) item(name string, v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if l.items++; l.items == 1 {
		fmt.Fprintf(l, "{%q: [\n  ", name)
	} else {
		fmt.Fprint(l, ",\n  ")
	}
	_, err = l.Write(data)
	return err
}

// end closes the JSON list of that name, and adds the fields of rest to the object.
func (l *listing) end(name string, rest any) error {
	data, err := json.Marshal(rest)
	if err != nil {
		return err
	}
	if l.items == 0 {
		fmt.Fprintf(l, "{%q: [", name)
	}
	l.ended = true
	_, err = fmt.Fprintf(l, "\n], %s\n", data[1:])
	return err
}

// abort prints what was listed before an error, which is true. JSON stays valid, and names the error.
func (l *listing) abort(err error) {
	if l.json && l.items > 0 && !l.ended {
		_ = l.end("", map[string]string{"error": err.Error()})
	}
	_ = l.Flush()
}

// jsonVersion is one version of a key in JSON output. With values, one of those two fields is set,
// unless --decode hides the value.
type jsonVersion struct {
	CreateRevision int64   `json:"create_revision"`
	ModRevision    int64   `json:"mod_revision"`
	Version        int64   `json:"version"`
	Lease          string  `json:"lease,omitempty"`
	Size           int     `json:"size"`
	Value          *string `json:"value,omitempty"`
	ValueBase64    []byte  `json:"value_base64,omitempty"`
	kubedata.View
}

func versionInJSON(kv *mvccpb.KeyValue, view kubedata.View, withValue bool) *jsonVersion {
	if kv == nil {
		return nil
	}
	v := &jsonVersion{CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version, Lease: leaseText(kv.Lease), Size: len(kv.Value), View: view}
	if withValue && !view.Hidden {
		v.Value, v.ValueBase64 = inJSON(string(kv.Value))
	}
	return v
}

// leaseText is a lease's ID as etcdctl prints it, or "" for none.
func leaseText(id int64) string {
	if id == 0 {
		return ""
	}
	return fmt.Sprintf("%016x", id)
}

// momentText rounds a time up to a millisecond, so that --at with it includes what happened then.
func momentText(t time.Time) string {
	return t.UTC().Add(time.Millisecond - 1).Format("2006-01-02T15:04:05.000Z")
}

func pointText(p cluster.Point) string {
	return fmt.Sprintf("revision %d (epoch %d, as of %s)", p.Revision, p.Epoch, momentText(p.Time))
}

// timeNote says how exact a point is that was given as a time.
func timeNote(targets ...timeline.Target) string {
	if slices.ContainsFunc(targets, func(t timeline.Target) bool { return !t.Time.IsZero() }) {
		return "A time is accurate to within a second. A revision is exact.\n"
	}
	return ""
}
