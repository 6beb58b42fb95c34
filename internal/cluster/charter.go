package cluster

import (
	"cmp"
	"strings"
	"time"
)

// Epoch numbers the incarnations of a cluster from 1. Zero is "no epoch".
type Epoch uint64

// SeedKind says where the first data of an epoch comes from.
type SeedKind string

// The kinds of seed.
const (
	SeedEmpty    SeedKind = "empty"    // no data: a new cluster, or an operator's word
	SeedBackup   SeedKind = "backup"   // a full snapshot in the store, restored by every founder
	SeedSurvivor SeedKind = "survivor" // the data directory of the one founder, its WAL included
	SeedAdopted  SeedKind = "adopted"  // a running cluster that quorate did not found
	SeedLost     SeedKind = "lost"     // nobody knows: the ledger has lost this charter, and a later one was in force
)

// Seed is the first data of an epoch.
type Seed struct {
	Kind SeedKind `json:"kind"`
	// Machine is the host name of the agent that wrote the record, with --backup-only. Machines
	// with the same addresses have the same cluster ID. 0.3.0 set it only beside an etcd on localhost.
	Machine string `json:"machine,omitempty"`
	// Backup is the key of the snapshot's manifest (SeedBackup).
	Backup string `json:"backup,omitempty"`
	SHA256 string `json:"sha256,omitempty"` // of the uncompressed database, hexadecimal
	// Log is where the log that every founder applies to the snapshot ends; zero
	// is the snapshot alone (SeedBackup).
	Log LogEnd `json:"log,omitzero"`
	// Epoch is that of the backup (SeedBackup). Earlier releases did not record it.
	Epoch Epoch `json:"epoch,omitempty"`
	// Etcd is the version that wrote the backup or the survivor's data. A rewind, and 0.4.0 and earlier, record none.
	Etcd Version `json:"etcd_version,omitzero"`
	// Survivor is the name of the founder whose data is the seed (SeedSurvivor). Term and Index
	// are the last Raft entry of that data or of the backup. Revision is at most its revision.
	Survivor string   `json:"survivor,omitempty"`
	Member   MemberID `json:"member,omitempty"`
	Term     uint64   `json:"term,omitempty"`
	Index    uint64   `json:"index,omitempty"`
	Revision int64    `json:"revision,omitempty"`
	// Over is the survivor whose log was the newest, and shorter than the backup's
	// history (SeedBackup): its data is set aside.
	Over string `json:"over,omitempty"`
	// Deadlock says that the members' logs may have conflicted, so that terms and indexes do not
	// tell what the seed has of any other disk.
	Deadlock bool `json:"deadlock,omitempty"`
	// Reverted says that the survivor's disk was behind the store, whose later writes are left out.
	Reverted bool `json:"reverted,omitempty"`
	// Bump is added to the seed's revision, and everything up to there marked
	// compacted, so that a watcher from before gets an error, not silence.
	Bump uint64 `json:"bump,omitempty"`
	// Rewind is set if an operator took a running cluster back to this seed (SeedBackup). With only
	// its Index set, the seed ends before a FatalEntry, whose term is Term.
	Rewind Rewind `json:"rewind,omitzero"`
	// Loss describes the writes that are lost because a newer snapshot could not be used.
	Loss string `json:"loss,omitempty"`
	// ClusterID is the adopted cluster's (SeedAdopted).
	ClusterID ClusterID `json:"cluster_id,omitempty"`
}

// Rewind is the point in a seed's log to which `quorate rewind` goes back.
type Rewind struct {
	Index    uint64 `json:"raft_index,omitempty"` // of the last entry to apply; 0: the whole log
	Revision int64  `json:"revision"`
}

// Rewinds reports that the seed is a rewind's.
func (s Seed) Rewinds() bool { return s.Rewind.Revision > 0 }

// Dropped returns the fatal entry before which the seed ends, if any.
func (s Seed) Dropped() (f FatalEntry) {
	if s.Rewind.Index > 0 && !s.Rewinds() {
		f.Term, f.Index = s.Term, s.Rewind.Index+1
	}
	return f
}

// EndingBefore returns the seed without a fatal entry and all after it.
func (s Seed) EndingBefore(f FatalEntry) Seed {
	s.Term, s.Index, s.Rewind.Index = f.Term, f.Index-1, f.Index-1
	return s
}

// Founder is one first member of an epoch.
type Founder struct {
	Name    string `json:"name"`
	PeerURL string `json:"peer_url"`
}

