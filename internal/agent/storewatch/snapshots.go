package storewatch

import (
	"context"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
)

// recheckSnapshots counts a snapshot that has arrived since the last search began as growth.
// Another node may have copied it from the second store, or a slow upload may have finished.
func (w *Watcher) recheckSnapshots(ctx context.Context, e cluster.Epoch) error {
	if _, f := w.current(); !f.searched {
		return nil
	}
	keys, err := backup.ManifestKeys(ctx, w.Store, e)
	if err != nil {
		return err
	}
	w.update(e, func(f *facts) {
		if slices.ContainsFunc(keys, func(key string) bool { return !slices.Contains(f.manifests, key) }) {
			f.noteGrowth()
		}
		f.manifests = keys
	})
	return nil
}
