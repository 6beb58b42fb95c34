package state

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/format"
)

// Files of a node without a store.
const (
	charterFile = "charter.json"
	grantFile   = "grant.json"
	readyFile   = "ready.json"
	membersFile = "members.json"
	lockFile    = "lock.json"
	rollsFile   = "rolls.json"
	verdictFile = "verdict.json"
	journalFile = "journal.jsonl"
)

// Local keeps in this node's own files what a store would keep for all. A
// charter comes into it by consent, or from an agent that lives by it.
type Local struct {
	*node.Node
	reports func() []cluster.Report

	mu  sync.Mutex
	own plan.Ledger
}

// StateFiles are the JSON files that a book keeps in the data directory.
var StateFiles = []string{charterFile, grantFile, lockFile, membersFile, readyFile, rollsFile, verdictFile, attemptFile}

// NewLocal reads the node's files. reports returns the other agents' fresh reports.
func NewLocal(n *node.Node, reports func() []cluster.Report) *Local {
	b := &Local{Node: n, reports: reports}
	b.Reread()
	return b
}

func (b *Local) NewestLock(context.Context) cluster.Lock { return b.Facts().Lock.Value() }
func (b *Local) Trouble() (string, time.Time)            { return "", time.Time{} }

// Reread forgets what the files do not say.
func (b *Local) Reread() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.own = plan.Ledger{
		Charter: load[cluster.Charter](b, charterFile), Grant: load[cluster.Charter](b, grantFile),
		Ready: load[cluster.ReadyMark](b, readyFile), Checkpoint: load[cluster.Checkpoint](b, membersFile),
		Lock: load[cluster.Lock](b, lockFile), Roll: load[cluster.Roll](b, rollsFile), Verdict: load[cluster.Verdict](b, verdictFile),
		Backups: plan.Backups{Backup: cluster.Absent[cluster.Backup]()},
	}
}

func load[T any](b *Local, name string) cluster.Fact[T] {
	var v T
	switch err := node.ReadJSON(b.Path(name), &v); {
	case errors.Is(err, fs.ErrNotExist):
		return cluster.Absent[T]()
	case err != nil:
		return cluster.Unknown[T]()
	}
	return cluster.Known(v)
}

func (b *Local) Run(ctx context.Context) { <-ctx.Done() }

// Facts derive our started mark: a node that has granted the charter in force,
// on this disk, has not voted yet unless its disk says so; one that has not
// granted it must have lost the disk that did.
func (b *Local) Facts() plan.Ledger {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.own
	l.Mark = cluster.Absent[cluster.StartedMark]()
	if c := l.Charter; c.Known() && (!l.Grant.Known() || l.Grant.Value().Nonce != c.Value().Nonce) && c.Value().Seed.Survivor != b.Name {
		l.Mark = cluster.Known(cluster.StartedMark{Epoch: c.Value().Epoch, Name: b.Name, DiskID: "not this disk"})
	}
	if l.Ready.Known() && l.Ready.Value().Epoch != l.Charter.Value().Epoch {
		l.Ready = cluster.Absent[cluster.ReadyMark]()
	}
	if l.Verdict.Known() && l.Verdict.Value().Epoch != l.Charter.Value().Epoch {
		l.Verdict = cluster.Absent[cluster.Verdict]()
	}
	if l.Checkpoint.Known() && l.Checkpoint.Value().Epoch != l.Charter.Value().Epoch {
		l.Checkpoint = cluster.Absent[cluster.Checkpoint]()
	}
	return l
}

// Hear takes over what is newer. An agent lives by its charter: it is in force.
func (b *Local) Hear(r cluster.Report) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := &b.own
	if r.Charter != nil && r.Charter.Cluster == b.Cluster && r.Charter.Epoch > l.Charter.Value().Epoch {
		c := r.Charter.After(l.Charter.Value())
		b.keep(charterFile, c, func() { l.Charter = cluster.Known(c) })
	}
	b.hearLock(r.Lock)
	if r.Roll != nil && newerRoll(*r.Roll, l.Roll.Value()) {
		b.keep(rollsFile, *r.Roll, func() { l.Roll = cluster.Known(*r.Roll) })
	}
	if r.Verdict != nil && newerWord(*r.Verdict, l.Verdict.Value()) {
		b.keep(verdictFile, *r.Verdict, func() { l.Verdict = cluster.Known(*r.Verdict) })
	}
	c := l.Charter.Value()
	if r.Keeper && r.Charter != nil && r.Charter.Epoch == c.Epoch && c.Epoch > 0 {
		if r.Ready && l.Ready.Value().Epoch != c.Epoch {
			m := cluster.ReadyMark{Epoch: c.Epoch, By: r.Name, At: r.At}
			b.keep(readyFile, m, func() { l.Ready = cluster.Known(m) })
		}
		if old := l.Checkpoint.Value(); old.Epoch != c.Epoch || !equalMembers(old.Members, r.Members) {
			m := cluster.Checkpoint{Epoch: c.Epoch, Members: r.Members, By: r.Name, At: r.At}
			b.keep(membersFile, m, func() { l.Checkpoint = cluster.Known(m) })
		}
	}
}