// Charter founds an incarnation of the cluster. A node executes the charter,
// never its own opinion.
type Charter struct {
	Cluster  string    `json:"cluster"`
	Epoch    Epoch     `json:"epoch"`
	Token    string    `json:"token"` // etcd's initial-cluster-token; fresh for each epoch
	Founders []Founder `json:"founders"`
	Seed     Seed      `json:"seed"`
	By       string    `json:"by"` // the node that wrote it
	At       time.Time `json:"at"` // the writer's clock; for people only
	Reason   string    `json:"reason"`
	Nonce    string    `json:"nonce"` // tells our own write from another's
	// Lineage is the identity of the charter before this one. Empty: this is the
	// first, or it was written before there were lineages.
	Lineage string `json:"lineage,omitempty"`
	// Former are the peer URLs of earlier epochs' members, other than the founders. Agents keep
	// telling them of this epoch, in case they still run or start again.
	Former []string `json:"former,omitempty"`
	// Volumes stands for Checkpoint.Volumes until the epoch has a member list.
	Volumes map[string]Volume `json:"volumes,omitempty"`
	// Site stands for Checkpoint.Site until then. 0.5.0 records none.
	Site Site `json:"site,omitempty"`
	// Vetoers stands for Checkpoint.Vetoers when the first member list is written. 0.4.0 and earlier
	// record none.
	Vetoers []string `json:"vetoers,omitempty"`
	// Takeovers is the number of the last takeover before this epoch began.
	Takeovers uint64 `json:"takeovers,omitempty"`
	// Previous is the nonce of the record that this one follows. Empty: not recorded.
	Previous string `json:"previous,omitempty"`
	// EtcdFlags are the adopted etcd's flags that suit any member. Each epoch inherits them.
	EtcdFlags []string `json:"etcd_flags,omitempty"`
	// Size is the number of voters that an adopted cluster keeps unless --size is given. Each epoch
	// inherits it. 0: the cluster was bootstrapped, or adopted by a release that recorded none.
	Size int `json:"size,omitempty"`
	// EtcdVersions is the minor version that every initial member starts, with patch 0. If the writer
	// does not know a backup's version, it lists all that they share, oldest first, and the backup decides
	// among those. 0.4.0 and earlier record none.
	EtcdVersions []Version `json:"etcd_versions,omitempty"`
}

// EtcdChange returns the minor version that wrote the epoch's first data and the one that the epoch
// started on, if they are known to differ.
func (c Charter) EtcdChange() (from, to Version, changed bool) {
	if c.Seed.Etcd.Minor == 0 || len(c.EtcdVersions) != 1 { // an imported snapshot says 3.0 if its cluster had agreed on no version
		return from, to, false
	}
	from, to = c.Seed.Etcd, c.EtcdVersions[0]
	return from, to, !from.SameMinor(to)
}

// InitialMembers returns the founders as members without IDs.
func (c Charter) InitialMembers() (all []Member) {
	for _, f := range c.Founders {
		all = append(all, Member{Name: f.Name, PeerURLs: []string{f.PeerURL}})
	}
	return all
}

// Identity tells a cluster from all others, whatever their names, in every epoch:
// it is its first charter's nonce. Of an adopted cluster, for which two keepers may
// each have written one, it is etcd's id. Empty: the charter does not tell.
func (c Charter) Identity() string {
	switch {
	case c.Lineage != "" || c.Epoch != 1:
		return c.Lineage
	case c.Seed.Kind == SeedAdopted:
		return adoptedIdentity + c.Seed.ClusterID.String()
	}
	return c.Nonce
}

const adoptedIdentity = "etcd "

// Adopted reports that quorate adopted the cluster, in this epoch or an earlier one.
func (c Charter) Adopted() bool { return strings.HasPrefix(c.Identity(), adoptedIdentity) }

// After returns the record with the lineage, takeovers, size and flags of the one before it. An older
// agent that writes it, or passes it on, leaves them out.
func (c Charter) After(last Charter) Charter {
	c.Lineage, c.Takeovers = cmp.Or(c.Lineage, last.Identity()), max(c.Takeovers, last.Takeovers)
	c.Size = cmp.Or(c.Size, last.Size)
	if c.EtcdFlags == nil {
		c.EtcdFlags = last.EtcdFlags
	}
	return c
}

// Founder finds the founder of that name.
func (c Charter) Founder(name string) (Founder, bool) {
	return First(c.Founders, func(f Founder) bool { return f.Name == name })
}

// InitialCluster is etcd's --initial-cluster for the founders.
func (c Charter) InitialCluster() string {
	parts := make([]string, len(c.Founders))
	for i, f := range c.Founders {
		parts[i] = f.Name + "=" + f.PeerURL
	}
	return strings.Join(parts, ",")
}

