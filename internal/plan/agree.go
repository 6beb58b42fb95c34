package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// Each agent has its own settings, and any of them may lead. One stale file must not cost a member or
// a backup. So the rules never see this node's limits alone, but those of the voter that keeps most.

// poll is what the other voters' agents say about their settings.
type poll struct {
	voters  int
	staying []cluster.Report // of the agents that report limits, unless their members are about to go
	unheard []string         // the voters whose agents are unresponsive
}

func pollVoters(o Observation) (p poll) {
	members := KnownMembers(o)
	if len(members) == 0 {
		members = LastMembers(o)
	}
	for _, m := range cluster.Voters(members) {
		p.voters++
		r, _ := o.reportOf(m)
		machine, _ := o.View.Value().PeerAt(o.Self.Scheme, r.PeerURL)
		switch {
		case m.Listens(o.Self.PeerURL), r.Leaving, machine.State == cluster.Terminating:
		case r.Limits == nil:
			p.unheard = append(p.unheard, m.Label())
		default:
			p.staying = append(p.staying, r)
		}
	}
	return p
}

// lacksQuorum reports that too few agents are heard. If the cluster serves, a running voter's settings are then unknown.
func (p poll) lacksQuorum() bool { return p.voters-len(p.unheard) < cluster.Quorum(p.voters) }

// greatest returns the greatest value that any voter has for each of the limits in own.
func (p poll) greatest(own cluster.Limits) cluster.Limits {
	all := maps.Clone(own)
	for _, r := range p.staying {
		for flag, n := range all {
			all[flag] = max(n, r.Limits[flag])
		}
	}
	return all
}

// AgreedSettings returns the settings to decide by. o has this node's own, and their Limits.
func AgreedSettings(o Observation) Settings {
	p := pollVoters(o)
	limits := p.greatest(o.Limits)
	if keep, on := p.compaction(o.Limits[limitCompaction]); on {
		limits[limitCompaction] = keep
	}
	s := o.Settings.withLimits(limits)
	if size := p.size(o); o.IsKeeper() && o.Size() > 0 && size > o.Size() {
		s.AgreedSize = size
	}
	return s
}

// compaction returns the longest history that this node or a compacting voter keeps, and whether those
// are a quorum. A minority cannot turn compaction off, because the database would then fill its quota.
func (p poll) compaction(own int64) (keep int64, byQuorum bool) {
	all := []int64{own}
	for _, r := range p.staying {
		if n := r.Limits[limitCompaction]; n != cluster.NoLimit {
			all = append(all, n)
		}
	}
	return slices.Max(all), len(all) >= cluster.Quorum(p.voters)
}

// size is how many voters the others ask for: the present number, moved into the range of their sizes.
// So one follower keeps the cluster from shrinking, but cannot make it grow.
func (p poll) size(o Observation) int {
	var sizes []int64
	for _, r := range p.staying {
		if n, has := limitOf(o, r, limitSize); has {
			sizes = append(sizes, n)
		}
	}
	switch {
	case p.lacksQuorum() && !o.sizedByPlatform():
		return p.voters
	case len(sizes) == 0:
		return 0
	case len(p.unheard) > 0: // one of them may want fewer
		return int(min(slices.Max(sizes), int64(p.voters)))
	}
	return int(max(noLimitIsZero(slices.Min(sizes)), min(slices.Max(sizes), int64(p.voters))))
}

// sizedByPlatform reports that the size is a StatefulSet's or an Auto Scaling group's. Such agents have
// one setting, although each reads a change at its own time.
func (o Observation) sizedByPlatform() bool {
	self, _ := o.peer()
	return o.Settings.AutoSize && (o.Settings.Pods || self.Group != "")
}

// AgreedRetention returns rules that keep whatever own or another voter's rules keep.
func AgreedRetention(o Observation, own Retention) Retention {
	p := pollVoters(o)
	all := p.greatest(own.limits())
	if p.holdsRetention(o) {
		all[limitLast] = cluster.NoLimit
	}
	if maps.Equal(all, own.limits()) {
		return own
	}
	return retentionOf(all)
}

// holdsRetention reports that nothing is deleted until more agents are heard. A member that has never had
// an agent has no rules. With --backup-only an agent may be gone permanently, so only a new one waits.
func (p poll) holdsRetention(o Observation) bool {
	hadAgent := func(label string) bool { return slices.Contains(o.Ledger.Checkpoint.Value().Vetoers, label) }
	return p.lacksQuorum() && slices.ContainsFunc(p.unheard, hadAgent) && (!o.Settings.BackupOnly || o.Now.Sub(o.Self.Since) < turnAfter)
}

// discovered returns the members that this node's discovery provider lists.
func discovered(o Observation) (ids []cluster.MemberID) {
	for _, m := range o.Members.Value() {
		if mayBeAmong(o, m, o.View.Value().Peers) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// stillListedBy returns the voters whose providers list a serving member that ours has dropped. Those
// that ours has dropped too do not count: nobody updates the peers file on a machine that is to go.
func (s standing) stillListedBy(o Observation) (names []string) {
	if r, _ := o.reportOf(s.Member); !s.healthy && !r.Etcd.Healthy || !leftSource(o, s.Member) {
		return nil
	}
	for _, m := range cluster.Voters(o.Members.Value()) {
		if r, _ := o.reportOf(m); slices.Contains(r.Discovered, s.ID) && !leftSource(o, m) {
			names = append(names, r.Name)
		}
	}
	return names
}

// Disagreement describes the settings that differ between the voters, for status, or returns "". The
// leader's agent reports it. Without a quorum, a node does whose automatic recovery is held back.
func Disagreement(o Observation) string {
	p := pollVoters(o)
	if !o.IsKeeper() && (o.quorumLives() || p.greatest(o.Limits)[limitRecovery] == o.Limits[limitRecovery]) {
		return ""
	}
	var all []string
	for _, flag := range slices.Sorted(maps.Keys(o.Limits)) {
		if others := p.differing(o, flag); len(others) > 0 {
			all = append(all, "--"+flag+" is "+flagValue(flag, o.Limits[flag])+" on "+o.Self.Name+", but "+strings.Join(others, ", "))
		}
	}
	for _, s := range survey(o).voters {
		if by := s.stillListedBy(o); len(by) > 0 {
			all = append(all, "--peers lists "+s.Label()+" on "+strings.Join(by, ", ")+", but not on "+o.Self.Name)
		}
	}
	switch {
	case len(all) > 0:
		return "the voters' settings differ, which can hold back removals and deletions: " + strings.Join(all, "; ") + ". Give every voter the same settings"
	case o.Settings.AgreedSize > 0:
		return "no voter is removed for --size until a majority's agents confirm it: start or upgrade those on " + strings.Join(p.unheard, ", ")
	}
	return ""
}

// differing returns the other values of a flag, each with its node.
func (p poll) differing(o Observation, flag string) (values []string) {
	for _, r := range p.staying {
		if n, has := limitOf(o, r, flag); has && n != o.Limits[flag] {
			values = append(values, flagValue(flag, n)+" on "+r.Name)
		}
	}
	slices.Sort(values)
	return values
}

// limitOf returns another agent's value of a flag, if it has one of its own.
func limitOf(o Observation, r cluster.Report, flag string) (n int64, has bool) {
	if flag == limitSize && o.sizedByPlatform() && r.SizedByPlatform {
		return 0, false
	}
	n, has = r.Limits[flag]
	return n, has
}
