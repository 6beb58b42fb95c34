//go:build integration

package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/control"
)

// wanWriter puts new keys one after another, and remembers the acknowledged ones.
type wanWriter struct {
	w      *wan
	prefix string
	stop   func()

	mu    sync.Mutex
	acked []ack
}

type ack struct {
	key      string
	at       time.Time
	cluster  uint64
	revision int64
}

// writes starts a writer in a region, on the etcd of these hosts.
func (w *wan) writes(region int, names ...string) *wanWriter {
	c, wr := w.clientIn(region, names...), &wanWriter{w: w, prefix: rand.Text() + "/"}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for n, pace := 0, time.Tick(100*time.Millisecond); ctx.Err() == nil; <-pace {
			n++
			call, done := context.WithTimeout(ctx, 2*time.Second)
			key := fmt.Sprint(wr.prefix, n)
			if got, err := c.Put(call, key, "v"); err == nil {
				wr.mu.Lock()
				wr.acked = append(wr.acked, ack{key, time.Now(), got.Header.ClusterId, got.Header.Revision})
				wr.mu.Unlock()
			}
			done()
		}
	})
	wr.stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(wr.stop)
	wr.goesOn()
	return wr
}

func (wr *wanWriter) all() []ack {
	wr.mu.Lock()
	defer wr.mu.Unlock()
	return slices.Clone(wr.acked)
}

// goesOn waits for five more acknowledged writes, and returns the last.
func (wr *wanWriter) goesOn() (last ack) {
	wr.w.t.Helper()
	want := len(wr.all()) + 5
	wr.w.eventually(time.Minute, "writes succeed", func() error {
		all := wr.all()
		if len(all) < want {
			return fmt.Errorf("%d of %d", len(all), want)
		}
		last = all[len(all)-1]
		return nil
	})
	return last
}

// missing stops the writer, and returns the acknowledged writes that these hosts lack.
func (wr *wanWriter) missing(names ...string) (lost []ack) {
	wr.w.t.Helper()
	wr.stop()
	have, c := map[string]bool{}, wr.w.client(names...)
	wr.w.eventually(time.Minute, "reading the keys", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		got, err := c.Get(ctx, wr.prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
		for i := 0; err == nil && i < len(got.Kvs); i++ {
			have[string(got.Kvs[i].Key)] = true
		}
		return err
	})
	return slices.DeleteFunc(wr.all(), func(a ack) bool { return have[a.key] })
}

func (wr *wanWriter) wantNoLoss(names ...string) {
	wr.w.t.Helper()
	if lost := wr.missing(names...); len(lost) > 0 {
		wr.w.t.Errorf("%d of %d acknowledged writes are lost, from %s on", len(lost), len(wr.all()), lost[0].key)
	}
}

// wantUpTo is wantNoLoss for the writes up to one.
func (wr *wanWriter) wantUpTo(stored ack, names ...string) {
	wr.w.t.Helper()
	if lost := wr.missing(names...); len(lost) > 0 && lost[0].revision <= stored.revision {
		wr.w.t.Errorf("lost write: revision %d was stored, and %d is lost", stored.revision, lost[0].revision)
	}
}

// wantOneEpochAtATime fails if an epoch has acknowledged a write after a later one has.
func (w *wan) wantOneEpochAtATime(writers ...*wanWriter) {
	w.t.Helper()
	var all []ack
	for _, wr := range writers {
		all = append(all, wr.all()...)
	}
	slices.SortFunc(all, func(a, b ack) int { return a.at.Compare(b.at) })
	ended := map[uint64]bool{}
	for i, a := range all {
		if ended[a.cluster] {
			w.t.Fatalf("two clusters: etcd cluster %x acknowledged %s after its successor had begun", a.cluster, a.key)
		}
		if i > 0 && all[i-1].cluster != a.cluster {
			ended[all[i-1].cluster] = true
		}
	}
}

// holds waits until a restore from a region's store includes the write. Stored revisions are lower
// bounds, so the writer must go on meanwhile.
func (w *wan) holds(region int, a ack) {
	w.t.Helper()
	w.eventually(time.Minute, fmt.Sprintf("the store of region %d holds revision %d", region, a.revision), func() error {
		out, errOut, code := w.quorate("restore", "--dry-run", "-o", "json", "--cluster", "test", "--store", w.storeURL(region))
		if code == 0 {
			p := parsed[restorePlan](w.t, out)
			if max(p.Base.Revision, p.Last.Revision) >= a.revision {
				return nil
			}
			errOut = fmt.Sprint("it reaches revision ", max(p.Base.Revision, p.Last.Revision))
		}
		time.Sleep(time.Second) // each attempt reads the whole log
		return errors.New(errOut)
	})
}

// shows waits until a host's status is accepted.
func (w *wan) shows(name, what string, ok func(control.Status) bool) {
	w.t.Helper()
	w.eventually(time.Minute, name+" shows "+what, func() error {
		s, err := w.nodes[name].status()
		if err == nil && !ok(s) {
			s.Nodes = nil
			text, _ := json.Marshal(s)
			err = fmt.Errorf("%s", text)
		}
		return err
	})
}

// usesStore waits until the cluster is healthy, with that region's store and a current copy.
func (w *wan) usesStore(name string, region int) {
	w.t.Helper()
	w.shows(name, fmt.Sprint("the store of region ", region), func(s control.Status) bool {
		return s.State == control.Healthy && s.Stores != nil && strings.HasPrefix(s.Stores.Store, fmt.Sprint("s3://r", region)) &&
			len(s.Stores.NotFollowing) == 0 && s.Stores.CopyLag != nil && *s.Stores.CopyLag == 0
	})
}

// order runs a command against a host's agent from its region. It wants the exit code, and the
// texts in the output.
func (w *wan) order(name string, args []string, wantCode int, wants ...string) {
	w.t.Helper()
	out, errOut, code := w.quorateIn(w.region[name], append(args, w.nodes[name].agentFlag())...)
	w.t.Logf("quorate %s: exit code %d\n%s%s", strings.Join(args, " "), code, out, errOut)
	if code != wantCode || slices.ContainsFunc(wants, func(want string) bool { return !strings.Contains(out+errOut, want) }) {
		w.t.Fatalf("want exit code %d and %q", wantCode, wants)
	}
}

var takeOver = []string{"recover", "--from-copy", "--yes"}

// losesQuorum waits until a host has noticed.
func (w *wan) losesQuorum(name string) {
	w.t.Helper()
	w.shows(name, "no quorum", func(s control.Status) bool { return s.State == control.NoQuorum })
}
