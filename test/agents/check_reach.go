package agents

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/objectstore"
)

// outOfReach is rule 5: it returns the acknowledged writes that a disk holds, and that are neither
// served nor readable with `quorate data`.
func (w *world) outOfReach() (all []missing) {
	unread, buckets := map[string]missing{}, map[string]contents{}
	w.with(func() {
		if final := w.serving(); final != nil {
			unread = w.onlyOnDisks(final)
		}
		for _, b := range w.production.stores() {
			buckets[b.name] = maps.Clone(b.objects)
		}
	})
	for _, objects := range buckets {
		for _, line := range objects.histories() {
			if len(unread) == 0 {
				break
			}
			if err := objects.readAll(w.root, line, func(key string) { delete(unread, key) }); err != nil { // its writes stay unread
				w.with(func() { w.note(nil, "%v cannot be read: %v", line, err) })
			}
		}
	}
	return slices.SortedFunc(maps.Values(unread), func(a, b missing) int { return a.acked.Compare(b.acked) })
}

// onlyOnDisks returns, by key, the writes that a disk holds and the member does not.
func (w *world) onlyOnDisks(final *server) map[string]missing {
	unserved, found := map[string]write{}, map[string]missing{}
	for _, x := range w.unserved(final) {
		unserved[x.key] = x
	}
	for _, m := range w.machines {
		if len(unserved) == 0 || m.g.role > standby {
			continue
		}
		for path, key := range keysOnDisk(m.volume) {
			x, is := unserved[key]
			if known, seen := found[key]; is && (!seen || known.excuse != nil) {
				found[key] = missing{write: x, heldBy: onADisk + m.label, excuse: w.whyNotUploaded(x, path)}
			}
		}
	}
	return found
}

func (w *world) whyNotUploaded(x write, path string) *limit {
	switch {
	case w.production.store == nil:
		return nothingUploaded
	case !strings.Contains(path, "/aside/"):
		return notQuarantined
	case w.harmedAt.After(x.acked) && (w.undone(x) == rewound || w.acknowledgedAt.After(x.acked)):
		return uploadedOnce
	}
	return nil
}

// keysOnDisk yields the clients' keys in etcd's files below dir, each with the path of its file.
func keysOnDisk(dir string) iter.Seq2[string, string] {
	return func(yield func(path, key string) bool) {
		_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { // its agent may be moving files
			if strings.HasSuffix(path, ".wal") || filepath.Base(path) == "db" {
				data, _ := os.ReadFile(path)
				for _, key := range findKeys(data) {
					if !yield(path, key) {
						return filepath.SkipAll
					}
				}
			}
			return nil
		})
	}
}

// histories returns those with a snapshot, the salvaged ones first.
func (c contents) histories() (all []replay.Line) {
	for _, name := range slices.Sorted(maps.Keys(c)) {
		if b, is := backup.Named(strings.TrimPrefix(name, clusterName+"/")); is && !slices.Contains(all, replay.LineOf(b)) {
			all = append(all, replay.LineOf(b))
		}
	}
	return all
}

// readAll reads the keys at the end of a history, as `quorate data get --at` does. If the command
// refuses that and names an earlier point, it reads that one.
func (c contents) readAll(dir string, line replay.Line, each func(key string)) error {
	a := archive.New(must(objectstore.Open(c, "mem://copy", clusterName)), clusterName, nil, nil)
	r := timeline.New(a, timeline.Options{Dir: dir, Progress: func(string, int64, int64) {}, Warn: func(string) {}})
	get := func(at replay.Cut) error {
		_, err := r.Get(context.Background(), keytable.Range{}, timeline.Target{Cut: at, Flag: "at"}, func(kv *mvccpb.KeyValue) error {
			each(string(kv.Key))
			return nil
		})
		return err
	}
	err := get(replay.Cut{In: line})
	if err == nil {
		return nil
	}
	if advice := earlierPoint.FindStringSubmatch(err.Error()); advice != nil {
		return get(must(replay.ParseCut(advice[1])))
	}
	return err
}

var earlierPoint = regexp.MustCompile(`(?:use --at|the last point that can be read is) ([^\s;]+)`)

// These make contents an objectstore.Objects that is only read, and takes no time.

func (c contents) Read(_ context.Context, key string) ([]byte, error) {
	if o, exists := c[key]; exists {
		return o.data, nil
	}
	return nil, store.ErrNotFound
}

func (c contents) List(_ context.Context, prefix string) (all []store.Object, _ error) {
	for _, key := range (&bucket{objects: c}).keys(prefix) {
		all = append(all, store.Object{Key: key, Size: int64(len(c[key].data)), ModTime: c[key].written})
	}
	return all, nil
}

func (contents) Write(context.Context, string, []byte, bool) error { return errors.ErrUnsupported }
func (contents) Delete(context.Context, string) error              { return errors.ErrUnsupported }
