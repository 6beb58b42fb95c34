package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// Tailed is a store whose listings can leave out the keys up to one.
type Tailed interface {
	Store
	ListAfter(ctx context.Context, prefix, after string) ([]store.Object, error)
}

// Pull copies back what a second store has received of an epoch while the first was down: the
// snapshots after the first's newest, and the segments after its last. Nothing older is copied,
// because it may have been pruned. It refuses another etcd cluster's data, and segments that do
// not continue the first store's. tail names the epoch and, if the caller knows it, that last segment.
func Pull(ctx context.Context, from Tailed, to Store, tail cluster.LogEnd) (done int, err error) {
	newest, snapshots, err := newerSnapshots(ctx, from, to, tail.Epoch)
	if err != nil {
		return 0, err
	}
	segments, err := laterSegments(ctx, from, to, newest, tail)
	if err != nil {
		return 0, err
	}
	done, errs := copyThese(ctx, from, to, snapshots, false, nil)
	n, failed := copyThese(ctx, from, to, segments, true, nil)
	return done + n, errors.Join(append(errs, failed...)...)
}

// PullSnapshots is Pull without the log.
func PullSnapshots(ctx context.Context, from, to Store, epoch cluster.Epoch) (done int, err error) {
	_, snapshots, err := newerSnapshots(ctx, from, to, epoch)
	if err != nil {
		return 0, err
	}
	done, errs := copyThese(ctx, from, to, snapshots, false, nil)
	return done, errors.Join(errs...)
}

func errOtherCluster(key string) error {
	return fmt.Errorf("%s in the second store belongs to another etcd cluster", key)
}

// newerSnapshots returns the first store's newest snapshot, and the objects and manifests to copy, oldest first.
func newerSnapshots(ctx context.Context, from, to Store, epoch cluster.Epoch) (than cluster.Backup, all []lack, err error) {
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
		if !isManifest(o.Key) || named.Epoch != epoch || !tied && CompareKeys(o.Key, than.Key) <= 0 {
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
			all = append(all, lack{key: b.Object}, lack{key: o.Key})
		}
	}
	return than, all, nil
}

func laterSegments(ctx context.Context, from Tailed, to Store, newest cluster.Backup, tail cluster.LogEnd) (all []lack, err error) {
	if tail.Number == 0 {
		chains, err := chain.List(ctx, to, tail.Epoch)
		if err != nil {
			return nil, err
		}
		if n := len(chains); n > 0 {
			tail.Chain, tail.Number = chains[n-1].Number, chains[n-1].Last()
		}
	}
	objects, err := from.ListAfter(ctx, chain.EpochPrefix(tail.Epoch), chain.Key(tail.Epoch, tail.Chain, tail.Number))
	objects = slices.DeleteFunc(objects, func(o store.Object) bool { return !chain.IsKey(o.Key) })
	if err != nil || len(objects) == 0 {
		return nil, err
	}
	for _, o := range objects {
		all = append(all, lack{key: o.Key})
	}
	key := all[len(all)-1].key
	data, err := from.Read(ctx, key)
	if h, _, bad := chain.Peek(key, data); err == nil && bad == nil && newest.Key != "" && h.ClusterID != newest.ClusterID {
		return nil, errOtherCluster(key)
	}
	return all, err
}
