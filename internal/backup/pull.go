package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// Pull copies back what a second store has received of an epoch while the first was down: the
// snapshots after the first's newest, and the segments after its last. Nothing older is copied,
// because it may have been pruned. It refuses another etcd cluster's data, and segments that do
// not continue the first store's. tail names the epoch and, if the caller knows it, that last segment.
func Pull(ctx context.Context, from, to Store, tail cluster.LogEnd) (done int, err error) {
	newest, snapshots, err := newerSnapshots(ctx, from, to, tail.Epoch)
	if err != nil {
		return 0, err
	}
	chains, err := laterSegments(ctx, from, to, newest, tail)
	if err != nil {
		return 0, err
	}
	done, errs := copyThese(ctx, from, to, snapshots, nil)
	copier := logCopier{from: from, to: to, done: done, errs: errs}
	for _, c := range chains {
		copier.copy(ctx, c, chain.Chain{})
	}
	return copier.done, errors.Join(copier.errs...)
}

// PullSnapshots is Pull without the log.
func PullSnapshots(ctx context.Context, from, to Store, epoch cluster.Epoch) (done int, err error) {
	_, snapshots, err := newerSnapshots(ctx, from, to, epoch)
	if err != nil {
		return 0, err
	}
	done, errs := copyThese(ctx, from, to, snapshots, nil)
	return done, errors.Join(errs...)
}

func errOtherCluster(key string) error {
	return fmt.Errorf("%s in the second store belongs to another etcd cluster", key)
}

// newerSnapshots returns the first store's newest snapshot, and the objects and manifests to copy, oldest first.
func newerSnapshots(ctx context.Context, from, to Store, epoch cluster.Epoch) (than cluster.Backup, all []string, err error) {
	held, err := ManifestKeys(ctx, to, epoch)
	if err == nil {
		than, err = firstUsable(ctx, to, held)
	}
	if err != nil {
		return than, nil, err
	}
	objects, err := from.List(ctx, prefix)
	if err != nil {
		return than, nil, err
	}
	for _, o := range objects {
		named, _ := Named(o.Key)
		// Of two snapshots of one revision, only the manifests tell which is the newer.
		tied := reachOf(named) == reachOf(than) && !slices.Contains(held, o.Key)
		if !IsKey(o.Key) || named.Epoch != epoch || !tied && CompareKeys(o.Key, than.Key) <= 0 {
			continue
		}
		data, err := from.Read(ctx, o.Key)
		if err != nil {
			return than, nil, err
		}
		switch b, err := peek(data); {
		case err != nil: // nobody can restore it
		case cluster.CompareBackups(b, than) <= 0:
		case than.Key != "" && b.ClusterID != than.ClusterID:
			return than, nil, errOtherCluster(o.Key)
		default:
			all = append(all, b.Object, o.Key)
		}
	}
	return than, all, nil
}

// laterSegments returns what from has of the epoch's log after the end of to's.
func laterSegments(ctx context.Context, from, to Store, newest cluster.Backup, tail cluster.LogEnd) (later []chain.Chain, err error) {
	if tail.Number == 0 {
		if tail, err = chain.LastOf(ctx, to, tail.Epoch); err != nil {
			return nil, err
		}
	}
	if later, err = chain.ListAfter(ctx, from, tail); err != nil || len(later) == 0 {
		return nil, err
	}
	last := later[len(later)-1]
	key := last.Key(last.Last())
	data, err := chain.WithPacks(from).Read(ctx, key)
	if h, _, bad := chain.Peek(key, data); err == nil && bad == nil && newest.Key != "" && h.ClusterID != newest.ClusterID {
		return nil, errOtherCluster(key)
	}
	return later, err
}
