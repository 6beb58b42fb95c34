package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Observation is everything that one node knows at one moment, as data. The
// zero Observation knows nothing and decides Wait.
type Observation struct {
	Now      time.Time `json:"now"`
	Nonce    string    `json:"nonce"` // fresh and random each round; names what this round creates
	Settings Settings  `json:"settings"`
	Self     Self      `json:"self"`
	// Limits are this node's own. Settings has the values that the voters agree on; see agree.go.
	Limits cluster.Limits `json:"limits,omitempty"`
	// Adoption is zero unless the cluster is adopted.
	Adoption cluster.Adoption `json:"adoption,omitzero"`

	Disk    cluster.Disk  `json:"disk"`
	Staged  cluster.Epoch `json:"staged,omitempty"` // a complete seed for this epoch lies beside the data directory
	Process Process       `json:"process"`

	Ledger Ledger `json:"ledger"`
	// Stored is the farthest that this disk remembers to have been in the store.
	Stored cluster.Stored `json:"stored,omitzero"`
	// Rewind is a bootstrap record whose restore all its initial members have prepared.
	Rewind *cluster.Charter `json:"rewind,omitempty"`
	// StartOrder is one that this agent has taken; nil: none stands.
	StartOrder *cluster.StartOrder `json:"start_order,omitempty"`
	// Fence is what is known of the claims on the current epoch.
	Fence Fence `json:"fence"`
	Copy  Copy  `json:"copy,omitzero"`
	Sight Sight `json:"sight"`
	// Successor is a later epoch that another agent has reported and the ledger has not refuted.
	// ToldOver names that agent, once etcd must not run.
	Successor cluster.Successor          `json:"successor,omitzero"`
	ToldOver  string                     `json:"told_over,omitempty"`
	View      cluster.Fact[cluster.View] `json:"view"` // unknown: the source did not answer, or not credibly
	// Reports are the other agents' newest, none older than a few seconds. An
	// agent that is not here is silent: it may be alive.
	Reports []cluster.Report `json:"reports,omitempty"`
	// HeardBackupOnly is what each member's agent last said of --backup-only, however long ago.
	HeardBackupOnly map[cluster.MemberID]bool `json:"heard_backup_only,omitempty"`
	// Strangers are the peer URLs whose agent is silent but where some etcd answers.
	Strangers []string `json:"strangers,omitempty"`
	// Untried are the machines of the view of which this agent does not know yet
	// whether an agent or an etcd answers there.
	Untried []string `json:"untried,omitempty"`
	// Others are the machines of the view whose agents are of another cluster, and
	// of which: nothing else that they say is heard.
	Others []string `json:"others,omitempty"`
	// Distrusted are the machines of the view from whose agents TLS keeps ours, and why. To a
	// decision they are silent like any other.
	Distrusted []string `json:"distrusted,omitempty"`
	// StoreError is why requests to the store fail while no quorum responds. No decision depends on it.
	StoreError string `json:"store_error,omitempty"`

	Etcd           cluster.Fact[cluster.EtcdState] `json:"etcd"` // of our own etcd
	UnhealthySince time.Time                       `json:"unhealthy_since,omitzero"`
	MembersAge     time.Duration                   `json:"members_age,omitempty"` // since a quorum was asked for Members; 0 unless etcd is slow
	// Members is the linearizable member list: our own etcd's, if it is the leader's.
	Members cluster.Fact[[]cluster.Member] `json:"members"`
	// Local is the member list in our own data, as our etcd last told it: it may
	// be old, and it is there without a quorum. Nil: not known.
	Local       []cluster.Member            `json:"local,omitempty"`
	Probes      map[cluster.MemberID]Probe  `json:"probes,omitempty"`
	Invitations map[cluster.MemberID]string `json:"invitations,omitempty"`
	Setbacks    Setbacks                    `json:"setbacks,omitempty"`
	Drain       Drain                       `json:"drain,omitzero"`      // the keeper's
	Publishing  Publishing                  `json:"publishing,omitzero"` // the keeper's, of DNS records
	Machines    Machines                    `json:"machines,omitzero"`
	Care        Care                        `json:"care,omitzero"`

	// answered and table are caches for one call into this package. See withAnswers.
	answered []cluster.Report
	table    *lastMembers
}

