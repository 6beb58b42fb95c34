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

// storeTrouble is that the store does not answer, and since when; empty: nobody
// says so. Who ships the raft log notices first, while there is something to ship;
// the keeper looks now and then. One that cannot ship is no trouble while another can.
func storeTrouble(reports []cluster.Report, keeper cluster.Report) string {
	var by cluster.Report
	for _, r := range reports {
		switch l := r.Log; {
		case l == nil || !l.Shipping || l.Hole:
		case l.Unable == "" && shipsBeside(r, keeper):
			return fmt.Sprintf("requests of the leader's agent to the store have failed since %s, so snapshots and member replacement can stop; %s still uploads the log: %s (reported by %s)",
				clock(keeper.Care.StoreSince), r.Name, keeper.Care.Store, keeper.Name)
		case l.Unable == "":
			return keeperOnStore(keeper)
		case by.Log == nil:
			by = r
		}
	}
	if by.Log == nil {
		return keeperOnStore(keeper)
	}
	since := by.Log.Failing
	if stored := by.Log.End.At; stored.After(since) && by.Log.End.Number > 0 && !since.IsZero() {
		since = stored
	}
	if since.IsZero() { // the store is not to blame
		return fmt.Sprintf("the Raft log is not being backed up: %s (reported by %s)", by.Log.Unable, by.Name)
	}
	state := "unavailable"
	if by.Log.UnableKind.FullStore != "" {
		state = "full"
	}
	return fmt.Sprintf("the store has been %s since %s, so backups are not being written: %s (reported by %s)", state, clock(since), by.Log.Unable, by.Name)
}

// shipsBeside reports that a follower has stored log well after the store began to fail the leader's agent.
func shipsBeside(shipper, keeper cluster.Report) bool {
	const wellAfter = 10 * time.Second
	onlyStoreFails := keeper.Care.Store != "" && keeper.Copy == nil // a second store takes the log in an outage too
	return onlyStoreFails && shipper.Name != keeper.Name && shipper.Log.End.At.After(keeper.Care.StoreSince.Add(wellAfter))
}

func keeperOnStore(k cluster.Report) string {
	switch {
	case k.Care.Store == "":
		return ""
	case k.Copy != nil && k.Copy.Late == "":
		return fmt.Sprintf("the store has been unavailable since %s, so backups go to the second store and members are not replaced: %s (reported by %s)", clock(k.Care.StoreSince), k.Care.Store, k.Name)
	case k.LedgerApart:
		return fmt.Sprintf("requests to the ledger have failed since %s, so member replacement and recovery can stop: %s (reported by %s)", clock(k.Care.StoreSince), k.Care.Store, k.Name)
	}
	return fmt.Sprintf("the store has been unavailable since %s, so backups are not being written: %s (reported by %s)", clock(k.Care.StoreSince), k.Care.Store, k.Name)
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
		s.StoreChange = "the agents use different stores: " + strings.Join(uses, "; ")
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
		s.Diverged = "the cluster's history has diverged from the stored one: " + leader.Diverged + "; new writes are not backed up until the next full snapshot"
	}
	for _, r := range reports {
		if r.Log != nil && r.Log.Stopped != "" && s.ShippingStopped == "" {
			s.ShippingStopped = "log shipping has stopped: " + r.Log.Stopped
		}
		if r.BackupFails != "" && s.BackupFails == "" {
			s.BackupFails = fmt.Sprintf("snapshots fail on %s: %s", r.Name, r.BackupFails)
		}
		if r.Untested != "" && s.Untested == "" {
			s.Untested = fmt.Sprintf("restore tests fail on %s, so the backups may not be restorable: %s", r.Name, r.Untested)
		}
		if r.StoreUnfit != "" && s.StoreUnfit == "" {
			s.StoreUnfit = fmt.Sprintf("automatic recovery is off: %s (reported by %s; restart that agent once the store is fixed)", r.StoreUnfit, r.Name)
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

// DescribeLoss is a loss with the next step.
func DescribeLoss(l cluster.Loss) string {
	if l.ByOwner {
		return l.String() + ". Once etcd has the right data, run `quorate acknowledge`"
	}
	return l.WithNextStep() + "; salvage what you need, then run `quorate acknowledge`"
}