// Stamp is what a data directory says of itself, in the file quorate.json
// inside it. The charter is kept whole, so that a lost ledger can be rewritten.
type Stamp struct {
	Cluster string  `json:"cluster"`
	Epoch   Epoch   `json:"epoch"`
	Charter Charter `json:"charter"`
	Name    string  `json:"name"`
}

// StartedMark is written once, before a founder's first start in an epoch. A
// founder with an empty disk that finds a mark of another disk has lost data.
type StartedMark struct {
	Epoch  Epoch     `json:"epoch"`
	Name   string    `json:"name"`
	DiskID string    `json:"disk_id"`
	At     time.Time `json:"at"`
	// Nonce tells the disk from copies of it, which have the same ID.
	Nonce string `json:"nonce,omitempty"`
}

// ReadyMark is written by the keeper once a majority of an epoch's founders
// are healthy voters. An epoch without one may have died before its birth.
type ReadyMark struct {
	Epoch Epoch     `json:"epoch"`
	By    string    `json:"by"`
	At    time.Time `json:"at"`
}

// Checkpoint is the store's copy of the member list: always a superset of
// etcd's own, because a member enters it before it enters etcd.
type Checkpoint struct {
	Epoch   Epoch     `json:"epoch"`
	Members []Member  `json:"members"`
	Vetoers []string  `json:"vetoers,omitempty"` // the members whose agents answer claims
	Term    uint64    `json:"term,omitempty"`    // raft term of the keeper that wrote it
	Index   uint64    `json:"index,omitempty"`   // its commit index; 0 from 0.2.0 and earlier
	By      string    `json:"by"`
	At      time.Time `json:"at"`
	// BackupOnly are the members whose agents run with --backup-only.
	BackupOnly []string `json:"backup_only,omitempty"`
	// MutualTLS says that the leader's ports require a certificate. 0.5.0 drops it.
	MutualTLS bool `json:"mutual_tls,omitempty"`
	// Copied marks the list in a second store. It may be out of date, and so may the backups beside it.
	Copied bool `json:"copied,omitempty"`
	// Site is the View.Site in which the members run.
	Site Site `json:"site,omitempty"`
	// Volumes are the members' data directories. 0.2.0 lists only those with a mount of their own.
	Volumes map[string]Volume `json:"volumes,omitempty"`
	// Adoption is missing from the lists of 0.3.0 and earlier. The leader's agent then stores it.
	Adoption Adoption `json:"adoption,omitzero"`
	// Replaced is set only with --backup-only.
	Replaced ReplacedMembers `json:"replaced,omitzero"`
}

// Lock is the maintenance lock: while it is held, housekeeping rests.
type Lock struct {
	Number   uint64    `json:"number"` // fencing number: the greater one counts
	Holder   string    `json:"holder"`
	Reason   string    `json:"reason"`
	Expires  time.Time `json:"expires"`
	Released bool      `json:"released,omitempty"`
	Nonce    string    `json:"nonce"`
}

// Held says that the lock is in force at the time now.
func (l Lock) Held(now time.Time) bool { return l.Number > 0 && !l.Released && now.Before(l.Expires) }

// Verdict is an operator's word on what an epoch has lost for good
// (`quorate recover`). It is evidence, as a cloud's "terminated" is. A keeper takes
// it back by one that says nothing: that a quorum lives proves it wrong or spent.
type Verdict struct {
	Epoch  Epoch     `json:"epoch"`
	Lost   []string  `json:"lost,omitempty"`    // names of members whose disks will never come back
	Empty  bool      `json:"empty,omitempty"`   // found an empty cluster if nothing can be restored
	GiveUp []string  `json:"give_up,omitempty"` // nodes whose data an empty cluster may pass over
	Backup string    `json:"backup,omitempty"`
	NoLog  bool      `json:"no_log,omitempty"` // restore Backup as it is, without the log behind it
	Reason string    `json:"reason,omitempty"`
	By     string    `json:"by"`
	At     time.Time `json:"at"`
	// Via is the node whose agent took the order.
	Via string `json:"via,omitempty"`
	// OverrideVeto ends the epoch even if its members answer through the store.
	OverrideVeto bool `json:"override_veto,omitempty"`
	// FromCopy says that it was given with a takeover.
	FromCopy bool `json:"from_copy,omitempty"`
	// Before gives up this entry and all after it.
	Before FatalEntry `json:"before,omitzero"`
	// Deadlock says that Lost names members that responded with their data, but formed no quorum.
	Deadlock bool `json:"deadlock,omitempty"`
}

// Stands is false of a verdict that says nothing: the one before has lapsed.
func (v Verdict) Stands() bool {
	return len(v.Lost) > 0 || v.Empty || v.Backup != "" || v.Before.Index > 0
}