// Settings are the operator's wishes.
type Settings struct {
	Cluster         string               `json:"cluster"`
	Size            int                  `json:"size"`                // wanted voters; 0: no upper limit
	AutoSize        bool                 `json:"auto_size,omitempty"` // Size is what the peers source says; it is 0 here
	Join            cluster.JoinStrategy `json:"join"`
	HasStore        bool                 `json:"has_store"`
	AutoRecover     bool                 `json:"auto_recover"`
	FoundingWait    time.Duration        `json:"founding_wait"`
	DeadAfter       time.Duration        `json:"dead_after"`
	LearnerPatience time.Duration        `json:"learner_patience"`
	BackupEvery     time.Duration        `json:"backup_every"`         // 0: none
	ShipEvery       time.Duration        `json:"ship_every,omitempty"` // between uploads of the Raft log; 0: it is not shipped
	Care            CareSettings         `json:"care,omitzero"`

	// DefaultSize says that --size is not given. See Observation.AdoptedSize.
	DefaultSize bool `json:"default_size,omitempty"`
	// AgreedSize replaces a smaller size of this node's own; 0: it does not.
	AgreedSize int `json:"agreed_size,omitempty"`
	// BackupOnly says that someone else runs etcd; see backuponly.go.
	BackupOnly bool `json:"backup_only,omitempty"`
	// OwnersSize is how many voters there were when this node last ran with BackupOnly; 0: it never did.
	OwnersSize int `json:"owners_size,omitempty"`
	// Machine is the value for Seed.Machine.
	Machine string `json:"machine,omitempty"`
	// LeaderZones are the zones or regions in which the leader should be, best first.
	LeaderZones []string `json:"leader_zones,omitempty"`
	// LedgerApart says that there is no store, and that the nodes share a ledger elsewhere.
	LedgerApart bool `json:"ledger_apart,omitempty"`
	// Pods says that the machines are a StatefulSet's pods; see pods.go.
	Pods bool `json:"pods,omitempty"`
	// BootstrapHint is added to every wait before the first bootstrap.
	BootstrapHint string `json:"bootstrap_hint,omitempty"`
	// EnableAuth has a new cluster enable etcd's authentication before it is ready.
	EnableAuth bool `json:"enable_auth,omitempty"`

	Protection Protection `json:"protection,omitzero"`

	HasCloud   bool          `json:"has_cloud,omitempty"`   // machines can be held, let go, given up
	SurgeWait  time.Duration `json:"surge_wait,omitempty"`  // how long a departing voter stays for its replacement
	CrashLimit int           `json:"crash_limit,omitempty"` // ends of etcd in a row that say its disk is bad; 0: none do
}

// HasLedger says that the nodes share a ledger with create-if-absent. Backups need HasStore.
func (s Settings) HasLedger() bool { return s.HasStore || s.LedgerApart }

// Self is who this node is.
type Self struct {
	Name    string    `json:"name"`
	Zone    string    `json:"zone,omitempty"`
	PeerURL string    `json:"peer_url"`
	Scheme  string    `json:"scheme"` // of peer URLs: http or https
	Since   time.Time `json:"since"`  // when this agent started
	Leaving bool      `json:"leaving,omitempty"`
}

