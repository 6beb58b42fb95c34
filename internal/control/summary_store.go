package control

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// storeTrouble says that the store does not answer, and since when. The agent that ships the Raft log
// notices first, while there is something to ship. The leader's agent looks now and then. An agent that
// cannot ship does not count while another can.
func storeTrouble(reports []cluster.Report, leader cluster.Report) sighting {
	var by cluster.Report
	for _, r := range reports {
		switch l := r.Log; {
		case l == nil || !l.Shipping || l.Hole:
		case l.Unable == "" && shipsBeside(r, leader):
			return storeFault(leader, leader.Care.Store, "requests of the leader's agent to the store have failed since %s, so snapshots and member replacement can stop; %s still uploads the log",
				clock(leader.Care.StoreSince), r.Name).saying(leaderLacksStore.since(leader.Care.StoreSince))
		case l.Unable == "":
			return leaderOnStore(leader)
		case by.Log == nil:
			by = r
		}
	}
	if by.Log == nil {
		return leaderOnStore(leader)
	}
	since := by.Log.Failing
	if stored := by.Log.End.At; stored.After(since) && by.Log.End.Number > 0 && !since.IsZero() {
		since = stored
	}
	if since.IsZero() { // the store is not to blame
		return storeFault(by, by.Log.Unable, "the Raft log is not being backed up").saying(logUnsent)
	}
	state, plain := "unavailable", storeDown
	if by.Log.UnableKind.FullStore != "" {
		state, plain = "full", storeFull
	}
	return storeFault(by, by.Log.Unable, "the store has been %s since %s, so backups are not being written", state, clock(since)).saying(plain.since(since))
}

// storeFault ends its reason with the node that reports it. Commands of 0.4.0 look for that.
func storeFault(by cluster.Report, cause, format string, args ...any) sighting {
	reason := fmt.Sprintf(format, args...) + ": " + cause + " (reported by " + by.Name + ")"
	return seen(CodeStoreFailing, reason, cause).on(by.Name)
}

// shipsBeside reports that a follower has stored log well after the store began to fail the leader's agent.
func shipsBeside(shipper, keeper cluster.Report) bool {
	const wellAfter = 10 * time.Second
	onlyStoreFails := keeper.Care.Store != "" && keeper.Copy == nil // a second store takes the log in an outage too
	return onlyStoreFails && shipper.Name != keeper.Name && shipper.Log.End.At.After(keeper.Care.StoreSince.Add(wellAfter))
}

func leaderOnStore(leader cluster.Report) sighting {
	fault := func(plain words, format string) sighting {
		since := leader.Care.StoreSince
		return storeFault(leader, leader.Care.Store, format, clock(since)).saying(plain.since(since))
	}
	switch {
	case leader.Care.Store == "":
		return sighting{}
	case leader.Copy != nil && leader.Copy.Late == "":
		return fault(copyStandsIn, "the store has been unavailable since %s, so backups go to the second store and members are not replaced")
	case leader.LedgerApart:
		return fault(ledgerDown, "requests to the ledger have failed since %s, so member replacement and recovery can stop")
	}
	return fault(storeDown, "the store has been unavailable since %s, so backups are not being written")
}

// noteStoreChange takes what a change of store explains out of Lacks.
func (s *Status) noteStoreChange(reports []cluster.Report, leader cluster.Report) {
	if leader.StoreUse.Changed {
		s.StoreChange, s.Lacks = s.Lacks, ""
	}
	users := map[string][]string{}
	for _, r := range reports {
		if r.StoreUse.OtherStore(reports) != "" {
			users[r.StoreUse.Name] = append(users[r.StoreUse.Name], r.Name)
		}
	}
	var uses []string
	for _, name := range slices.Sorted(maps.Keys(users)) {
		slices.Sort(users[name])
		uses = append(uses, name+" on "+strings.Join(users[name], ", "))
	}
	if uses != nil {
		s.StoreChange = s.note(seen(CodeStoreChanged, "the agents use different stores: "+strings.Join(uses, "; "), uses...).saying(storesDiffer))
	}
}

// ForbidsOverwrites begins a node's notice about such a store. 0.4.0 looks for it, so it never changes.
const ForbidsOverwrites = "the store forbids overwrites: "

// Notice returns the first notice of that kind on any node, or "".
func (s Status) Notice(kind cluster.FaultKind) string {
	for _, n := range s.Nodes {
		if i := slices.Index(n.NoticeKinds, kind); i >= 0 && i < len(n.Notices) {
			return n.Notices[i]
		}
	}
	return ""
}

// clock is a time for people; it stays the same while the trouble does.
func clock(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// noteBackups adds what the reports say about backups that have stopped, grow or lost writes.
func (s *Status) noteBackups(reports []cluster.Report, leader cluster.Report) {
	s.Unpruned, s.Fatal = leader.Unpruned, cluster.FirstFatal(reports)
	s.noteRanges(reports, leader)
	s.BackupsUnread = s.Backup == nil && len(reports) > 0 && !slices.ContainsFunc(reports, func(r cluster.Report) bool { return !r.BackupsUnread })
	s.KeysChanged, s.KeysReach = leader.KeysChanged, leader.KeysReach
	if leader.Diverged != "" {
		reason := "the cluster's history has diverged from the stored one: " + leader.Diverged + "; new writes are not backed up until the next full snapshot"
		s.Diverged = s.note(seen(CodeHistoryDiverged, reason, leader.Diverged))
	}
	for _, r := range reports {
		if r.Log != nil && r.Log.Stopped != "" && s.ShippingStopped == "" {
			s.ShippingStopped = s.note(seen(CodeShippingStopped, "log shipping has stopped: "+r.Log.Stopped, r.Log.Stopped))
		}
		if r.BackupFails != "" && s.BackupFails == "" {
			reason := fmt.Sprintf("snapshots fail on %s: %s", r.Name, r.BackupFails)
			s.BackupFails = s.note(seen(CodeSnapshotsFailing, reason, r.BackupFails).on(r.Name))
		}
		if r.Untested != "" && s.Untested == "" {
			reason := fmt.Sprintf("restore tests fail on %s, so the backups may not be restorable: %s", r.Name, r.Untested)
			s.Untested = s.note(seen(CodeRestoreTestFailing, reason, r.Untested).on(r.Name))
		}
		if r.StoreUnfit != "" && s.StoreUnfit == "" {
			reason := fmt.Sprintf("automatic recovery is off: %s (reported by %s; restart that agent once the store is fixed)", r.StoreUnfit, r.Name)
			s.StoreUnfit = s.note(seen(CodeStoreUnconditional, reason, r.StoreUnfit).on(r.Name))
		}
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
