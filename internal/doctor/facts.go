package doctor

import "time"

// Facts are what has been measured on one machine. A field that was not
// measured says why in its Err, or is absent.
type Facts struct {
	Now    time.Time
	Disk   Disk
	Node   Node
	Size   Size
	Ports  []Port
	Peers  []Peer
	Store  *Store // nil: none is configured
	Certs  []Cert
	Etcd   string // version that this node would run
	Bar    string // why it would run none; "": it would
	Unkept bool   // nothing keeps the clock right, as the kernel says
	Unheld string // why requests may fail when the lead is handed over; "": none will, or no agent runs
	Config error  // what is wrong with the configuration
	// Blocked says which voters cannot connect to this node's peer port, as its agent has heard; "": none.
	Blocked string
	// Unconfigured names the settings that this node would lose with its disk.
	Unconfigured error
	// Caveats are what the backups lack or expose.
	Caveats Caveats
	// Refused are the certificates that this node shows and others refuse, and why.
	Refused []error
	// Heartbeat and Election are the heartbeat interval and election timeout that etcd would start with.
	Heartbeat, Election time.Duration
}

// Disk is where the data is, or will be. Sizes are bytes.
type Disk struct {
	Path     string
	Hung     string // how the disk or the agent is stuck; nothing else is measured then
	Err      error
	N        int // writes made
	P50, P99 time.Duration
	Free     int64
	DB       int64 // of this node's database, 0 when there is none
	Quota    int64 // what the database may grow to
	NoSpace  bool  // etcd has raised its NOSPACE alarm
	// Quarantined is the text of reserve.Quarantined.
	Quarantined string
}

// Port is one that this node needs.
type Port struct {
	Use    string
	Number int
	Free   bool
	Ours   bool   // this node's own agent or etcd holds it
	Holder string // who else
	Err    error
}

// Peer is another node's agent, as it is seen from here.
type Peer struct {
	Name     string
	Err      error         // its report did not come
	Took     time.Duration // there and back
	Ahead    time.Duration // its clock, against ours; right to half of Took
	MTU      int           // of the path, as the kernel knows; 0: not known
	Large    int           // bytes of an answer too large for one packet
	LargeErr error         // that answer did not come
	Etcd     string        // version that runs there, if one does
	Shut     []int         // of that etcd's ports, those that take no connection from here
	Rejects  error         // why that etcd would reject connections from this node
	DB       int64         // bytes of its database
}

// Store is what was tried below our prefix.
type Store struct {
	Name       string
	Kind       error // its name rules it out, so nothing was tried
	Access     error // a file of a directory store that this user cannot use
	Create     error // create-if-absent does not hold, or is not allowed
	Overwrite  error // set only if the store forbids overwrites
	Put, Get   error
	List, Drop error
	Took       time.Duration // of a put
	Ahead      time.Duration // its clock against ours, to a second or so
	ClockKnown bool
	Probes     []Probe // none unless the small requests succeed
}

// Probe is the test of one thing that quorate assumes of a store.
type Probe struct {
	Name       string
	Shows      string // if it passes
	Err        error
	Unfinished bool // it has used up probeLimit
}

// Cert is one certificate in a file.
type Cert struct {
	Key  string // the setting that names the file
	File string
	Name string
	CA   bool // it has signed the others
	// Begins and Ends bound the time in which it is valid.
	Begins, Ends time.Time
	// Overdue says that whoever renews it by himself would have done so by now.
	Overdue bool
	Err     error
}
