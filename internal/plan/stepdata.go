package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Voter is a voting member and its agent.
type Voter struct {
	ID    cluster.MemberID
	Name  string
	Agent string // its URL; empty: it has not reported lately
}

// Voters are those whose client requests are held during a leadership transfer.
type Voters struct {
	Leader cluster.MemberID
	All    []Voter // empty: the member list is not known
}

// Machine is the subject of a request to the cloud.
type Machine struct {
	Peer *cluster.Peer // nil: it is not among the discovered peers
	At   time.Time     // when the request was decided
}

// WithStepData returns d with the facts that its steps need, so that acting reads no observation.
// Decide and Shutdown have called it. It changes no step's String.
func WithStepData(o Observation, d Decision) Decision {
	d.Steps = slices.Clone(d.Steps)
	for i, s := range d.Steps {
		d.Steps[i] = o.withData(s)
	}
	if d.Verb == VerbTurn && len(d.Steps) > 0 {
		d.Resumes = o.etcdAfterTurn()
	}
	return d
}

func (o Observation) withData(step Step) Step {
	e := o.Etcd.Value()
	switch s := step.(type) {
	case WriteCharter:
		s.Permit, s.DiskID = PermitOf(o), o.Disk.ID
		s.Permit.Alive = s.Permit.Alive || s.Charter.Seed.Rewinds() && o.IsKeeper()
		return s
	case RewriteCharter:
		if overtakesLedger(o) {
			s.Permit = new(PermitOf(o))
			s.Permit.Claims = s.Permit.Claims[:1]
		}
		return s
	case SeedFromSurvivor:
		s.Etcd = ChooseEtcd(o, StartEtcd{State: "resume"})
		return s
	case WriteStartedMark:
		s.DiskID, s.At = o.Disk.ID, o.Now
		return s
	case StartEtcd:
		if s.Etcd = ChooseEtcd(o, s); o.Ledger.Charter.Known() && !o.ledgerUnread() && isDeparture(o) {
			s.Permit = new(PermitOf(o))
		}
		return s
	case TakeTurn:
		s.Runs, s.Size, s.MembersAge = versionOf(e), e.DBSize, confirmedAge(o)
		return s
	case SetDataAside:
		s.At, s.Damage, s.Disk = o.Now, o.Disk.Damage, o.diskToCheck()
		s.Fatal = o.Process.Fatal.Index > 0 || o.Ledger.Charter.Value().Seed.Dropped().Index > 0
		return s
	case WriteReadyMark:
		s.At = o.Now
		return s
	case WriteCheckpoint:
		s.Epoch, s.Term, s.Index, s.At, s.Site, s.Volumes = o.epoch(), e.Term, e.Index, o.Now, siteToStore(o), volumes(o, s.Members)
		s.BackupOnly, s.Adoption, s.Replaces = backupOnlyAmong(o, s.Members), adoptionToStore(o), o.Ledger.Checkpoint.Value()
		s.MutualTLS = o.Settings.Protection.MutualTLS
		return s
	case PlanRemoval:
		s.At = o.Now
		return s
	case RemoveMember:
		s.Leader, s.Serving = e.MemberID, o.servingAs(s.ID)
		return s
	case TransferLeadership:
		s.Voters = VotersOf(o)
		return s
	case CompareHashes:
		return CompareHashes{Voters: cluster.Voters(o.Members.Value()), Alarms: e.Alarms, Away: survey(o).unhealthyVoters()}
	case Defragment:
		s.ClientURL = o.clientURLOf(s.ID)
		if o.Settings.Care.CompactKeep > 0 && !o.mayFree(s.ID) { // relieve has relied on the member's last known size
			if s.ID != e.MemberID {
				e = o.Probes[s.ID].State
			}
			s.Unless = int64(roomBelow * float64(quota(e)))
		}
		return s
	case DefragmentData:
		return DefragmentData{InUse: e.DBInUse}
	}
	return o.withMachine(step)
}

func (o Observation) withMachine(step Step) Step {
	switch s := step.(type) {
	case HoldMachine:
		s.On = o.machineNamed(s.Name)
		return s
	case ReleaseMachine:
		s.On = o.machineNamed(s.Name)
		return s
	case CondemnMachine:
		s.On = o.machineNamed(s.Name)
		return s
	case AnnounceReady:
		return AnnounceReady{As: s.As, On: o.machineNamed(o.Self.Name)}
	}
	return step
}

func (o Observation) machineNamed(name string) Machine {
	if p, found := o.View.Value().Peer(name); found {
		return Machine{&p, o.Now}
	}
	return Machine{At: o.Now}
}

func (o Observation) clientURLOf(id cluster.MemberID) string {
	m, _ := cluster.ByID(o.Members.Value(), id)
	return m.Endpoint(o.Self.PeerURL)
}

// diskToCheck is what is known of data that is about to be quarantined and may hold lost writes.
func (o Observation) diskToCheck() *cluster.Disk {
	d := o.Disk
	replaced := d.State != cluster.DiskData && SeesQuorumOf(o, d.Epoch()) // its own quorum has every write
	if d.Stamp == nil || replaced {
		return nil
	}
	d.Aside, d.Spent = nil, nil
	return &d
}

// VotersOf returns the voters, as the leader's agent knows them.
func VotersOf(o Observation) Voters {
	v := Voters{Leader: o.Etcd.Value().MemberID}
	for _, m := range cluster.Voters(o.Members.Value()) {
		r, _ := cluster.First(o.Reports, func(r cluster.Report) bool { return r.Etcd.MemberID == m.ID })
		v.All = append(v.All, Voter{ID: m.ID, Name: m.Label(), Agent: r.Agent})
	}
	return v
}

// servingAs returns the other nodes that report a healthy voter with that ID.
func (o Observation) servingAs(id cluster.MemberID) (all []Voter) {
	for _, r := range o.Reports {
		if r.Etcd.MemberID == id && r.Etcd.Healthy && !r.Etcd.Learner {
			all = append(all, Voter{id, r.Name, r.Agent})
		}
	}
	return all
}

func (h house) unhealthyVoters() (ids []cluster.MemberID) {
	for _, s := range h.voters {
		if !s.healthy {
			ids = append(ids, s.ID)
		}
	}
	return ids
}