// newerRoll decides between two entries alike at every node: two keepers, one of
// them of yesterday, may have written the same number.
func newerRoll(r, than cluster.Roll) bool {
	return r.Number > than.Number || r.Number == than.Number && r.Nonce > than.Nonce
}

// newerWord: an epoch that is over has no say in the next, whatever its clocks said.
func newerWord(v, than cluster.Verdict) bool {
	return v.Epoch > than.Epoch || v.Epoch == than.Epoch && v.At.After(than.At)
}

func equalMembers(a, b []cluster.Member) bool {
	return slices.EqualFunc(a, b, func(x, y cluster.Member) bool {
		return x.ID == y.ID && x.Name == y.Name && x.Learner == y.Learner && slices.Equal(x.PeerURLs, y.PeerURLs)
	})
}

// keep makes hearsay durable before it counts.
func (b *Local) keep(name string, v any, then func()) {
	if b.ReadOnly {
		then()
		return
	}
	err := node.WriteJSON(b.Path(name), v)
	if b.WarnOnce("could not save ledger state received from another agent", err, "file", name); err != nil {
		return
	}
	then()
	b.Wake()
}

// put saves v and then makes it a fact.
func put[T any](b *Local, name string, v T, at func(*plan.Ledger) *cluster.Fact[T]) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return putLocked(b, name, v, at)
}

// putLocked is put by whoever holds b.mu.
func putLocked[T any](b *Local, name string, v T, at func(*plan.Ledger) *cluster.Fact[T]) error {
	if err := node.WriteJSON(b.Path(name), v); err != nil {
		return err
	}
	*at(&b.own) = cluster.Known(v)
	return nil
}

func (b *Local) RereadMembers(context.Context, cluster.Epoch) (cluster.Checkpoint, cluster.Verdict, error) {
	l := b.Facts()
	return l.Checkpoint.Value(), l.Verdict.Value(), nil
}

func (b *Local) WriteCharter(_ context.Context, c cluster.Charter) error {
	b.mu.Lock()
	have := b.own.Charter
	b.mu.Unlock()
	if have.Known() && have.Value().Epoch >= c.Epoch {
		return nil
	}
	err := put(b, charterFile, c, func(l *plan.Ledger) *cluster.Fact[cluster.Charter] { return &l.Charter })
	b.Spread()
	return err
}

func (b *Local) RewriteCharter(ctx context.Context, c cluster.Charter) error {
	return b.WriteCharter(ctx, c)
}

func (b *Local) Grant(c cluster.Charter) error {
	return put(b, grantFile, c, func(l *plan.Ledger) *cluster.Fact[cluster.Charter] { return &l.Grant })
}

func (b *Local) MarkStarted(_ context.Context, m cluster.StartedMark) error {
	if f := b.Facts().Mark; f.Known() && f.Value().DiskID != m.DiskID {
		return fmt.Errorf("another disk has started as %s in epoch %d", m.Name, m.Epoch)
	}
	return nil
}

func (b *Local) MarkReady(_ context.Context, m cluster.ReadyMark) error {
	return put(b, readyFile, m, func(l *plan.Ledger) *cluster.Fact[cluster.ReadyMark] { return &l.Ready })
}

func (b *Local) WriteCheckpoint(_ context.Context, c, _ cluster.Checkpoint) error {
	return put(b, membersFile, c, func(l *plan.Ledger) *cluster.Fact[cluster.Checkpoint] { return &l.Checkpoint })
}

func (b *Local) Journal(_ context.Context, e ledger.Entry) error {
	raw, err := format.Marshal(e.What)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(b.Path(journalFile), os.O_APPEND|os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	last := []byte{'\n'}
	if info, err := f.Stat(); err == nil && info.Size() > 0 {
		_, _ = f.ReadAt(last, info.Size()-1)
	}
	if last[0] != '\n' { // a power cut has torn the line before
		raw = append([]byte{'\n'}, raw...)
	}
	if _, err := f.Write(append(raw, '\n')); err != nil {
		return err
	}
	return f.Sync()
}

func (b *Local) WriteVerdict(_ context.Context, v cluster.Verdict) error {
	return put(b, verdictFile, v, func(l *plan.Ledger) *cluster.Fact[cluster.Verdict] { return &l.Verdict })
}

func (b *Local) LapseVerdict(ctx context.Context, old, lapsed cluster.Verdict) error {
	if !b.Facts().Verdict.Value().At.Equal(old.At) {
		return errAnotherWord
	}
	return b.WriteVerdict(ctx, lapsed)
}

func (b *Local) WriteRoll(_ context.Context, r cluster.Roll) error {
	if have := b.Facts().Roll; have.Unknown() || !newerRoll(r, have.Value()) {
		return nil
	}
	err := put(b, rollsFile, r, func(l *plan.Ledger) *cluster.Fact[cluster.Roll] { return &l.Roll })
	b.Spread()
	return err
}

// LedgerTrouble is empty, because there is no store.
func (*Local) LedgerTrouble() string { return "" }

// Access knows of no failure, because there is no store.
func (*Local) Access() cluster.LedgerAccess { return cluster.LedgerAccess{} }