// Process is the etcd process of this node.
type Process struct {
	Running   bool              `json:"running"`
	Foreign   bool              `json:"foreign,omitempty"`    // serves at our address, but is not ours to stop
	NotBefore time.Time         `json:"not_before,omitzero"`  // back-off after crashes
	Crashes   int               `json:"crashes,omitempty"`    // in a row
	SeedFails int               `json:"seed_fails,omitempty"` // restores of this charter's seed that failed, in a row
	Stale     cluster.Stale     `json:"stale,omitzero"`       // why it must restart
	Rolled    Rolled            `json:"rolled,omitzero"`
	Offers    []cluster.Version `json:"offers,omitempty"` // the etcds that this node could run, oldest first
	V2        string            `json:"v2,omitempty"`     // what its data holds of etcd's v2 store; "": nothing
	Elder     string            `json:"elder,omitempty"`  // why etcd 3.7 would panic over its log; "": it would not
	// Binaries and LastRun decide which etcd starts. While etcd runs, LastRun lacks what only its
	// database tells.
	Binaries Binaries `json:"binaries,omitzero"`
	LastRun  LastRun  `json:"last_run,omitzero"`
	// Unusable are the etcd binaries that it has and cannot run.
	Unusable []cluster.Unusable `json:"unusable,omitempty"`
	// ElderUnread says that Elder is set only because the log has not been read.
	ElderUnread bool `json:"elder_unread,omitempty"`
	// Reconnecting says that etcd has just restarted and its clients may not be back yet.
	Reconnecting bool `json:"reconnecting,omitempty"`
	// AdoptedFlags are the flags of an etcd that quorate did not start, for the ledger.
	AdoptedFlags []string `json:"adopted_flags,omitempty"`
	// Surveying says that the agent has not yet asked the store and every discovered peer once.
	Surveying bool `json:"surveying,omitempty"`
	// ListingLog says that a store answers the survey, and the end of its log has not been found yet.
	ListingLog bool `json:"listing_log,omitempty"`
	// Unreached says that this node is a pod that the other voters have not all connected to yet.
	Unreached bool `json:"unreached,omitempty"`
	// Unled says that this agent started etcd, and etcd has had no quorum since.
	Unled bool `json:"unled,omitempty"`
	// CAGap is the step of a CA replacement that is missing, so that a restart would cut etcd off.
	CAGap string `json:"ca_gap,omitempty"`
	// Handshakes has one entry for each voter, this one included, while Stale.Renewed is set.
	Handshakes []Handshake `json:"handshakes,omitempty"`
	// Conversion is nil without --tls-convert.
	Conversion *cluster.Conversion `json:"tls_conversion,omitempty"`
	// Fatal is an entry that crashes this node's etcd, or the restore that this node is to make.
	Fatal cluster.FatalEntry `json:"fatal_entry,omitzero"`
	// Auth is what this node has seen of etcd's authentication.
	Auth cluster.Auth `json:"auth,omitempty"`
	// Twin is the peer URL in our data, if that is not ours and an etcd of our cluster answers there.
	Twin string `json:"twin,omitempty"`
}

// Ledger is what the store holds; without a store, what consent has made.
type Ledger struct {
	// Unfit says why the store must not be trusted with a charter: its create-if-absent
	// is ignored, or is not atomic.
	Unfit string `json:"unfit,omitempty"`
	// Foreign says why the ledger is not that of the local data. Everything else is then unknown.
	Foreign string `json:"foreign,omitempty"`
	// Asking says that the first reading since this agent's start is under way. With Foreign, it says
	// that the ledger may yet turn out to be the right one.
	Asking     bool                              `json:"asking,omitempty"`
	Charter    cluster.Fact[cluster.Charter]     `json:"charter"`    // the newest
	Mark       cluster.Fact[cluster.StartedMark] `json:"mark"`       // ours, in that charter's epoch
	Ready      cluster.Fact[cluster.ReadyMark]   `json:"ready"`      // of that charter's epoch
	Checkpoint cluster.Fact[cluster.Checkpoint]  `json:"checkpoint"` // of that charter's epoch
	Lock       cluster.Fact[cluster.Lock]        `json:"lock"`
	Roll       cluster.Fact[cluster.Roll]        `json:"roll"`    // the newest entry; one that is known is never taken for none again
	Verdict    cluster.Fact[cluster.Verdict]     `json:"verdict"` // of that charter's epoch
	Backups
	// FullWanted says that the raft log in the store has to go on from a newer
	// snapshot, or that too much of it has come since the newest.
	FullWanted bool `json:"full_wanted,omitempty"`
	// Diverged says that this leader's Raft log differs from the stored one. Only a full
	// snapshot starts the new history.
	Diverged bool `json:"diverged,omitempty"`
	// BackupTried is when a backup was last attempted.
	BackupTried time.Time `json:"backup_tried,omitzero"`
	// BackupFailed are those who could not take the last ones, the latest last: the keeper's.
	BackupFailed []string                      `json:"backup_failed,omitempty"`
	Grant        cluster.Fact[cluster.Charter] `json:"grant"` // our own, persisted; without a store
}

