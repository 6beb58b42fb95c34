package replay

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup/chain"
)

// Subcommand is the argument that makes the program the worker: see Work.
const Subcommand = "replay-worker"

const (
	// garbage is Go's GC percent in a worker: it lives shortly and is in a hurry.
	garbage = 200
	// A worker compares hashes for so long, and for one part in so many of the time
	// that it takes; and the last one, however long that takes.
	hashingTime, hashingPart = 200 * time.Millisecond, 10
)

// Hurry lets a child process that replays a log use more memory, for speed. If memory runs out,
// the kernel ends this process before any etcd.
func Hurry() {
	debug.SetGCPercent(garbage)
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0)
}

// Work is the worker: a process of its own, which applies a log to a database as
// it is told on in, and tells on out how it goes. It has no secrets, no store and
// no network: what makes etcd give up or takes all memory ends this process and no
// other. It ends with its orders. The result is the exit code.
func Work(in io.Reader, out io.Writer) int {
	Hurry()
	w := work{out: json.NewEncoder(out)}
	orders := make(chan task, 1)
	go read(in, orders)
	for t := range orders {
		if err := w.do(t); err != nil {
			w.at = faulty(w.at, err)
			_ = w.out.Encode(w.at) // nobody is left to tell
			return 1
		}
		if t.Close {
			return 0
		}
	}
	return 1
}

// task is an order with what has followed it.
type task struct {
	order
	entries []*raftpb.Entry
	err     error
}

// read reads ahead of the work; the end of the orders, or nonsense, closes tasks.
func read(in io.Reader, tasks chan<- task) {
	defer close(tasks)
	r := bufio.NewReaderSize(in, 1<<20)
	for {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return
		}
		var t task
		if t.err = json.Unmarshal(line, &t.order); t.err == nil && t.Batch != nil {
			body := make([]byte, t.Batch.Size)
			if _, err := io.ReadFull(r, body); err != nil {
				return
			}
			t.entries, t.err = chain.Unframe(body, t.Batch.Entries)
		}
		tasks <- t
	}
}

// work is a worker's state.
type work struct {
	out     *json.Encoder
	a       *Applier
	cut     Cut
	at      answer
	began   time.Time
	hashed  time.Duration // spent on hashes
	pending *chain.HashKV // not compared yet

	as     *interpreter
	trial  bool
	checks checks
}

// do carries out an order and answers it.
func (w *work) do(t task) error {
	w.at.Refused = nil
	err := t.err
	switch {
	case err != nil:
	case t.Open != nil:
		err = w.open(*t.Open)
	case w.a == nil:
		err = errors.New("no database is open")
	case t.Batch != nil:
		err = w.batch(t)
	case t.Close:
		err = w.close()
	}
	if err != nil {
		return err
	}
	return w.out.Encode(w.at)
}

func (w *work) open(o opening) (err error) {
	w.cut, w.began = Cut{Index: o.Index, Revision: o.Revision}, time.Now()
	w.a, err = Open(o.DB)
	if err == nil {
		w.as, w.checks.premises, w.trial = w.a.interpreter(), o.Premises, o.Trial
		w.stand()
	}
	return err
}

func (w *work) stand() {
	w.at.Index, w.at.Revision = w.a.Index(), w.a.Revision()
	if !w.at.Reached && w.cut.reached(w.a) {
		w.at.Reached, w.at.Cut, w.at.LastDoubt = true, chain.Bound{Index: w.at.Index, Revision: w.at.Revision}, w.checks.doubted
	}
	if w.at.Mismatch == nil {
		w.at.Open, w.at.Guessed = w.checks.firstOpen(), w.checks.guessed
	}
}

// batch applies a segment up to the cut.
func (w *work) batch(t task) error {
	h := &t.Batch.Header
	w.as.dialect = dialectOf(h.Etcd)
	for _, e := range t.entries {
		if w.at.Reached && (!w.trial || !w.at.needsMore()) {
			return nil
		}
		if e.GetIndex() <= w.a.Index() {
			continue
		}
		refused, differs, err := w.checks.applyChecked(w.as, e, h, nil)
		if w.stand(); err != nil {
			return err
		}
		if w.at.Mismatch = cmp.Or(w.at.Mismatch, differs); refused {
			w.at.Refused = append(w.at.Refused, e.GetIndex())
		}
	}
	if h.Check != nil {
		w.pending = h.Check
		// Members that restore one log must decide its doubts alike, however fast they are.
		if w.trial && w.checks.doubted > 0 || w.hashed <= hashingTime+time.Since(w.began)/hashingPart {
			return w.compare()
		}
	}
	return nil
}

// compare holds the state against what the live cluster told last. What was
// compacted further since cannot be compared.
func (w *work) compare() error {
	check, began := w.pending, time.Now()
	if check == nil || check.Revision > w.a.Revision() {
		return nil
	}
	w.pending = nil
	hash, compacted, err := w.a.Hash(check.Revision)
	w.hashed += time.Since(began)
	switch {
	case err != nil || compacted != check.Compact:
		return nil
	case hash != check.Hash:
		m := w.checks.mismatchAt(w.at.Index, fmt.Sprintf("HashKV at revision %d is %d, but the cluster recorded %d", check.Revision, hash, check.Hash))
		if m.Hash = true; !w.trial {
			return m.err()
		}
		w.at.Mismatch = cmp.Or(w.at.Mismatch, m)
		return nil
	}
	w.at.Checked = check.Revision
	w.checks.hashAgrees(check.Revision)
	w.stand()
	return nil
}

// close has everything in the file.
func (w *work) close() error {
	return errors.Join(w.compare(), w.a.Close())
}
