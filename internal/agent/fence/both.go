package fence

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// Second is the copy of the cluster's store. Its functions return at once.
type Second struct {
	Store *ledger.Ledger // nil: there is none
	// Conflicts reports that it holds another cluster's ledger. It is then neither read nor written.
	Conflicts func() bool
	// Takeovers is the number of the newest takeover that this node follows.
	Takeovers func() uint64
	// StoreDown and CopyDown say why a store does not answer, or nil.
	StoreDown, CopyDown func() error
}

// Both is a Fence in the cluster's store and one in its copy. Claims are posted and answered in
// both. Only the store settles which epoch comes next, so it can refute a later epoch in the copy.
type Both struct {
	*Fence
	second *Fence // nil: there is no copy
	copy   Second
}

// NewBoth reads what earlier agents knew. It writes nothing.
func NewBoth(n *node.Node, p Parts, s Second) *Both {
	if s.Store == nil {
		return &Both{Fence: New(n, p)}
	}
	p.takeovers = s.Takeovers
	inCopy := p
	inCopy.Store, inCopy.StoreAnswered, inCopy.isCopy, inCopy.conflicts = s.Store, nil, true, s.Conflicts
	first := New(n, p)
	inCopy.first = first
	b := &Both{first, New(n, inCopy), s}
	if saved := b.second.told.successor; saved.Epoch > 0 && !b.second.judges(saved) { // 0.1.0 stored it where nothing refutes it
		if b.second.told = (told{}); first.told.successor.Epoch == 0 {
			first.told = told{successor: saved, believed: true}
		}
	}
	return b
}

// Observe is Fence.Observe for both.
func (b *Both) Observe(o plan.Observation) Facts {
	facts := b.Fence.Observe(o)
	if b.second == nil {
		return facts
	}
	inCopy := b.second.Observe(o)
	facts.CopyClaims, facts.CopyUnwritable = inCopy.Claims, b.second.unwritable()
	if inCopy.Successor.Epoch > facts.Successor.Epoch {
		facts.Successor = inCopy.Successor
	}
	facts.ToldOver = cmp.Or(facts.ToldOver, inCopy.ToldOver)
	return facts
}

func (b *Both) each(do func(*Fence)) {
	if do(b.Fence); b.second != nil {
		do(b.second)
	}
}

// Watch is Fence.Watch for both.
func (b *Both) Watch(o plan.Observation, proc Etcd) { b.each(func(f *Fence) { f.Watch(o, proc) }) }

// Hear is Fence.Hear for both.
func (b *Both) Hear(r cluster.Report, calledAt string) {
	b.each(func(f *Fence) { f.Hear(r, calledAt) })
}

// Run polls both stores until ctx ends.
func (b *Both) Run(ctx context.Context) {
	var polling sync.WaitGroup
	b.each(func(f *Fence) { polling.Go(func() { f.Run(ctx) }) })
	polling.Wait()
}

// Continue takes over what the agent before a takeover has read of the claims in what is now the
// store, so that the operator's claim need not stay unanswered a second time.
func (b *Both) Continue(before *Both) {
	before.second.mu.Lock()
	defer before.second.mu.Unlock()
	b.claims = before.second.claims
	before.mu.Lock()
	defer before.mu.Unlock()
	b.second.claims.facts = before.claims.facts.Remembered()
}

// Reread returns the last entry on an epoch in the store and, if stores is 2, in the copy.
func (b *Both) Reread(ctx context.Context, epoch cluster.Epoch, stores int) ([]cluster.ClaimEntry, error) {
	last, errs := make([]cluster.ClaimEntry, stores), make([]error, stores)
	for i, f := range []*Fence{b.Fence, b.second}[:stores] {
		last[i], errs[i] = f.read(ctx, epoch, false)
	}
	return last, errors.Join(errs...)
}

// Answer is the result of asking through both stores.
type Answer struct {
	Veto *cluster.ClaimEntry // nil: none
	// Unasked is why the members could not be asked through the store that is not needed.
	Unasked error
}

// Ask is Fence.Ask in both stores at once. The one in which the recovery would happen must answer:
// the copy for a takeover, and otherwise the store.
func (b *Both) Ask(ctx context.Context, claim cluster.ClaimEntry, takeover bool) (a Answer, err error) {
	if b.second == nil {
		a.Veto, err = b.Fence.Ask(ctx, claim)
		return a, err
	}
	needed, other, otherDown := b.Fence, b.second, b.copy.CopyDown
	if takeover {
		needed, other, otherDown = b.second, b.Fence, b.copy.StoreDown
	}
	besides, done := store.UntilDown(ctx, func() bool { return otherDown() != nil })
	defer done()
	var veto *cluster.ClaimEntry
	var asking sync.WaitGroup
	asking.Go(func() { veto, a.Unasked = other.Ask(besides, claim) })
	if a.Veto, err = needed.Ask(ctx, claim); a.Veto != nil || err != nil {
		done()
	}
	asking.Wait()
	switch {
	case a.Veto != nil, err != nil:
		a.Unasked = nil
	case veto != nil:
		a.Veto = veto
	case errors.Is(a.Unasked, control.ErrRefused): // the next epoch has begun there
		return Answer{}, a.Unasked
	case a.Unasked != nil && otherDown() != nil:
		a.Unasked = otherDown()
	}
	return a, err
}

// judges reports that this store holds the successor's record, if anybody does. An epoch that began
// after a takeover that this node has not followed yet is in the copy.
func (f *Fence) judges(s cluster.Successor) bool {
	return f.takeovers == nil || f.isCopy == s.Place().After(f.takeovers())
}

// unwritable returns why the last entry could not be appended, or "".
func (f *Fence) unwritable() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.claims.appendErr; err != nil && f.claims.intent.Claiming {
		return err.Error()
	}
	return ""
}
