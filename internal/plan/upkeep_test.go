package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestDecideUpkeep(t *testing.T) { checkAs(t, upkeepRows(), askUpkeep) }

func askUpkeep(f UpkeepFacts) string { return DecideUpkeep(f).String() }

type upkeepChange = func(*UpkeepFacts)

// upkeepOf is a healthy leader's store, whose last run ended a minute ago.
func upkeepOf(changes ...upkeepChange) UpkeepFacts {
	f := UpkeepFacts{Now: noon, Policy: weekOfLog, Leader: UpkeepLeader{Leads: true, Compared: true, Lock: cluster.Absent[cluster.Lock]()},
		Run: UpkeepRun{Policy: weekOfLog, Ended: noon.Add(-time.Minute), Due: noon.Add(time.Minute)}}
	for _, change := range changes {
		change(&f)
	}
	return f
}

func atStage(s UpkeepStage) upkeepChange { return func(f *UpkeepFacts) { f.Run.Stage = s } }

func noWindow(f *UpkeepFacts)    { f.Policy.Window, f.Run.Policy.Window = 0, 0 }
func writesFail(f *UpkeepFacts)  { f.Stores.FirstFails = true }
func awaitsFirst(f *UpkeepFacts) { f.Leader.AwaitsSnapshot = true }

func upkeepRows() map[string]rowOf[UpkeepFacts] {
	const (
		idle    = "wait: nothing has changed"
		prunes  = "prune: the store has a new snapshot"
		failing = "prune: writes to the store fail"
		changed = "prune: the rules for pruning or packing have changed"
		packs   = "pack: the old log may be packed"
	)
	with, packing := upkeepOf, atStage(UpkeepPacking)
	taken := func(f *UpkeepFacts) { f.Run.NewSnapshot = true }
	second := func(f *UpkeepFacts) { f.Second = true }
	ahead := func(f *UpkeepFacts) { f.Stores.SecondAhead = true }
	unready := func(f *UpkeepFacts) { f.Stores.SecondUnready = true }
	rested := func(f *UpkeepFacts) { f.Run.Ended = noon.Add(-PruneAgain) }
	newRules := func(f *UpkeepFacts) { f.Policy.Last++ }
	grown := func(f *UpkeepFacts) { f.Run.NewLog = true }
	overdue := func(f *UpkeepFacts) { f.Run.Due = noon.Add(-time.Second) }
	retry := func(in time.Duration) upkeepChange { return func(f *UpkeepFacts) { f.Run.Retry = noon.Add(in) } }
	otherLags := func(d time.Duration) upkeepChange {
		return func(f *UpkeepFacts) { f.Stores.OtherLags, f.Stores.LagLasted = true, d }
	}
	paused := func(f *UpkeepFacts) {
		f.Leader.Lock = cluster.Known(cluster.Lock{Number: 1, Expires: noon.Add(time.Hour)})
	}
	return map[string]rowOf[UpkeepFacts]{
		"nothing is known":              {UpkeepFacts{}, "wait: this node is not the leader"},
		"the members differ":            {with(taken, func(f *UpkeepFacts) { f.Leader.Torn = true }), "wait: no majority agrees on the key hash"},
		"the pause is unread":           {with(taken, func(f *UpkeepFacts) { f.Leader.Lock = cluster.Unknown[cluster.Lock]() }), "wait: it is not known whether maintenance is paused"},
		"a pause":                       {with(taken, paused), "wait: maintenance is paused"},
		"a pause ends a step":           {with(atStage(UpkeepShortening), paused), "wait: maintenance is paused"},
		"a new leader":                  {with(taken, func(f *UpkeepFacts) { f.Leader.Compared = false }), "wait: the store has not been compared with what it once held"},
		"a rolled-back store":           {with(taken, func(f *UpkeepFacts) { f.Leader.Lacks = true }), "wait: the store lacks backups that it once held"},
		"an outage":                     {with(taken, func(f *UpkeepFacts) { f.Stores.FirstDown = true }), "wait: the store is down"},
		"the recorded window is unread": {with(taken, func(f *UpkeepFacts) { f.WindowUnread = true }), "wait: it is not known whether the window has been lowered"},
		"a rewind":                      {with(taken, func(f *UpkeepFacts) { f.Run.Held = noon.Add(time.Minute) }), "wait: a command still needs the old snapshots"},

		"the second store is not ready":      {with(taken, second, unready), "wait: the second store is not ready"},
		"that does not hold the first":       {with(taken, unready), prunes},
		"the first store is behind":          {with(taken, ahead), "wait: the second store is ahead of the first"},
		"it may be behind because it's full": {with(taken, ahead, writesFail), prunes},
		"that does not hold the second":      {with(taken, ahead, second), prunes},

		"a quiet store":                 {with(rested, overdue), idle},
		"writes fail":                   {with(writesFail, rested), failing},
		"they did a minute ago":         {with(writesFail), idle},
		"new rules may free space":      {with(writesFail, newRules), failing},
		"they fail in the other store":  {with(writesFail, rested, second), idle},
		"a failed run is repeated":      {with(retry(0)), "prune: the last run failed"},
		"but only after a pause":        {with(retry(time.Second)), idle},
		"no window":                     {with(noWindow, grown, overdue), "wait: without a window, only a snapshot lets backups expire"},
		"members may need the source":   {with(awaitsFirst, writesFail, grown, overdue), "wait: the epoch has no snapshot yet"},
		"a restore test":                {with(func(f *UpkeepFacts) { f.Run.NewTest = true }), "prune: a restore test has passed"},
		"new rules":                     {with(newRules), changed},
		"a new leader first hears more": {with(newRules, func(f *UpkeepFacts) { f.Run.Ended = time.Time{} }), idle},
		"packing may begin":             {with(func(f *UpkeepFacts) { f.Run.PackingChanged = true }), changed},
		"new log":                       {with(grown, overdue), "prune: the log has grown"},
		"new log waits for its time":    {with(grown), idle},

		"pruning goes on":      {with(atStage(UpkeepPruning)), "prune: pruning is under way"},
		"new rules end it":     {with(atStage(UpkeepPruning), newRules), "wait: the retention rules have changed during the run"},
		"a shortening goes on": {with(atStage(UpkeepShortening)), "shorten: shortening is under way"},

		"packing":                {with(packing), packs},
		"packing needs a window": {with(packing, noWindow), "wait: without a window, the log is not packed"},
		"this store lags":        {with(packing, func(f *UpkeepFacts) { f.Stores.OwnLags = true }), "wait: this store is behind the other"},
		"the other store lags":   {with(packing, otherLags(time.Minute)), "wait: the other store is behind this one"},
		"it never catches up":    {with(packing, otherLags(PackPatience)), packs},
	}
}
