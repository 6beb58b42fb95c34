package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// Listing is what the store held at one moment that can lead to a cut. Package archive
// chooses from it.
type Listing struct {
	// Snapshots are those not known to be after the cut, newest first. They belong to one
	// history, unless the cut is the end of everything stored. A snapshot may still turn out
	// to be after the cut, because it can be newer than its manifest says.
	Snapshots []cluster.Backup
	// Problems are the manifests that cannot be used.
	Problems []backup.Problem

	src     Source
	cut     Cut
	all     []cluster.Backup // of every epoch, and after the cut too
	orphans []backup.Problem
	chains  []chain.Chain
	later   lived
	stray   string
	planned *Plan // for the only snapshot, by ListRecent
}

// List reads the manifests and a few segment headers. With ErrNothing, the Listing still has its Problems.
func List(ctx context.Context, src Source, cut Cut) (Listing, error) { return list(ctx, src, cut, nil) }

// list reads the snapshots back to the first of which enough is true, or with nil all.
func list(ctx context.Context, src Source, cut Cut, enough func(cluster.Backup) bool) (l Listing, err error) {
	if cut.Name != "" {
		return listNamed(ctx, src, cut)
	}
	src.Log = src.Log.Remembering() // each snapshot asks for the same headers
	l.src, l.cut = src, cut
	l.cut.In = Line{}
	if enough == nil || cut.In.History.Salvaged() {
		err = l.read(ctx, cut.In)
	} else {
		err = l.readBackTo(ctx, enough)
	}
	if err != nil {
		return l, err
	}
	l.chains = slices.DeleteFunc(l.chains, func(c chain.Chain) bool { return cut.excludes(lineOfChain(c)) })
	l.Problems, l.orphans = cut.concerned(l.Problems), cut.concerned(l.orphans)
	listed := slices.DeleteFunc(slices.Clone(l.all), func(b cluster.Backup) bool { return cut.excludes(LineOf(b)) })
	problems := slices.Concat(l.Problems, l.orphans)
	var goesOn bool
	if l.Snapshots, goesOn, err = before(ctx, src.Log, l.chains, listed, cut); err != nil {
		return l, err
	}
	if len(l.all) == 0 && len(problems) == 0 && !cut.In.History.Salvaged() {
		return l, NoSnapshot{src.Cluster}
	}
	if len(l.Snapshots) == 0 && cut == (Cut{}) {
		return l, fmt.Errorf("cluster %q has no usable snapshot: %w%s", src.Cluster, ErrNothing, told(problems))
	}
	if len(l.Snapshots) == 0 {
		if len(listed) == 0 { // the cut names an epoch or history that is not stored
			listed = l.all
		}
		return l, fmt.Errorf("cluster %q has no snapshot before %s: %w%s%s", src.Cluster, cut, ErrNothing, earliest(listed), told(problems))
	}
	l.later = livedOn(listed, l.Snapshots, problems, goesOn, cut)
	line := LineOf(l.Snapshots[0])
	if cut != (Cut{}) {
		l.Snapshots = slices.DeleteFunc(l.Snapshots, func(b cluster.Backup) bool { return LineOf(b) != line })
	}
	logs := slices.DeleteFunc(slices.Clone(l.chains), func(c chain.Chain) bool { return lineOfChain(c).Before(line) })
	l.stray, err = stray(ctx, src.Log, logs, listed, l.cut)
	return l, err
}

// NoSnapshot is ErrNothing for a store without any snapshot of the cluster.
type NoSnapshot struct{ Cluster string }

func (n NoSnapshot) Error() string {
	return fmt.Sprintf("the store holds no snapshot of cluster %q; check --store and --cluster", n.Cluster)
}

// Is makes it an ErrNothing.
func (NoSnapshot) Is(target error) bool { return target == ErrNothing }

