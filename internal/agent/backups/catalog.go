package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// vanishedFor is how long status shows that snapshots have vanished. A new snapshot does not end
// that, because it does not bring back the earlier states.
const vanishedFor = 24 * time.Hour

const vanishedSubject = "vanished backups"

// vanished are the snapshots that were deleted although retention keeps them.
type vanished struct {
	mu   sync.Mutex
	keys []string
	at   time.Time // when the last one was found missing
}

// SetCatalog notes what the store holds, newest first.
func (bs *Backups) SetCatalog(ctx context.Context, all []cluster.Backup) {
	bs.storeUpkeep.settled.Store(false)
	bs.noteVanished(ctx, all)
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.listed = all
	if len(all) > 0 {
		bs.newest = &all[0]
	}
	bs.placeListed(all)
}

// relist renews the catalog and returns it. It reads only the manifests that it does not know.
func (bs *Backups) relist(ctx context.Context) ([]cluster.Backup, []backup.Problem, error) {
	known, _ := bs.catalog()
	all, problems, err := backup.List(ctx, bs.Sealed(), known...)
	if err != nil {
		return nil, nil, err
	}
	bs.noteVanished(ctx, all)
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.listed = slices.Concat(less(bs.listed, slices.Concat(known, all)), all) // with those noted meanwhile
	bs.placeListed(all)
	return all, problems, nil
}

// forget takes deleted snapshots out of the catalog. After a failure, only a listing tells which are gone.
func (bs *Backups) forget(ctx context.Context, gone []cluster.Backup, failure error) {
	bs.mu.Lock()
	bs.listed = less(bs.listed, gone)
	bs.mu.Unlock()
	if failure != nil && len(gone) > 0 {
		_, _, _ = bs.relist(ctx) // the retry lists again
	}
}

// noteVanished compares a listing of the store with the snapshots that were known before it.
func (bs *Backups) noteVanished(ctx context.Context, all []cluster.Backup) {
	known, retention := bs.catalog()
	bs.mu.Lock()
	if bs.newest != nil {
		known = append(less(known, []cluster.Backup{*bs.newest}), *bs.newest)
	}
	rules := append(bs.formerRules, retention)
	bs.formerRules = nil
	bs.mu.Unlock()
	var expired []cluster.Backup // another leader may have pruned these
	for _, r := range rules {
		if !bs.storeUpkeep.settled.Load() { // its window may have given way, or it had none
			r.Window = 0
		}
		expired = append(expired, plan.Dispensable(slices.Concat(all, known), r, time.Now())...)
	}
	for _, b := range less(known, slices.Concat(all, expired)) {
		if bs.places.isElsewhere(b.Key) {
			continue
		}
		if b.Encryption == "" && bs.Seal.Encrypts() { // status advises to delete these
			continue
		}
		if b.Name != "" && !isAbsent(ctx, bs.Store, backup.ReleaseKey(b.Key)) {
			continue
		}
		// A listing may be out of date, and a snapshot may have gone to the second store alone.
		if isAbsent(ctx, bs.Store, b.Key) && (bs.Copy == nil || bs.copyDown() == nil && isAbsent(ctx, bs.Copy, b.Key)) {
			bs.vanished.add(b.Key)
		}
	}
	bs.Notice(vanishedSubject, bs.vanished.notice())
}

func isAbsent(ctx context.Context, st *store.Store, key string) bool {
	_, err := st.Size(ctx, key)
	return errors.Is(err, store.ErrNotFound)
}

func (v *vanished) add(key string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !slices.Contains(v.keys, key) {
		v.keys, v.at = append(v.keys, key), time.Now()
	}
}

func (v *vanished) notice() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if time.Since(v.at) >= vanishedFor {
		v.keys = nil
		return nil
	}
	return fmt.Errorf("backups have vanished from the store: %d that retention keeps, up to %s (found at %s); unless you deleted them, check the store's lifecycle rules and who may delete there",
		len(v.keys), slices.MaxFunc(v.keys, backup.CompareKeys), v.at.UTC().Format(time.RFC3339))
}