// Backups is what the store holds of the current epoch's data. The zero value is unknown.
type Backups struct {
	// Backup is the newest snapshot in the store that is good. When there is a
	// quorum its manifest is enough; without one it has been read and hashed.
	// When the verdict names a backup, it is that one. While there is no charter it is
	// the last that is listed, and nobody has looked whether it is good.
	Backup cluster.Fact[cluster.Backup] `json:"backup"`
	// Unread says that only Backup's manifest was read, when this node led or took
	// it: nobody knows here that it is good, nor how far the log behind it goes.
	Unread bool `json:"unread,omitempty"`
	// Outdone says the same, and that nothing in the store reaches farther than the
	// log on our disk does: enough as long as that log is there.
	Outdone bool `json:"outdone,omitempty"`
	// Untrusted says that the newest backup is by a key that is not trusted here, or
	// not any more, or that the leader cannot read it: nothing is restored from it.
	Untrusted bool `json:"untrusted,omitempty"`
	// Broken says why the log behind Backup is not restored to the end that it once had;
	// empty: it is, or nobody has looked.
	Broken string `json:"broken,omitempty"`
	// NoKey is why no identity of this node decrypts the backup that it has to read. Backup is then unknown.
	NoKey string `json:"no_key,omitempty"`
	// NoSigner names newer data than Backup and its log, which no key that this node trusts has signed.
	NoSigner string `json:"no_signer,omitempty"`
	// NoSignerRevision is its revision, if that is a snapshot.
	NoSignerRevision int64 `json:"no_signer_revision,omitempty"`
	// Loss describes what Backup and its log lack of a newer snapshot that cannot be used.
	Loss string `json:"loss,omitempty"`
	// Needs is the free space, in bytes, that a restore of Backup needs; 0: not known.
	Needs int64 `json:"needs,omitempty"`
	// Unpulled is why the store may lack later writes that the second store holds.
	Unpulled string `json:"unpulled,omitempty"`
	// Grew is when this node last saw the stored log grow while WatchesLog held. It is zero
	// again once the node sees a quorum.
	Grew time.Time `json:"grew,omitzero"`
	// Still is how long this node has watched the stored log without seeing it grow. A log that has
	// no segment yet stands still too. It is 0 if the last check failed.
	Still time.Duration `json:"still,omitempty"`
	// Growths counts how often this node has seen the stored log grow.
	Growths int `json:"growths,omitempty"`
}

// Probe is the keeper's own look at a member's etcd.
type Probe struct {
	State          cluster.EtcdState `json:"state"`
	Healthy        bool              `json:"healthy"`                  // answers, as this very member, and follows our leader
	FirstSeen      time.Time         `json:"first_seen"`               // when this agent first saw the entry
	UnhealthySince time.Time         `json:"unhealthy_since,omitzero"` // zero when healthy
	ProgressAt     time.Time         `json:"progress_at"`              // when its applied index last grew
	// Silent is for how long altogether, since the last sign of its life, everybody
	// who could tell has found none; Ailed is what was the matter at that sign (Listen).
	Silent time.Duration   `json:"silent,omitempty"`
	Ailed  cluster.Ailment `json:"ailed,omitzero"`
	// Blocking is for how long, without a break, a change has waited for this member.
	Blocking time.Duration `json:"blocking,omitempty"`
}

