package plan

import (
	"testing"
	"time"
)

func TestGiveWay(t *testing.T) { checkAs(t, giveWayRows(), askUpkeep) }

func giveWayRows() map[string]rowOf[UpkeepFacts] {
	const (
		mib     = 1 << 20
		needNot = "wait: the window need not give way"
		useless = "wait: the whole window would not free enough"
		tight   = "shorten: " + string(DiskIsTight)
		full    = "shorten: " + string(StoreIsFull)
	)
	with, pruned := upkeepOf, atStage(UpkeepPruned)
	free := func(n int64) upkeepChange {
		return func(f *UpkeepFacts) { f.Space.Room = StoreRoom{Total: 2000 * mib, Free: n * mib} }
	}
	spare := func(n int64) upkeepChange {
		return func(f *UpkeepFacts) { f.Run.Stage, f.Space.Spare = UpkeepSurveyed, n*mib }
	}
	refused := func(f *UpkeepFacts) { f.Space.Refused = true }
	expired := func(f *UpkeepFacts) { f.Space.Expired = 1 }
	etcd := func(f *UpkeepFacts) { f.Space.Room.HoldsEtcd = true }
	noTest := func(f *UpkeepFacts) { f.Space.TestRefused = true }
	return map[string]rowOf[UpkeepFacts]{
		"a shortage starts a run":       {with(refused), "prune: the store is short of space"},
		"it may stop a first snapshot":  {with(refused, awaitsFirst, writesFail), "prune: the store is short of space"},
		"it does not":                   {with(free(100), awaitsFirst), "wait: the epoch has no snapshot yet"},
		"it stops packing":              {with(refused, atStage(UpkeepPacking)), "wait: the store is short of space"},
		"enough space":                  {with(pruned, free(200)), needNot},
		"no window":                     {with(pruned, refused, noWindow), needNot},
		"the last step may not show":    {with(pruned, refused, func(f *UpkeepFacts) { f.Space.Settles = noon.Add(time.Second) }), needNot},
		"a full bucket":                 {with(pruned, refused), full},
		"pruning was enough":            {with(pruned, refused, expired), "wait: pruning has freed enough"},
		"a disk is measured instead":    {with(pruned, free(100), expired), tight},
		"nothing is left":               {with(spare(0), refused), "wait: the window holds nothing that may be deleted"},
		"the window ends the tightness": {with(spare(50), free(100)), tight},
		"it would not":                  {with(spare(5), free(100)), useless},
		"backups are about to stop":     {with(spare(5), free(10)), tight},
		"inodes run out":                {with(spare(5), free(200), func(f *UpkeepFacts) { f.Space.Room.FewInodes = true }), tight},
		"a test needs the space":        {with(spare(100), free(200), etcd, noTest), "shorten: " + string(TestIsTight)},
		"it needs more":                 {with(spare(5), free(200), etcd, noTest), useless},
		"it has enough":                 {with(pruned, free(300), etcd, noTest), needNot},
		"it runs on another disk":       {with(pruned, free(200), noTest), needNot},
		"it has not been refused":       {with(pruned, free(200), etcd), needNot},
	}
}
