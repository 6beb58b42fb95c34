package backups

import (
	"context"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/store"
)

// connect builds the types that own the state, each from those that it needs.
func (bs *Backups) connect() {
	n, p := bs.Node, &bs.Parts
	bs.stores = &stores{Node: n, Parts: p}
	bs.stores.pair = bs.stores.newPair()
	bs.catalog = &catalog{Node: n, Parts: p, stores: bs.stores}
	if p.Store != nil {
		bs.catalog.places.own = p.Store.String()
	}
	bs.gaps = &logGaps{Node: n, Parts: p}
	bs.reach = &logReach{Node: n, Parts: p, stores: bs.stores, catalog: bs.catalog, gaps: bs.gaps}
	upkeepOf := func(st *store.Store, suffix string, second *upkeep) *upkeep {
		return &upkeep{Node: n, Parts: p, stores: bs.stores, catalog: bs.catalog, reach: bs.reach,
			proofs: &bs.proofs, shortenings: &bs.shortenings, snapshotsFail: bs.snapshotsFail,
			st: st, suffix: suffix, room: st.Room, second: second}
	}
	bs.copyUpkeep = upkeepOf(p.Copy, " in the second store", nil)
	bs.storeUpkeep = upkeepOf(p.Store, "", bs.copyUpkeep)
	bs.copier = &copier{Node: n, Parts: p, stores: bs.stores, catalog: bs.catalog, proofs: &bs.proofs, upkeep: bs.copyUpkeep, late: backup.Late{}}
}

// Run starts the background work, which ends with ctx.
func (bs *Backups) Run(ctx context.Context) {
	if bs.stores.shipping != nil {
		bs.Go(ctx, bs.ship)
	}
	bs.Go(ctx, bs.readFirstTips, bs.readProtection, bs.watchProofs, bs.watchKeys, bs.catalog.watchPlaces)
	bs.Work.Go(func() { bs.RunJobs(ctx, bs.jobs()...) })
}

// jobs returns the leader's jobs that the settings call for.
func (bs *Backups) jobs() []node.Job {
	if bs.Store == nil {
		return nil
	}
	ships, hasCopy := bs.stores.shipping != nil, bs.Copy != nil
	jobs := []node.Job{
		historyJob(&historyTask{check: bs.checkHistory, losses: bs.Losses}),
		rangesJob(bs.reach),
		upkeepJob(bs.storeUpkeep),
	}
	if hasCopy {
		jobs = append(jobs, copyJob(bs.copier), upkeepJob(bs.copyUpkeep))
	}
	if ships {
		jobs = append(jobs, hintJob(bs.stores, bs.Store))
	}
	if ships && hasCopy {
		jobs = append(jobs, hintJob(bs.stores, bs.Copy))
	}
	if ships && bs.Seal.Signs() {
		jobs = append(jobs, signedEndJob(bs.stores))
	}
	if bs.Seal.Encrypts() {
		jobs = append(jobs, unencryptedJob(bs.stores, bs.catalog, bs.reach))
	}
	if !bs.BackupOnly {
		jobs = append(jobs, overwriteJob(bs.Node, bs.Store))
	}
	return jobs
}
