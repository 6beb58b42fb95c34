package plan

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// delayStart holds back data that looks usable but may be a clone's or a reverted disk's.
func delayStart(o Observation) (Decision, bool) {
	_, agentThere := o.reportAt(o.Process.Twin)
	switch {
	case o.Process.Twin != "" && !agentThere:
		return refuse("disk_maybe_clone", o.Process.Twin), true
	case awaitsSurvey(o):
		return wait("startup_survey"), true
	}
	return yieldElection(o)
}

// awaitsSurvey reports that an agent that has just started should hear the others before it starts etcd.
func awaitsSurvey(o Observation) bool {
	patience := ledgerPatience
	if o.Process.ListingLog {
		patience = listingPatience
	}
	return o.Process.Surveying && o.Now.Sub(o.Self.Since) < patience && (!o.quorumAnswers() || moved(o))
}

// yieldElection keeps a quorum of members that lack committed entries from running without a
// leader. Raft rules that out unless disks were reverted. They would then elect one of themselves
// and overwrite writes that another disk still holds. No timeout ends the wait: an unresponsive
// member may be running and behind, and need only this vote. Nor does one report of a quorum: it
// may be from before the reverted members went down.
//
// Members that start together would each take the first place while the other's agent is not
// listening yet. So an agent that has just started waits to hear from every voter. It also waits
// for an outdated report to be replaced, because that may lack the last entries.
func yieldElection(o Observation) (Decision, bool) {
	v := sortVoters(o)
	place := slices.IndexFunc(v.behind, func(r cluster.Report) bool { return r.PeerURL == o.Self.PeerURL })
	surveying := o.Now.Sub(o.Self.Since) < ledgerPatience
	switch {
	case v.outdated && surveying:
		return wait("startup_survey"), true
	case place < 0, len(v.behind)+len(v.silent) < v.quorum:
	case len(v.current) > 0 && place >= v.quorum-1:
		return wait("reverted_awaits_leader", join2(v.current)), true
	case len(v.current) > 0:
		return wait("startup_survey", join2(v.silent)), len(v.silent) > 0 && surveying
	case len(v.silent) == 0: // every disk is of an abandoned history, or has been given up
	case v.agentless >= v.quorum: // they have elected a leader without this vote
	case v.agentless > 0 && place+len(v.silent) < v.quorum: // no quorum forms without the disk that has the writes
	case len(v.behind) >= v.quorum:
		return refuse("reverted_member_unresponsive", "start it, or go on without it: ", recoverCommand(v.silent)), true
	default:
		return wait("disk_behind", "start one of them, or go on without them: ", recoverCommand(v.silent)), true
	}
	return Decision{}, false
}

// startedBehind reports that etcd would not have been started on what is known now, as when the
// store answers only after the startup survey. While a member with the writes responds, it is
// about to lead, and the reports may be too old to judge by.
func startedBehind(o Observation) bool {
	if !o.Process.Unled {
		return false
	}
	_, held := yieldElection(o)
	return held && len(sortVoters(o).current) == 0 || reverted(o)
}

// voterDisks sorts the last known voters by what their disks hold. Lost and damaged ones count
// only towards the quorum's size.
type voterDisks struct {
	quorum  int
	current []string         // have every committed entry that a disk may hold, or follow a leader
	behind  []cluster.Report // lack some; running and starting ones first, then by name
	silent  []string
	// agentless counts the silent ones whose etcd answers.
	agentless int
	// outdated says that a voter reports a quorum, although a quorum of the others does not.
	outdated bool
}

// withLedgerFromDisks takes the epoch and its member list from the disks, where the ledger is
// unread or has lost the epoch. etcd starts without the store, so the guard must work without it
// too. The result may hold a start back, but must never justify a recovery.
func withLedgerFromDisks(o Observation) Observation {
	if o.Disk.Epoch() > o.epoch() {
		o.Ledger, o.table = Ledger{Charter: cluster.Known(o.Disk.Stamp.Charter)}, nil
	}
	if o.Ledger.Checkpoint.Unknown() {
		members := newestHolder(o).Disk.Members
		if len(members) == 0 { // that disk's list may not have been read
			members = o.Disk.Members
		}
		o.Ledger.Checkpoint, o.table = cluster.Known(cluster.Checkpoint{Members: members}), nil
	}
	return o
}

func sortVoters(o Observation) (v voterDisks) {
	o = withLedgerFromDisks(o)
	var eligible []cluster.Report // are behind, but may lead if no disk is current
	voters, led := 0, 0
	for _, m := range o.lastMembers() {
		if m.vote != isVoter {
			continue
		}
		voters++
		switch r := m.holder; m.disk {
		case diskBehind:
			v.behind = append(v.behind, *r)
			if !r.Disk.OffHistory && !m.givenUp {
				eligible = append(eligible, *r)
			}
		case diskCurrent:
			v.current = append(v.current, r.Name)
			if r.Etcd.HasQuorum() {
				led++
			}
		case diskSilent:
			v.silent = append(v.silent, m.Label())
			if slices.ContainsFunc(o.Strangers, m.Listens) {
				v.agentless++
			}
		}
	}
	if len(v.current)+len(v.silent) == 0 {
		v.current = newestLogs(eligible)
		v.behind = slices.DeleteFunc(v.behind, func(r cluster.Report) bool { return slices.Contains(v.current, r.Name) })
	}
	starts := func(r cluster.Report) bool { return r.Etcd.Running || Code(r.Code) == codeResume }
	slices.SortFunc(v.behind, func(a, b cluster.Report) int {
		return cmp.Or(compareBools(starts(b), starts(a)), cmp.Compare(a.Name, b.Name))
	})
	v.quorum = cluster.Quorum(voters)
	v.outdated = led > 0 && voters-led >= v.quorum
	return v
}

// newestLogs picks the disks that lack least, when all were reverted, perhaps to different moments.
// One of them must lead the new history.
func newestLogs(disks []cluster.Report) (names []string) {
	for _, r := range disks {
		if !slices.ContainsFunc(disks, func(x cluster.Report) bool { return compareLastEntries(x.Disk, r.Disk) > 0 }) {
			names = append(names, r.Name)
		}
	}
	return names
}

// removedSince reports that the stored member list is newer than the node's log, and lacks its member.
// Several such disks would form a quorum under their old list.
func removedSince(o Observation, r cluster.Report) bool {
	list := o.Ledger.Checkpoint.Value()
	own := cluster.Member{ID: r.Disk.MemberID, PeerURLs: []string{r.PeerURL}}
	return holdsLog(o, r.Disk) && r.Disk.Index < list.Index && !slices.ContainsFunc(list.Members, func(m cluster.Member) bool { return lastMember{Member: m}.is(own) })
}

// knownCommit returns the highest index of the current history that the store or a disk shows
// to be committed.
func knownCommit(o Observation) (index uint64) {
	if index = o.Ledger.Checkpoint.Value().Index; o.Stored.Epoch == o.epoch() {
		index = max(index, o.Stored.Index)
	}
	for _, r := range o.answers() {
		if holdsLog(o, r.Disk) && !r.Disk.OffHistory {
			index = max(index, r.Disk.Commit)
		}
	}
	return index
}