// read lists the cluster's own histories, or else the salvaged one that is named.
func (l *Listing) read(ctx context.Context, in Line) (err error) {
	if !in.History.Salvaged() {
		in = Line{}
	}
	// The log first: the snapshots that its chains begin on are stored by now.
	if l.chains, err = chain.ListWith(ctx, l.src.Log.Objects, in.Epoch, in.History); err != nil {
		return err
	}
	if in.History.Salvaged() {
		l.all, l.Problems, err = backup.ListSalvaged(ctx, l.src.Store, in.Epoch)
	} else {
		l.all, l.Problems, err = backup.List(ctx, l.src.Store)
	}
	if l.dropOtherClusters(); err != nil || in.History.Salvaged() {
		return err
	}
	l.orphans, err = orphans(ctx, l.src)
	return err
}

// ListOne is List for the snapshot with that key. It reads no other manifest, so that one
// which always fails to read does not stand in an operator's way.
func ListOne(ctx context.Context, src Source, key string, cut Cut) (l Listing, err error) {
	b, err := backup.Read(ctx, src.Store, key)
	if errors.Is(err, backup.ErrDamaged) {
		l.Problems = []backup.Problem{{Key: key, Err: err}}
	}
	if err != nil {
		return l, err
	}
	l = Listing{src: src, cut: cut, Snapshots: []cluster.Backup{b}}
	if l.chains, err = chain.ListWith(ctx, src.Log.Objects, b.Epoch, b.History); err == nil && !b.History.Salvaged() {
		l.orphans, err = orphans(ctx, src)
	}
	return l, err
}

// Rejected is a plan whose snapshot turned out to be Spoiled.
type Rejected struct {
	Plan Plan
	Err  error
}

// Plan plans a restore from one of the Snapshots, instead of the rejected newer ones.
// ErrNothing means that no log leads from it to the cut.
func (l Listing) Plan(ctx context.Context, b cluster.Backup, rejected []Rejected) (Plan, error) {
	if l.planned != nil {
		return *l.planned, nil
	}
	p, err := Plan{Cut: l.cut, Base: b, Etcd: b.Etcd, newer: l.stray}.survey(ctx, l.src, l.chains)
	if errors.Is(err, ErrNothing) {
		return Plan{}, fmt.Errorf("%w%s", err, l.next(b))
	}
	if err != nil {
		return Plan{}, err
	}
	if l.cut.heldBy(b) {
		p.Broken, p.newer = "", ""
	}
	if l.cut == (Cut{}) && p.End() < b.Fork.Reaches {
		p.Broken = cmp.Or(p.Broken, fmt.Sprintf("it ends at index %d instead of %d, because it is still being uploaded or a part has been deleted", p.End(), b.Fork.Reaches))
	}
	for _, other := range l.all {
		p.past = p.past || other.Epoch > b.Epoch
		p.Abandoned = p.Abandoned || other.Epoch == b.Epoch && other.History > b.History
	}
	if b.History.Salvaged() && len(l.chains) > 0 {
		c := l.chains[0]
		last, _, err := l.src.Log.Header(ctx, c.Epoch, c.Number, c.Last())
		if err != nil && !chain.IsBad(err) {
			return Plan{}, err
		}
		p.committed = max(b.Index, last.Committed)
	}
	p.Abandoned = p.Abandoned || b.History.Salvaged()
	p.rejected = rejected
	p.problems = slices.Concat(l.Problems, l.orphans)
	p.Passed = p.passed()
	p.hole, p.Quiet = l.later.hole(p)
	p.next, p.open = l.next(b), len(l.later.snapshots) == 0 && !l.later.otherwise
	return p, nil
}

// next names the first snapshot of b's history after a revision or an index that is not stored.
func (l Listing) next(b cluster.Backup) string {
	for _, n := range slices.Backward(l.all) {
		if LineOf(n) == LineOf(b) && beyond(n, l.cut) {
			return fmt.Sprintf("; the next restorable point is revision %d (index %d), at %s", n.Revision, n.Index, Cut{Time: n.At})
		}
	}
	return ""
}
