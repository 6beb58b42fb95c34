package plan

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Step is one thing to do. Only agent/act.go does it; a failed step ends the
// round, and the next round looks again. Each kind has a row in stepKinds.
type Step interface {
	// String is Kind{arguments}. Journals hold it, so it never changes.
	String() string
}

// The steps, in the order of a cluster's life. A rule sets the fields that say what to do, and
// WithStepData copies the facts that are needed to do it into those tagged `json:"-"`.
type (
	// WriteCharter writes the bootstrap record, create-if-absent. Losing is no failure.
	WriteCharter struct {
		Charter cluster.Charter
		Permit  Permit `json:"-"`
		DiskID  string `json:"-"` // of a survivor, which writes its start record at once
	}
	// RewriteCharter writes it, and what belongs to it, into a ledger that has lost it.
	RewriteCharter struct {
		Charter cluster.Charter
		Permit  *Permit `json:"-"` // nil: the ledger is empty
	}
	// GrantCharter persists our consent to a proposal, without a store.
	GrantCharter struct{ Charter cluster.Charter }
	// RestoreSeed restores the charter's backup into the staging directory.
	RestoreSeed struct{ Charter cluster.Charter }
	// SeedFromSurvivor makes the staging directory out of our own data, WAL included.
	SeedFromSurvivor struct {
		Charter cluster.Charter
		Etcd    EtcdChoice `json:"-"`          // replays the WAL
		Last    uint64     `json:",omitempty"` // the last entry to apply; 0: the whole log
	}
	// WriteStartedMark says in the ledger that our disk is about to vote.
	WriteStartedMark struct {
		Epoch  cluster.Epoch
		DiskID string    `json:"-"`
		At     time.Time `json:"-"`
	}
	// InstallSeed moves the staged seed into the data directory. Before
	// that it records that the founder's identity is spent: the seed lies here
	// once, and a data directory that is lost later must not be made anew.
	InstallSeed struct {
		Epoch  cluster.Epoch
		Spends string
	}
	// StartEtcd starts the process. State is etcd's: new, existing, or resume
	// when the data directory says all.
	StartEtcd struct {
		State   string
		Initial string // --initial-cluster; empty on resume
		Token   string
		Spends  string // identity that this start uses up; empty on resume
		Charter cluster.Charter
		// Version is the one that a roll wants; zero: the one that ran last here.
		// Roll is the entry for which this start counts; 0: for none.
		Version cluster.Version `json:",omitzero"`
		Roll    uint64          `json:",omitzero"`
		Etcd    EtcdChoice      `json:"-"` // the one that starts
		Permit  *Permit         `json:"-"` // nil: it is no departure
	}
	// TakeTurn records, before etcd is stopped for a roll, that the next start is
	// the first as what the roll wants.
	TakeTurn struct {
		Roll uint64
		Runs cluster.Version `json:"-"` // zero: etcd does not tell
		Size int64           `json:"-"` // of the database
		// MembersAge is that of the member list on which the restart was decided.
		MembersAge time.Duration `json:"-"`
	}
	// StopEtcd stops the process and waits.
	StopEtcd struct{}
	// SetDataAside moves the data out of its directory; nothing is deleted.
	SetDataAside struct {
		Label  string
		At     time.Time     `json:"-"`
		Damage string        `json:"-"`
		Disk   *cluster.Disk `json:"-"` // kept with the data, to find lost writes; nil: it can hold none
		Fatal  bool          `json:"-"` // etcd has crashed on an entry of this data
	}
	// MarkClone records that the data is a copy of the member at that peer URL.
	MarkClone struct{ Of string }
	// AdoptData stamps data that quorate did not make.
	AdoptData struct{ Charter cluster.Charter }

	// EnableAuth adds etcd's root user and enables authentication.
	EnableAuth struct{}
	// WriteReadyMark says that the epoch has lived.
	WriteReadyMark struct {
		Epoch cluster.Epoch
		At    time.Time `json:"-"`
	}
	// WriteCheckpoint copies the member list to the store.
	WriteCheckpoint struct {
		Members    []cluster.Member
		Vetoers    []string                  `json:",omitempty"`
		Site       cluster.Site              `json:"-"`
		BackupOnly []string                  `json:"-"`
		Adoption   cluster.Adoption          `json:"-"`
		MutualTLS  bool                      `json:"-"`
		Volumes    map[string]cluster.Volume `json:"-"`
		Epoch      cluster.Epoch             `json:"-"`
		Term       uint64                    `json:"-"`
		At         time.Time                 `json:"-"`
		Index      uint64                    `json:"-"`
		// Replaces is the stored list as the decision knew it. What is said of unresponsive agents comes from it.
		Replaces cluster.Checkpoint `json:"-"`
	}
	// LapseVerdict takes an operator's word back, unless another has been given since.
	LapseVerdict struct{ Verdict cluster.Verdict }
	// AddLearner adds an entry for the newcomer and invites its disk.
	AddLearner struct{ Name, PeerURL, DiskID string }
	// PromoteLearner makes a voter.
	PromoteLearner struct {
		ID   cluster.MemberID
		Name string
	}
	// PlanRemoval tells the others that a voter goes soon, and notes since when.
	PlanRemoval struct {
		Name string
		At   time.Time `json:"-"`
	}
	// DrainMember asks a voter that is to be removed to end its etcd first.
	DrainMember struct {
		ID   cluster.MemberID
		Name string
		Why  Code
	}
	// RemoveMember removes an entry for good: etcd bans the id.
	RemoveMember struct {
		ID   cluster.MemberID
		Name string
		// Drained says that this member was asked to stop for the removal.
		Drained bool             `json:",omitzero"`
		Leader  cluster.MemberID `json:"-"`
		Serving []Voter          `json:"-"` // this member, while it serves clients; they are held first
	}
	// UpdateMember tells etcd the new address of a member that moved.
	UpdateMember struct {
		ID      cluster.MemberID
		Name    string
		PeerURL string
	}
	// TransferLeadership hands the lead to another voter.
	TransferLeadership struct {
		To     cluster.MemberID
		Name   string
		Voters Voters `json:"-"` // their clients are held meanwhile
	}
	// WriteRoll writes the roll's next entry, create-if-absent. Losing is no failure.
	WriteRoll struct{ Roll cluster.Roll }
	// GiveUpRoll records that our etcd does not come up as the roll wants it: what
	// ran before is started from now on.
	GiveUpRoll struct {
		Roll uint64
		Why  string
	}
	// EnableDowngrade has etcd bring its data to the format of an older minor, and
	// CancelDowngrade takes that back.
	EnableDowngrade struct{ To cluster.Version }
	CancelDowngrade struct{}
	// TakeBackup has the named node stream a full snapshot to the store.
	TakeBackup struct{ By string }

	// CompareHashes has the keeper compare the voters' keys, in the background.
	CompareHashes struct {
		Voters []cluster.Member   `json:"-"`
		Alarms []cluster.Alarm    `json:"-"`
		Away   []cluster.MemberID `json:"-"` // the unhealthy ones
	}
	// DisarmAlarm takes an alarm of etcd's back.
	DisarmAlarm struct{ Alarm cluster.Alarm }

	// Compact forgets what was overwritten or deleted up to a revision, in the background.
	Compact struct{ Revision int64 }
	// Defragment has a member's running etcd write its database anew, in the
	// background; until it is done that member serves nobody.
	Defragment struct {
		ID        cluster.MemberID
		Name      string
		ClientURL string `json:"-"` // empty: it has published none
		// Unless is the number of bytes in use from which a compaction must come first; 0: none.
		Unless int64 `json:"-"`
	}
	// DefragmentData writes the database of our stopped etcd anew.
	DefragmentData struct {
		InUse int64 `json:"-"` // bytes
	}

	// HoldMachine keeps the lifecycle hook that the peer waits for from running
	// out. The steps for machines ask the cloud in the background: they always
	// succeed at once, for no failure of a cloud may end a round.
	HoldMachine struct {
		Name string
		On   Machine `json:"-"`
	}
	// ReleaseMachine lets the peer's machine end.
	ReleaseMachine struct {
		Name string
		On   Machine `json:"-"`
	}
	// CondemnMachine tells the group that the peer's machine is bad: it ends it
	// and launches another.
	CondemnMachine struct {
		Name, Why string
		On        Machine `json:"-"`
	}
	// AnnounceReady says that this machine is here for good: to its group's
	// launching hook and to the stack that made it.
	AnnounceReady struct {
		As cluster.Duty `json:"-"`
		On Machine      `json:"-"`
	}
)

