package plan

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

// succession is a quarantined disk, and the restore sources of the epochs after its own.
type succession struct {
	disk  cluster.Disk
	seeds []cluster.Seed // a zero one is missing from the ledger
}

func TestInherited(t *testing.T) { checkAs(t, inheritedRows(), askInherited) }

func askInherited(s succession) string {
	var charters []cluster.Charter
	for i, seed := range s.seeds {
		if seed.Kind != "" {
			charters = append(charters, cluster.Charter{Epoch: s.disk.Epoch() + cluster.Epoch(i) + 1, Seed: seed})
		}
	}
	charters = append(charters, cluster.Charter{Epoch: s.disk.Epoch(), Takeovers: 1})
	switch i := Inherited(s.disk, s.disk.Epoch()+cluster.Epoch(len(s.seeds)), charters); {
	case i.Whole && !i.Lacks(s.disk.Term, s.disk.Index):
		return "whole"
	case i.LacksBase:
		return "not even its restore source"
	case i.Unknown:
		return "unknown"
	default:
		return "up to " + itoa(cluster.Epoch(i.Term)) + "/" + itoa(cluster.Epoch(i.Index))
	}
}

func inheritedRows() map[string]rowOf[succession] {
	of := func(change func(*cluster.Disk), seeds ...cluster.Seed) succession {
		d := diskOf("a", 2, 5, 100)
		d.Stamp.Charter.Takeovers = 1
		change(&d)
		return succession{d, seeds}
	}
	after := func(seeds ...cluster.Seed) succession { return of(func(*cluster.Disk) {}, seeds...) }
	survivor := func(term, index uint64) cluster.Seed {
		return cluster.Seed{Kind: cluster.SeedSurvivor, Member: id("b"), Term: term, Index: index}
	}
	snapshot := func(e cluster.Epoch, term, index uint64) cluster.Seed {
		return cluster.Seed{Kind: cluster.SeedBackup, Epoch: e, Term: term, Index: index}
	}
	logged := func(term, index uint64) cluster.Seed {
		return cluster.Seed{Kind: cluster.SeedBackup, Log: cluster.LogEnd{Epoch: 2, Number: 1, Term: term, Index: index}}
	}
	rewind := func(e cluster.Epoch) cluster.Seed {
		return cluster.Seed{Kind: cluster.SeedBackup, Log: cluster.LogEnd{Epoch: e}, Rewind: cluster.Rewind{Revision: 1}}
	}
	with := func(s cluster.Seed, change func(*cluster.Seed)) cluster.Seed {
		change(&s)
		return s
	}
	from := func(s cluster.Seed) func(*cluster.Disk) { return func(d *cluster.Disk) { d.Stamp.Charter.Seed = s } }
	backup := func(key string, segments uint64) cluster.Seed {
		return cluster.Seed{Kind: cluster.SeedBackup, Backup: key, Log: cluster.LogEnd{Epoch: 1, Number: segments}}
	}
	const noBase = "not even its restore source"
	off := func(d *cluster.Disk) { d.OffHistory = true }
	deadlock := func(s *cluster.Seed) { s.Deadlock = true }
	return map[string]rowOf[succession]{
		"a later term in a deadlock":                   {after(with(survivor(6, 200), deadlock)), "unknown"},
		"a takeover has used its epoch's number again": {of(func(d *cluster.Disk) { d.Stamp.Charter.Takeovers = 0 }, survivor(5, 100)), "not even its restore source"},

		"the same epoch":                        {after(), "whole"},
		"an abandoned history":                  {of(off), "unknown"},
		"and then a recovery":                   {of(off, survivor(5, 100)), "unknown"},
		"a survivor with the same log":          {after(survivor(5, 100)), "whole"},
		"with a shorter one":                    {after(survivor(5, 99)), "up to 5/99"},
		"with a longer one of an older term":    {after(survivor(4, 150)), "up to 4/150"},
		"a tail that was never committed":       {after(survivor(6, 90)), "whole"},
		"a tail that was":                       {of(func(d *cluster.Disk) { d.Commit = 95 }, survivor(6, 90)), "up to 6/90"},
		"the survivor's own data":               {after(with(survivor(5, 99), func(s *cluster.Seed) { s.Member = id("a") })), "whole"},
		"a shorter stored log":                  {after(logged(5, 98)), "up to 5/98"},
		"a stored log of a later term":          {after(logged(6, 90)), "whole"},
		"a snapshot's term is its member's":     {after(snapshot(2, 6, 90)), "up to 6/90"},
		"a snapshot beyond its log":             {after(with(logged(5, 80), func(s *cluster.Seed) { s.Term, s.Index = 5, 100 })), "whole"},
		"a log that is yet to begin":            {after(with(snapshot(2, 6, 90), func(s *cluster.Seed) { s.Log = cluster.LogEnd{Term: 6, Index: 90} })), "up to 6/90"},
		"an earlier epoch's backup":             {after(snapshot(1, 9, 900)), "up to 0/0"},
		"the same backup again":                 {of(from(backup("k1", 5)), backup("k1", 5)), "up to 0/0"},
		"with less of its log":                  {of(from(backup("k1", 5)), backup("k1", 4)), noBase},
		"another backup":                        {of(from(backup("k2", 5)), backup("k1", 5)), noBase},
		"a survivor's epoch, then an empty one": {of(from(survivor(5, 9)), cluster.Seed{Kind: cluster.SeedEmpty}), noBase},
		"an empty cluster":                      {after(cluster.Seed{Kind: cluster.SeedEmpty}), "up to 0/0"},
		"a rewind":                              {after(rewind(2)), "whole"},
		"a loss before a rewind":                {after(survivor(5, 99), rewind(3)), "up to 5/99"},
		"before one that names no epoch":        {after(survivor(5, 99), rewind(0)), "up to 5/99"},
		"a rewind that names no epoch":          {after(rewind(0)), "whole"},
		"a rewind to before the loss":           {after(survivor(5, 99), rewind(2)), "whole"},
		"a recovery that names no epoch":        {after(snapshot(0, 5, 99)), "unknown"},
		"two recoveries":                        {after(survivor(5, 99), snapshot(3, 2, 7)), "up to 5/99"},
		"an epoch that never served":            {after(survivor(5, 100), logged(5, 98)), "up to 5/98"},
		"a missing record":                      {after(cluster.Seed{}, survivor(2, 7)), "unknown"},
		"an earlier release's record":           {after(cluster.Seed{Kind: cluster.SeedBackup}), "unknown"},
		"one without an index":                  {after(snapshot(2, 0, 0)), "unknown"},
		"an unreadable WAL":                     {of(func(d *cluster.Disk) { d.State, d.MemberID, d.Term, d.Index = "", 0, 0, 0 }, logged(5, 98)), "unknown"},
	}
}

func TestStillValid(t *testing.T) { checkAs(t, stillValidRows(), askStillValid) }

// askStillValid counts what is left of two records, from before and after the first takeover.
func askStillValid(current cluster.Charter) string {
	return fmt.Sprint(len(StillValid([]cluster.Charter{{Epoch: 1}, {Epoch: 2, Takeovers: 1}}, current)))
}

func stillValidRows() map[string]rowOf[cluster.Charter] {
	return map[string]rowOf[cluster.Charter]{
		"another epoch":    {cluster.Charter{Epoch: 3, Takeovers: 1}, "2"},
		"another takeover": {cluster.Charter{Epoch: 2, Takeovers: 2}, "0"},
	}
}