// epoch is that of the charter in force, 0 when there is none or none is known.
func (o Observation) epoch() cluster.Epoch { return o.Ledger.Charter.Value().Epoch }

// reportAt is the report of the agent at that peer URL.
func (o Observation) reportAt(peerURL string) (cluster.Report, bool) {
	return cluster.First(o.Reports, func(r cluster.Report) bool { return cluster.SameURL(r.PeerURL, peerURL) })
}

// peer is our own entry in the view.
func (o Observation) peer() (cluster.Peer, bool) {
	return o.View.Value().PeerAt(o.Self.Scheme, o.Self.PeerURL)
}

// me is this node as the others see it, for counting itself among them.
func (o Observation) me() cluster.Report {
	c := Claim(o)
	return cluster.Report{Cluster: o.Settings.Cluster, Name: o.Self.Name, PeerURL: o.Self.PeerURL, Disk: o.Disk, Local: o.Local, Etcd: o.Etcd.Value(),
		Lost: c.Lost, SeedFailed: c.SeedFailed, Disowns: c.Disowns, Moved: c.Moved, Leaving: o.Self.Leaving,
		BackupOnly: o.Settings.BackupOnly, StoreUnfit: o.Ledger.Unfit, Conversion: o.Process.Conversion, Fatal: o.Process.Fatal, StartOrder: o.StartOrder,
		Auth: o.Process.Auth, Care: cluster.Care{Loading: o.Care.Own.Loading}}
}

// withAnswers returns o with answers worked out once, which a decision asks for dozens of times.
// Call it again after changing a fact.
func (o Observation) withAnswers() Observation {
	o.answered, o.table = o.collectAnswers(), new(lastMembers)
	return o
}

// answers are all reports of this cluster, our own included. The caller must not change them.
func (o Observation) answers() []cluster.Report {
	if o.answered != nil {
		return o.answered
	}
	return o.collectAnswers()
}

func (o Observation) collectAnswers() []cluster.Report {
	return slices.Concat([]cluster.Report{o.me()}, o.Reports)
}

// keeper is the agent beside the leader of the newest term that answers, if
// exactly one cluster is spoken for.
func (o Observation) keeper() (k cluster.Report, found, torn bool) {
	epoch := max(o.epoch(), o.Disk.Epoch()) // the ledger may be unread
	for _, r := range o.Reports {
		if !r.Keeper || r.Members == nil || !r.Etcd.Healthy {
			continue
		}
		if r.Charter != nil && r.Charter.Epoch < epoch || r.Disk.Stamp != nil && r.Disk.Epoch() < epoch {
			continue // of an epoch that is over; its own agent will fence it
		}
		if found && k.Etcd.ClusterID != r.Etcd.ClusterID {
			return cluster.Report{}, false, true
		}
		if !found || r.Etcd.Term > k.Etcd.Term {
			k, found = r, true
		}
	}
	return k, found, false
}

// OfAnother says that our data is another cluster's, by its stamp.
func (o Observation) OfAnother() bool {
	s := o.Disk.Stamp
	return s != nil && s.Cluster != o.Settings.Cluster
}

// IsKeeper says that our own etcd leads, and has proved it by a linearizable read. With
// --backup-only the leader may have no agent, and another one stands in.
func (o Observation) IsKeeper() bool {
	if o.Settings.BackupOnly {
		return o.coordinatesBackups()
	}
	e := o.Etcd.Value()
	return e.Healthy && e.Leader != 0 && e.Leader == e.MemberID && o.Members.Known() && !o.OfAnother()
}
