package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Report returns what a node with this observation and decision tells the other agents. The
// agent and the simulator both use it. The agent adds its addresses, the state of its
// background work, and text for people.
//
// The caller must record the members in Disowns as used before it publishes the report.
func Report(o Observation, d Decision) cluster.Report {
	o = o.withAnswers()
	r := o.answers()[0]
	r.At, r.Launched, r.Join, r.Joining = o.Now, o.Self.Since, o.Settings.Join, Claim(o).Joining
	r.Ready, _ = Readiness(o)
	r.Etcd.Running, r.Etcd.Foreign = o.Process.Running, o.Process.Foreign
	r.Stale, r.Restarting, r.Reconnecting = onReportClock(o.Process.Stale, o.Now), d.StopsEtcd(), o.Process.Reconnecting
	r.Reason, r.Code, r.Steps, r.GiveUp = d.Line(), string(d.Code), d.StepNames(), d.giveUp
	r.Members, r.Blocked = o.Members.Value(), blocked(o, d)
	if r.Keeper = o.IsKeeper(); r.Keeper {
		r.Invitations, r.Drains, r.Parting, r.Volumes = o.Invitations, Drains(o), Parting(o), o.Ledger.Checkpoint.Value().Volumes
	}
	if r.Fatal.Index > 0 {
		r.Fatal = withRemedy(o, r.Fatal)
	}
	r.ViewHash, r.Unprotected = ViewHash(o.View.Value()), o.Settings.Protection.Open
	r.Adoption, r.Owners = o.Adoption, o.seenHere()
	r.Limits, r.SizedByPlatform, r.Discovered = o.Limits, o.sizedByPlatform(), discovered(o)
	self, _ := o.peer()
	r.PeerID, r.Doomed, r.Uneasy = self.ID, o.Machines.Doomed, o.Machines.Uneasy
	r.Charter, r.Grant, r.Stored = ifKnown(o.Ledger.Charter), ifKnown(o.Ledger.Grant), o.Stored
	r.Roll, r.Rolled, r.RollFailed = ifKnown(o.Ledger.Roll), o.Process.Rolled.Number, o.Process.Rolled.Failed
	r.Lock, r.Verdict = ifKnown(o.Ledger.Lock), ifKnown(o.Ledger.Verdict)
	o.Process.reportVersions(&r)
	if r.Etcd.Version == "" {
		r.LastEtcd = o.Process.LastRun.Version
	}
	r.Care, r.Successor, r.LedgerApart, r.Stranger = reportedCare(o), o.Successor, o.Settings.LedgerApart, isStranger(o)
	r.Vetoes, r.EndsReverted, r.FollowsEpochEtcd, r.SendsKinds = true, true, true, true
	return r
}

// reportVersions adds which etcd versions this node and its data allow.
func (p Process) reportVersions(r *cluster.Report) {
	r.Offers, r.Unusable = p.Offers, p.Unusable
	r.V2, r.Elder, r.ElderUnread = p.V2, p.Elder, p.ElderUnread
}

func reportedCare(o Observation) cluster.Care {
	c := o.Care.Own
	c.Hashes, c.Unburdened, c.Relief = o.Care.Hashes, o.Care.Unburdened, o.Care.Relief
	c.Placed, c.LeaderZones = o.Care.Placed, o.Settings.LeaderZones
	if o.Members.Known() {
		c.Torn = Torn(o)
	}
	for _, ails := range Ailments(o) {
		c.Ails = append(c.Ails, ails.Ailment)
	}
	return c
}

// onReportClock expresses s.Since on the clock that stamps the report. Others subtract the two,
// and a clock that was set back in between would delay every planned restart.
func onReportClock(s cluster.Stale, now time.Time) cluster.Stale {
	if s.Why != "" {
		s.Since = now.Add(-now.Sub(s.Since))
	}
	return s
}

func ifKnown[T any](f cluster.Fact[T]) *T {
	if !f.Known() {
		return nil
	}
	return new(f.Value())
}

// StopsEtcd reports that one of the steps stops etcd.
func (d Decision) StopsEtcd() bool { return slices.Contains(d.Steps, Step(StopEtcd{})) }

// Readiness reports whether this node is a voter in a healthy cluster, or why not.
func Readiness(o Observation) (ready bool, whyNot string) {
	e := o.Etcd.Value()
	switch {
	case !o.Process.Running:
		return false, "etcd is not running"
	case o.OfAnother():
		return false, "its data belongs to another cluster"
	case !o.Etcd.Known():
		return false, "etcd does not answer"
	case e.Denied && o.Process.Unreached: // a pod that never logged in: this stops an update to a wrong password
		return false, "etcd rejects this agent's credentials; check --etcd-user and --etcd-password-file"
	case !e.HasQuorum(): // a member serves its clients whether or not its agent can log in
		return false, "etcd has no leader"
	case e.Learner:
		return false, "this member is a learner"
	case Stuck(o):
		return false, "etcd serves reads, but its writes do not commit"
	case e.Slow && slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return r.Etcd.ClusterID == e.ClusterID && r.ServesPromptly() }):
		return false, "etcd responds slowly, and another member does not"
	case o.Ledger.Charter.Known() && o.Ledger.Ready.Absent() && !o.leaderWasReady():
		return false, "the epoch is not ready: waiting for a majority of its initial members to vote"
	case AwaitsAuth(o):
		return false, "--etcd-enable-auth is set, and etcd's authentication is not on yet"
	case o.Process.Unreached:
		return false, "the other voters have not all connected to this pod's new address"
	}
	return true, ""
}

// leaderWasReady reports that the store must have lost the epoch's ready mark: the leader is ready,
// and has a snapshot of the epoch, which follows the mark.
func (o Observation) leaderWasReady() bool {
	return slices.ContainsFunc(o.Reports, func(r cluster.Report) bool {
		return r.Keeper && r.Ready && r.Backup != nil && r.Backup.Epoch == o.epoch()
	})
}
