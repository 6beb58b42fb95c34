package status

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Summarize makes one status of the reports of all agents that answer, the
// teller's own first. members is the best member list at hand.
func Summarize(name string, size int, reports []cluster.Report, members []cluster.Member, now time.Time) Status {
	s := Status{Cluster: name, Size: size, At: now}
	reports = withoutStaleHealth(reports)
	s.Lock, s.Backup, s.Epoch = newest(reports, now)
	s.BackupOnly = slices.ContainsFunc(reports, func(r cluster.Report) bool { return r.BackupOnly })
	s.Roll, s.Unprotected = newestRoll(reports), unprotected(reports)
	if s.Backup != nil {
		s.BackupAge = now.Sub(s.Backup.At)
	}
	s.Log, s.Conversion = logEnd(reports), conversionOf(reports, members)
	leader, found := Leading(reports)
	checked := freshChecks(reports, now)
	p := checked.prove(prove(name, reports, members, s.Epoch, now), members)
	s.Proven = p.stands || denied(name, reports, now)
	s.Starting = hasJustStarted(reports) && len(members) == 0
	seen, refusing := map[string]bool{}, 0
	for _, m := range members {
		n := memberNode(m, reports, leader, found)
		if n.Health == unheard {
			s.Starting = s.Starting || hasJustStarted(reports)
			if s.BackupOnly {
				withoutAgent(&n, m, p, checked[m.ID], reports)
			} else {
				s.speakFor(&n, m, p, reports, !found)
			}
		}
		if n.Stall != "" && !found && p.leads(m) {
			n.Role = "leader"
		}
		seen[n.Agent] = n.Agent != ""
		s.Nodes = append(s.Nodes, n)
		if m.Learner {
			continue
		}
		s.Voters++
		switch n.Health {
		case "healthy":
			s.Healthy++
		case refuses:
			refusing++
		case NotChecked:
			s.Unchecked++
		}
		if n.Role == "leader" {
			s.Leader = n.Name
		}
	}
	outside := slice.Where(reports, func(r cluster.Report) bool { return !seen[r.Agent] && r.Cluster == name })
	s.Nodes = append(s.Nodes, slice.Map(outside, outsider)...)
	markTurns(&s, reports)
	slices.SortFunc(s.Nodes, func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
	for i, n := range s.Nodes {
		for _, a := range leader.Care.Ails {
			if a.Member == n.MemberID && n.Health != NotChecked && !(n.Health == "healthy" && plan.Passes(a.Kind)) {
				s.Nodes[i].Ailment, s.Nodes[i].Ails = a.Kind, a.Kind+": "+a.Why
			}
		}
	}
	s.BlockedPorts = blockedPorts(members, reports, now)
	s.explainBadLinks()
	f := facts{Status: &s, reports: reports, leader: leader, led: found, leaderID: p.leader, store: storeTrouble(reports, leader)}
	s.noteBackups(reports, leader)
	f.noteStores()
	s.EtcdChanged, s.Restored = etcdChange(reports, s.Epoch), restored(reports, s.Epoch)
	s.Tolerance = linkedTolerance(members, reports, cluster.Tolerance(s.Voters, s.Healthy+s.Vouched+refusing))
	if s.Proven {
		s.Tolerance = max(s.Tolerance, 0) // who is not heard of makes up a quorum with the others
	}
	f.judge()
	if s.State != NoQuorum {
		s.Fatal = cluster.FatalEntry{}
		s.SlowRequests = s.slowRequests(name, reports) // without quorum every request is slow, and no client is the cause
	}
	if s.BackupOnly {
		s.judgeSource(checked, reports)
		s.judgeBackupOnly(reports)
	}
	return s
}

// withoutStaleHealth takes back what stalled nodes said of their health before they stalled.
func withoutStaleHealth(reports []cluster.Report) []cluster.Report {
	reports = slices.Clone(reports)
	for i := range reports {
		if r := &reports[i]; r.Stall != "" {
			r.Keeper, r.Etcd.Healthy, r.Etcd.Denied, r.Reason = false, false, false, "before the stall: "+r.Reason
		}
	}
	return reports
}

// Leading is the report of the agent beside the leader of the newest term.
func Leading(reports []cluster.Report) (k cluster.Report, found bool) {
	for _, r := range reports {
		if r.Keeper && r.Etcd.Healthy && (!found || r.Etcd.Term > k.Etcd.Term) {
			k, found = r, true
		}
	}
	return k, found
}

// logEnd is the furthest end of the stored log that anybody knows of.
func logEnd(reports []cluster.Report) (end *cluster.LogEnd) {
	for _, r := range reports {
		if r.Log != nil && r.Log.End.Number > 0 && (end == nil || end.Before(r.Log.End)) {
			end = &r.Log.End
		}
	}
	return end
}

func newest(reports []cluster.Report, now time.Time) (lock *cluster.Lock, backup *cluster.Backup, epoch cluster.Epoch) {
	for _, r := range reports {
		if l := r.Lock; l != nil && (lock == nil || l.Number > lock.Number) {
			lock = l
		}
		if b := r.Backup; b != nil && (backup == nil || cluster.CompareBackups(*b, *backup) > 0) {
			backup = b
		}
		if r.Charter != nil {
			epoch = max(epoch, r.Charter.Epoch)
		}
	}
	if lock != nil && !lock.Held(now) {
		lock = nil
	}
	return lock, backup, epoch
}

func memberNode(m cluster.Member, reports []cluster.Report, leader cluster.Report, found bool) Node {
	n := Node{Name: m.Label(), MemberID: m.ID, Client: m.Endpoint(""), Role: "voter", Health: unheard, Doing: "its agent does not respond"}
	if len(m.PeerURLs) > 0 {
		n.Host = m.PeerURLs[0]
	}
	if m.Learner {
		n.Role = "learner"
	}
	leaderID := leader.Etcd.MemberID
	if leader.BackupOnly { // it may stand in for a leader without an agent
		leaderID = leader.Etcd.Leader
	}
	if found && leaderID == m.ID {
		n.Role = "leader"
	}
	i := slices.IndexFunc(reports, func(r cluster.Report) bool {
		return r.Etcd.Running && r.Etcd.MemberID == m.ID && m.ID != 0 || !r.Etcd.Running && r.Disk.MemberID == m.ID && m.ID != 0
	})
	if i < 0 {
		i = slices.IndexFunc(reports, func(r cluster.Report) bool { return m.Listens(r.PeerURL) && !slices.Contains(r.Disowns, m.ID) })
	}
	if i < 0 {
		if i = slices.IndexFunc(reports, func(r cluster.Report) bool { return m.Listens(r.PeerURL) }); i >= 0 {
			fill(&n, reports[i]) // its agent responds, without this member's data
			n.Health = "down"
		}
		return n
	}
	r := reports[i]
	fill(&n, r)
	switch {
	case r.Stall != "":
		n.Health = "stalled"
	case r.Etcd.Healthy && r.Etcd.MemberID == m.ID && (r.Care.Stuck || leader.Care.Stuck):
		n.Health = stuck
	case r.Etcd.Healthy && r.Etcd.MemberID == m.ID && r.RefusesClients != "":
		n.Health, n.RefusesClients = refuses, r.RefusesClients
	case r.Etcd.Healthy && r.Etcd.MemberID == m.ID:
		n.Health = "healthy"
	case r.Etcd.Denied:
		n.Health = "denied"
	case r.Etcd.Running:
		n.Health = "no leader"
	default:
		n.Health = "down"
	}
	if found && r.Etcd.Applied > 0 && leader.Etcd.Index > r.Etcd.Applied { // an etcd that has ended does not tell
		n.Lag = leader.Etcd.Index - r.Etcd.Applied
	}
	return n
}

func outsider(r cluster.Report) Node {
	n := Node{Role: "spare", Health: "idle"}
	if r.Disk.State == cluster.DiskData || r.Disk.CloneOf != "" {
		n.Role, n.Health = "outsider", "down"
	}
	if r.Etcd.Running {
		n.Health = "no leader"
	}
	fill(&n, r)
	return n
}

func fill(n *Node, r cluster.Report) {
	n.Name, n.Host, n.Client, n.Agent = r.Name, r.Host, r.Client, r.Agent
	n.Zone, n.Fsync, n.Slow, n.Loading = r.Zone, r.Care.Fsyncs.Median, r.Etcd.Slow, r.Care.Loading
	n.Epoch, n.DBSize, n.Etcd, n.Quorate = r.Disk.Epoch(), r.Etcd.DBSize, r.Etcd.Version, r.Version
	n.Foreign, n.Unheld, n.FlagsRefused, n.Unrenewed = r.Etcd.Running && r.Etcd.Foreign, r.Unheld, r.FlagsRefused, r.Unrenewed
	n.PID, n.Restarts, n.Doing, n.Since, n.Error, n.Alarms = r.Etcd.PID, r.Etcd.Restarts, r.Reason, r.Since, r.LastError, nil
	n.LastExit, n.Damage, n.CloneOf, n.Stall = r.LastExit, r.Disk.Damage, r.Disk.CloneOf, r.Stall
	n.Code, n.DiscoveryError, n.DNSError = plan.Code(r.Code), r.DiscoveryError, r.DNSError
	n.Notices, n.NoticeKinds, n.GiveUp, n.Heartbeat = r.Notices, r.NoticeKinds, r.GiveUp, r.Heartbeat
	n.Unavailable, n.PeerRejects, n.StoreError, n.FailingJobs = r.Unavailable, r.PeerRejects, r.StoreError, r.FailingJobs
	n.AdoptedFlags, n.Stopping, n.CannotStart = r.AdoptedFlags, r.Restarting && !r.Ready, r.CannotStart
	n.StoreFails = r.Care.Ledger.FailsFor >= storeFailsAfter
	n.DiskFull = r.Care.Room > 0 && r.Care.Room < walFileSize
	n.Alarms = append(n.Alarms, slice.Without(r.Etcd.Errors, []string{noLeader})...) // health says so already
}

// storeFailsAfter is how long the ledger must have failed a node, before status says so.
const storeFailsAfter = 30 * time.Second

// walFileSize is what etcd allocates for each WAL file. It exits if it cannot.
const walFileSize = 64_000_000

// unheard is the health of a member whose agent does not answer.
const unheard = "silent"

// refuses is the health of a member that votes, and accepts no new clients.
const refuses = "refusing"

// stuck is the health of a member that serves reads, and whose writes do not commit.
const stuck = "stuck"

// noLeader is etcd's error of that name, in the errors of its own status.
const noLeader = "etcdserver: no leader"