func (s WriteCharter) String() string   { return "WriteCharter" + brief(s.Charter) }
func (s RewriteCharter) String() string { return "RewriteCharter" + brief(s.Charter) }

func brief(c cluster.Charter) string {
	return fmt.Sprintf("{%d %s %s}", c.Epoch, c.Seed.Kind, strings.Join(founderNames(c.Founders), "+"))
}

func (s GrantCharter) String() string {
	return fmt.Sprintf("GrantCharter{%d by %s}", s.Charter.Epoch, s.Charter.By)
}
func (s RestoreSeed) String() string { return fmt.Sprintf("RestoreSeed{%d}", s.Charter.Epoch) }
func (s SeedFromSurvivor) String() string {
	return fmt.Sprintf("SeedFromSurvivor{%d}", s.Charter.Epoch)
}
func (s WriteStartedMark) String() string { return fmt.Sprintf("WriteStartedMark{%d}", s.Epoch) }
func (s InstallSeed) String() string      { return fmt.Sprintf("InstallSeed{%d}", s.Epoch) }
func (s StartEtcd) String() string {
	if s.Version.Zero() {
		return fmt.Sprintf("StartEtcd{%s}", s.State)
	}
	return fmt.Sprintf("StartEtcd{%s %s}", s.State, s.Version)
}
func (s TakeTurn) String() string { return fmt.Sprintf("TakeTurn{entry %d}", s.Roll) }
func (s WriteRoll) String() string {
	if s.Roll.Hop.Zero() {
		return fmt.Sprintf("WriteRoll{entry %d: %s %s}", s.Roll.Number, s.Roll.Kind, s.Roll.State)
	}
	return fmt.Sprintf("WriteRoll{entry %d: %s to %s %s}", s.Roll.Number, s.Roll.Kind, s.Roll.Hop, s.Roll.State)
}
func (s GiveUpRoll) String() string      { return fmt.Sprintf("GiveUpRoll{entry %d}", s.Roll) }
func (s EnableDowngrade) String() string { return fmt.Sprintf("EnableDowngrade{%s}", s.To) }
func (s CancelDowngrade) String() string { return "CancelDowngrade{}" }
func (s StopEtcd) String() string        { return "StopEtcd{}" }
func (s SetDataAside) String() string    { return fmt.Sprintf("SetDataAside{%s}", s.Label) }
func (s MarkClone) String() string       { return fmt.Sprintf("MarkClone{%s}", s.Of) }
func (s AdoptData) String() string       { return fmt.Sprintf("AdoptData{%d}", s.Charter.Epoch) }
func (s WriteReadyMark) String() string  { return fmt.Sprintf("WriteReadyMark{%d}", s.Epoch) }
func (s WriteCheckpoint) String() string {
	return fmt.Sprintf("WriteCheckpoint{%d members}", len(s.Members))
}
func (s LapseVerdict) String() string   { return fmt.Sprintf("LapseVerdict{by %s}", s.Verdict.By) }
func (s AddLearner) String() string     { return fmt.Sprintf("AddLearner{%s}", s.Name) }
func (s PromoteLearner) String() string { return fmt.Sprintf("PromoteLearner{%s}", s.Name) }
func (s PlanRemoval) String() string    { return fmt.Sprintf("PlanRemoval{%s}", s.Name) }
func (s DrainMember) String() string    { return fmt.Sprintf("DrainMember{%s}", s.Name) }
func (s RemoveMember) String() string   { return fmt.Sprintf("RemoveMember{%s}", s.Name) }
func (s UpdateMember) String() string   { return fmt.Sprintf("UpdateMember{%s %s}", s.Name, s.PeerURL) }
func (s TransferLeadership) String() string {
	return fmt.Sprintf("TransferLeadership{%s}", s.Name)
}
func (s TakeBackup) String() string    { return fmt.Sprintf("TakeBackup{%s}", s.By) }
func (s CompareHashes) String() string { return "CompareHashes{}" }
func (s DisarmAlarm) String() string {
	return fmt.Sprintf("DisarmAlarm{%s of %s}", s.Alarm.Kind, s.Alarm.Member)
}
func (s Compact) String() string        { return fmt.Sprintf("Compact{%d}", s.Revision) }
func (s Defragment) String() string     { return fmt.Sprintf("Defragment{%s}", s.Name) }
func (s DefragmentData) String() string { return "DefragmentData{}" }
func (s HoldMachine) String() string    { return fmt.Sprintf("HoldMachine{%s}", s.Name) }
func (s ReleaseMachine) String() string { return fmt.Sprintf("ReleaseMachine{%s}", s.Name) }
func (s CondemnMachine) String() string { return fmt.Sprintf("CondemnMachine{%s}", s.Name) }
func (s EnableAuth) String() string     { return "EnableAuth{}" }
func (s AnnounceReady) String() string  { return "AnnounceReady{}" }
