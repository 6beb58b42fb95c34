package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// storeTrouble says that the store does not answer, and since when. The agent that ships the Raft log
// notices first, while there is something to ship. The leader's agent looks now and then. An agent that
// cannot ship does not count while another can.
func storeTrouble(reports []cluster.Report, leader cluster.Report) []sighting {
	var by cluster.Report
	for _, r := range reports {
		switch l := r.Log; {
		case l == nil || !l.Shipping || l.Hole:
		case l.Unable == "" && shipsBeside(r, leader):
			return storeFault(leaderLacksStore, leader, leader.Care.Store, leader.Care.StoreSince)
		case l.Unable == "":
			return leaderOnStore(leader)
		case by.Log == nil:
			by = r
		}
	}
	if by.Log == nil {
		return leaderOnStore(leader)
	}
	v, since := storeDown, by.Log.Failing
	if stored := by.Log.End.At; stored.After(since) && by.Log.End.Number > 0 && !since.IsZero() {
		since = stored
	}
	if since.IsZero() { // the store is not to blame
		v = logUnsent
	} else if by.Log.UnableKind.FullStore != "" {
		v = storeFull
	}
	return storeFault(v, by, by.Log.Unable, since)
}

func storeFault(v Variant, by cluster.Report, cause string, since time.Time) []sighting {
	return []sighting{{variant: v, since: since, nodes: []string{by.Name}, details: []string{cause}}}
}

// shipsBeside reports that the store works for a follower that ships, although it fails the leader's agent.
// An idle follower stores nothing, but it reads the ledger when it hears of that failure.
func shipsBeside(shipper, keeper cluster.Report) bool {
	const clocksDiffer, readsWithin = time.Second, time.Minute
	onlyStoreFails := keeper.Care.Store != "" && keeper.Copy == nil // a second store takes the log in an outage too
	hasStored := shipper.Log.End.At.After(keeper.Care.StoreSince.Add(clocksDiffer))
	hasRead := shipper.UsesStore() && keeper.At.Sub(keeper.Care.StoreSince) >= readsWithin
	return onlyStoreFails && shipper.Name != keeper.Name && (hasStored || hasRead)
}

func leaderOnStore(leader cluster.Report) []sighting {
	v := storeDown
	switch {
	case leader.Care.Store == "":
		return nil
	case leader.Copy != nil && leader.Copy.Late == "":
		v = copyStandsIn
	case leader.LedgerApart:
		v = ledgerDown
	}
	return storeFault(v, leader, leader.Care.Store, leader.Care.StoreSince)
}

// failingStore names the members that cannot use the store, unless it fails for all. They take no
// backups and cannot veto a recovery, and a rolling restart may wait for them.
func (f facts) failingStore() []sighting {
	if f.store != nil {
		return f.store
	}
	return where(func(n Node) bool { return n.StoreFails && n.MemberID != 0 })(f)
}

// storeChange has a detail for each store, if the agents use several.
func (f facts) storeChange() (all []sighting) {
	users := map[string][]string{}
	for _, r := range f.reports {
		if r.StoreUse.OtherStore(f.reports) != "" {
			users[r.StoreUse.Name] = append(users[r.StoreUse.Name], r.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		slices.Sort(users[name])
		all = append(all, because(name+" on "+strings.Join(users[name], ", "))...)
	}
	if all == nil && f.leader.StoreUse.Changed {
		return because(f.leader.Lacks)
	}
	return all
}

// storeLoss leaves out what a change of store explains.
func (f facts) storeLoss() []sighting {
	if f.leader.StoreUse.Changed {
		return nil
	}
	return because(f.leader.Lacks)
}

func (f facts) forbiddenOverwrites() []sighting {
	all := because(f.Notice(cluster.FaultNoOverwrites))
	if all != nil && f.State != NoQuorum && f.onlyLacksVoters() { // another machine would not help
		all[0].before = CodeTooFewVoters
	}
	return all
}

func (f facts) damagedBackups() []sighting {
	r, found := cluster.First(f.reports, func(r cluster.Report) bool { return r.Damaged })
	return seenIf(found, r.Name)
}

func whyShippingStopped(reports []cluster.Report) string {
	if r, found := cluster.First(reports, func(r cluster.Report) bool { return r.Log != nil && r.Log.Stopped != "" }); found {
		return r.Log.Stopped
	}
	return ""
}

// Notice returns the first notice of that kind on any node, or "".
func (s Status) Notice(kind cluster.FaultKind) string {
	for _, n := range s.Nodes {
		if i := slices.Index(n.NoticeKinds, kind); i >= 0 && i < len(n.Notices) {
			return n.Notices[i]
		}
	}
	return ""
}

// noteBackups adds what the reports say about the backups, and about lost writes.
func (s *Status) noteBackups(reports []cluster.Report, leader cluster.Report) {
	s.KeysReach, s.Fatal = leader.KeysReach, cluster.FirstFatal(reports)
	s.ShippingStopped = whyShippingStopped(reports) != ""
	s.noteRanges(reports, leader)
	s.BackupsUnread = s.Backup == nil && len(reports) > 0 && !slices.ContainsFunc(reports, func(r cluster.Report) bool { return !r.BackupsUnread })
	for _, r := range reports {
		s.Losses = cluster.MergeLosses(s.Losses, r.Losses)
		if r.Charter != nil && r.Charter.Epoch == s.Epoch {
			s.Loss = cmp.Or(s.Loss, r.Charter.Seed.Loss)
		}
	}
	s.Losses = cluster.OpenLosses(s.Losses)
	slices.SortStableFunc(s.Losses, func(a, b cluster.Loss) int { // of each epoch, the longest first
		return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(b.LastRevision, a.LastRevision))
	})
	if s.Log != nil && s.Backup != nil && s.Log.Epoch == s.Backup.Epoch && s.Log.History() < s.Backup.History {
		s.Log = nil // it is the abandoned history's
	}
}
