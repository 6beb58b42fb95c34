package putback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/quorate/quorate/internal/etcd/keyfile"
)

// sharing says whether a write may share a revision with others.
//
// A Kubernetes watch resumes after the last revision that it saw, and so can skip the rest of a
// transaction. But an owner and its dependents must change together, or the garbage collector
// deletes the dependents. So objects are put in one transaction, and then once more, each alone.
type sharing int

const (
	together sharing = iota
	repeated         // a put that goes with its batch, and then once more alone
	alone            // a delete, which cannot be repeated, or a put of the value that the key has
)

func (w *write) isRewrite() bool { return w.sharing == alone && !w.deletes }

func (q Request) sharingOf(pair keyfile.Pair) sharing {
	switch needs := q.NeedsOwnRevision; {
	case needs == nil, !needs(pair.New.GetValue()) && !needs(pair.Old.GetValue()):
		return together
	case pair.New == nil, pair.Same():
		return alone
	}
	return repeated
}

// sharesRevision reports that an earlier run has put an unchanged key back, and has not repeated
// that put. It is false for the first key of a transaction, which no watch can skip.
func (p *Plan) sharesRevision(pair keyfile.Pair, q Request) bool {
	revision := pair.Old.ModRevision
	if revision == pair.New.ModRevision || q.sharingOf(pair) == together {
		return false
	}
	isShared := p.revisions[revision]
	p.revisions[revision] = true
	return isShared
}

// apply writes a batch as its sharing asks. The deletes follow the puts, so that an owner goes
// only when its dependents have their old owners again.
func (a *applier) apply(ctx context.Context, batch []*write) error {
	isAlone := func(w *write) bool { return w.sharing == alone }
	err := a.commit(ctx, slices.DeleteFunc(slices.Clone(batch), isAlone))
	for _, w := range batch {
		if err == nil && isAlone(w) {
			err = a.commit(ctx, []*write{w})
		}
	}
	// An interrupted command must not leave the keys that it has written on one revision.
	return cmp.Or(a.separate(context.WithoutCancel(ctx)), err)
}

// noteShared remembers a put that may have shared its revision.
func (a *applier) noteShared(w *write, revision int64) {
	if w.sharing == repeated {
		a.shared = append(a.shared, &write{key: w.key, value: w.value, lease: w.lease, expected: revision})
	}
}

// separate repeats the shared puts. If a condition fails, a client has given that key a revision
// already. It begins with the last, so that sharesRevision finds all that a crash leaves.
func (a *applier) separate(ctx context.Context) error {
	for _, w := range slices.Backward(a.shared) {
		if _, err := send(ctx, a.etcd, []*write{w}); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return fmt.Errorf("giving %q a revision of its own: %w", w.key, err)
		}
	}
	a.shared = nil
	return nil
}
