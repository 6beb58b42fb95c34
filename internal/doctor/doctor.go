// Package doctor judges whether a machine is fit to keep a member of a cluster:
// pure verdicts, with their numbers, over what has been measured. It looks at
// nothing itself.
package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/deploy/hosts"
)

// Facts are what has been measured on one machine. A field that was not
// measured says why in its Err, or is absent.
type Facts struct {
	Now    time.Time
	Disk   Disk
	Node   Node
	Ports  []Port
	Peers  []Peer
	Store  *Store // nil: none is configured
	Certs  []Cert
	Etcd   string // version that this node would run
	Bar    string // why it would run none; "": it would
	Unkept bool   // nothing keeps the clock right, as the kernel says
	Unheld string // why requests may fail when the lead is handed over; "": none will, or no agent runs
	Config error  // what is wrong with the configuration
	// Refused are the certificates that this node shows and others refuse, and why.
	Refused []error
	// Open is who can command the agent without being an operator; "": nobody.
	Open string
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
	Quorate  string
	DB       int64 // bytes of its database
}

// Store is what was tried below our prefix.
type Store struct {
	Name       string
	Access     error // a file of a directory store that this user cannot use
	Create     error // create-if-absent does not hold, or is not allowed
	Put, Get   error
	List, Drop error
	Took       time.Duration // of a put
	Ahead      time.Duration // its clock against ours, to a second or so
	ClockKnown bool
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

// Verdict is go, warn or no-go.
type Verdict string

// The verdicts.
const (
	Go   Verdict = "go"
	Warn Verdict = "warn"
	NoGo Verdict = "no-go"
)

// Check is one line of the table.
type Check struct {
	Name     string  `json:"check"`
	Verdict  Verdict `json:"verdict"`
	Measured string  `json:"measured"`
	Say      string  `json:"say,omitempty"` // what to do, when it is not go
}

// What is too much, or too little. Package hosts has the limits of fsync and of clocks.
const (
	storeClock = 2 * time.Minute // signed requests are refused beyond minutes
	leastMTU   = 1280
	roomNo     = 1 << 30
	storeSlow  = 2 * time.Second
)

// Judge gives a line for each thing that was looked at, in the order in which a
// person would mend them.
func Judge(f Facts) []Check {
	var out []Check
	add := func(name string, v Verdict, measured, say string) {
		out = append(out, Check{name, v, measured, say})
	}
	if f.Disk.Hung != "" {
		return []Check{{"disk " + f.Disk.Path, NoGo, "stalled", f.Disk.Hung + "; repair or unfreeze the disk, or replace the machine"}}
	}
	if f.Config != nil {
		say := strings.ReplaceAll(f.Config.Error(), "\n", "; ")
		if f.Node.Files != nil {
			say += "; " + f.Node.Files.Error()
		} else if strings.Contains(say, "permission denied") {
			say += "; use chown or chmod to give access to " + orElse(f.Node.User, "this user")
		}
		add("configuration", NoGo, "refused", say)
		return append(out, disk(f.Disk)...) // nothing told where all else is
	}
	add("configuration", Go, "accepted", "")
	out = slices.Concat(out, []Check{f.Node.files()}, disk(f.Disk), quota(f.Disk))
	for _, p := range f.Ports {
		out = append(out, port(p))
	}
	for _, p := range f.Peers {
		out = append(out, peer(p)...)
	}
	out = append(append(out, timing(f)...), versions(f), clocks(f))
	if f.Unheld != "" {
		add("hand-overs", Warn, "requests may fail", f.Unheld)
	}
	if f.Open != "" {
		add("agent's commands", Warn, "open", f.Open)
	}
	out = append(out, stored(f.Store)...)
	if f.Node.Backups != nil {
		add("backups", NoGo, "not readable", f.Node.Backups.Error())
	}
	out = append(out, secondStore(f.Node.Copy, f.Node.Copied)...)
	for _, c := range f.Certs {
		out = append(out, cert(c, f.Now))
	}
	for _, err := range f.Refused {
		add("certificate's use", NoGo, "other nodes will reject it", err.Error())
	}
	return append(out, f.Node.agent()) // last: what it finds often follows from the checks above
}

// Fit says that nothing is a no-go.
func Fit(all []Check) bool {
	return FirstCause(all) == nil
}

func disk(d Disk) []Check {
	if d.Err != nil {
		return []Check{{"disk " + d.Path, NoGo, "not writable", d.Err.Error() + "; create the directory on a writable disk, and give it to the service's user"}}
	}
	fsync := Check{"fsync", Go, fmt.Sprintf("p99 %s, median %s of %d writes", round(d.P99), round(d.P50), d.N), ""}
	switch {
	case d.P99 >= hosts.FsyncLimit:
		fsync.Verdict, fsync.Say = NoGo, fmt.Sprintf("a leader on this disk would lose leadership; etcd recommends less than %s", hosts.FsyncWarning)
	case d.P99 >= hosts.FsyncWarning:
		fsync.Verdict, fsync.Say = Warn, fmt.Sprintf("every write waits for fsync; etcd recommends less than %s", hosts.FsyncWarning)
	}
	// Beside the database there must be room for it to grow, for its copy while it
	// is defragmented or restored, and for the log.
	room := Check{"room", Go, fmt.Sprintf("%s free; the database uses %s of its %s quota", bytes(d.Free), bytes(d.DB), bytes(d.Quota)), ""}
	if d.Quota == 0 {
		room.Measured = fmt.Sprintf("%s free; the database uses %s and has no quota", bytes(d.Free), bytes(d.DB))
	}
	grows := max(d.Quota-d.DB, 0)
	switch {
	case d.Free < roomNo || d.Free < d.DB:
		room.Verdict, room.Say = NoGo, "not enough for the database and the copy made by a defragmentation or restore: free space, or use a larger disk"
	case d.Free < grows+d.Quota:
		room.Verdict, room.Say = Warn, fmt.Sprintf("a database at its quota, plus its copy, needs %s", bytes(grows+d.Quota))
	}
	return []Check{fsync, room}
}

func port(p Port) Check {
	c := Check{Name: fmt.Sprintf("port %d (%s)", p.Number, p.Use), Verdict: Go, Measured: "free"}
	switch {
	case p.Ours:
		c.Measured = "held by this node"
	case p.Free:
	case p.Err != nil:
		c.Verdict, c.Measured, c.Say = NoGo, "cannot be opened", p.Err.Error()+"; check --listen-host, or choose another port"
	default:
		c.Verdict, c.Measured, c.Say = NoGo, "in use", "held by "+orElse(p.Holder, "an unknown process")+": stop it, or choose another port"
	}
	return c
}

func peer(p Peer) []Check {
	reach := Check{"reach " + p.Name, Go, fmt.Sprintf("%s round trip", round(p.Took)), ""}
	switch {
	case p.Err != nil && p.LargeErr == nil:
		return []Check{{"reach " + p.Name, Warn, "no agent answers", p.Err.Error()}}
	case p.Err != nil:
		reach.Measured = "its agent answers a small request"
	}
	path := Check{"path to " + p.Name, Go, fmt.Sprintf("MTU %d, received a %s response", p.MTU, bytes(int64(p.Large))), ""}
	if p.MTU == 0 {
		path.Measured = fmt.Sprintf("received a %s response", bytes(int64(p.Large)))
	}
	switch {
	case p.LargeErr != nil:
		path.Verdict, path.Measured, path.Say = NoGo, "small packets arrive, large ones do not", "the path MTU is smaller than this machine's MTU: "+p.LargeErr.Error()
	case p.MTU != 0 && p.MTU < leastMTU:
		path.Verdict, path.Say = Warn, fmt.Sprintf("the MTU is below %d", leastMTU)
	}
	out := []Check{reach, path}
	if len(p.Shut) > 0 {
		out = append(out, Check{"etcd of " + p.Name, NoGo, fmt.Sprintf("etcd is running, but port %s is unreachable from here", strings.Trim(fmt.Sprint(p.Shut), "[]")), "check the firewall"})
	}
	return out
}

// versions holds what this node would run against what runs elsewhere.
func versions(f Facts) Check {
	lines := map[string]bool{line(f.Etcd): true}
	parts := []string{"here " + orElse(f.Etcd, "unknown")}
	for _, p := range f.Peers {
		if p.Etcd != "" {
			lines[line(p.Etcd)] = true
			parts = append(parts, p.Name+" "+p.Etcd)
		}
	}
	delete(lines, "")
	c := Check{"etcd versions", Go, strings.Join(parts, ", "), ""}
	switch {
	case f.Etcd == "":
		c.Verdict, c.Say = NoGo, "the configured etcd does not report its version"
	case f.Bar != "":
		c.Verdict, c.Say = NoGo, f.Bar
	case far(lines):
		c.Verdict, c.Say = NoGo, "more than one minor version apart: this node cannot join"
	case len(lines) == 2:
		c.Verdict, c.Say = Warn, "two minor versions: finish the upgrade"
	}
	return c
}

func line(v string) string {
	parts := strings.SplitN(v, ".", 3)
	if len(parts) < 3 {
		return ""
	}
	return parts[0] + "." + parts[1]
}

// far says that two lines differ by more than one minor version.
func far(lines map[string]bool) bool {
	least, most := 1<<30, 0
	for l := range lines {
		var major, minor int
		_, _ = fmt.Sscanf(l, "%d.%d", &major, &minor)
		n := major*1000 + minor
		least, most = min(least, n), max(most, n)
	}
	return most-least > 1 // of none and of one it is less
}

// clocks judges the offset that is largest, less what the way there leaves open; with
// nobody there it is the kernel's word that counts.
func clocks(f Facts) Check {
	c := Check{"clock", Go, "no peer to compare with", ""}
	worst, who := time.Duration(0), ""
	for _, p := range f.Peers {
		if off := (p.Ahead.Abs() - p.Took/2); p.Err == nil && (who == "" || off > worst) {
			worst, who = off, p.Name
			c.Measured = fmt.Sprintf("%s %s", who, ahead(p.Ahead))
		}
	}
	switch {
	case worst >= hosts.ClockLimit:
		c.Verdict, c.Say = NoGo, "leases, backups and certificates depend on the clock: run NTP"
	case worst >= hosts.ClockWarning:
		c.Verdict, c.Say = Warn, "run NTP"
	case who == "" && f.Unkept:
		c.Verdict, c.Measured, c.Say = Warn, "no peer to compare with, and the clock is not synchronized", "run NTP"
	}
	if f.Store == nil || !f.Store.ClockKnown {
		return c
	}
	c.Measured += "; the store " + ahead(f.Store.Ahead.Truncate(time.Second))
	if f.Store.Ahead.Abs() >= storeClock {
		c.Verdict, c.Say = NoGo, "object stores reject signed requests when the clock is minutes off: run NTP"
	}
	return c
}

func ahead(d time.Duration) string {
	if d < 0 {
		return round(-d).String() + " behind"
	}
	return round(d).String() + " ahead"
}

func stored(s *Store) []Check {
	if s == nil {
		return []Check{{"store", Warn, "none", "without a store there are no backups, and losing all members loses the data"}}
	}
	cond := Check{"store condition", Go, "of several creates of one key, only one succeeds", ""}
	if s.Create != nil {
		cond = Check{"store condition", NoGo, s.Name, s.Create.Error()}
	}
	if r := rights("store rights", s); r.Verdict == NoGo { // the test of the condition needs them
		return []Check{r, cond}
	}
	return []Check{cond, rights("store rights", s)}
}

// rights names the first operation that fails. A get fails if the put has.
func rights(name string, s *Store) Check {
	if s.Access != nil {
		return Check{name, NoGo, s.Name, s.Access.Error()}
	}
	for _, r := range []struct {
		verb string
		err  error
	}{{"list", s.List}, {"put", s.Put}, {"get", s.Get}, {"delete", s.Drop}} {
		if r.err != nil {
			return Check{name, NoGo, s.Name, r.verb + ": " + r.err.Error() + "; check the URL, and that the agent may list, put, get and delete there"}
		}
	}
	c := Check{name, Go, fmt.Sprintf("list, get, put, delete; a put takes %s", round(s.Took)), ""}
	if s.Took >= storeSlow {
		c.Verdict, c.Say = Warn, "slow: backups and cluster decisions will be delayed"
	}
	return c
}

func cert(c Cert, now time.Time) Check {
	who, left := orElse(c.Name, c.File), c.Ends.Sub(now)
	renew := "renew it: changed files are picked up without a restart"
	if c.CA {
		renew = "first add the new CA beside it on all nodes, then renew the certificates that it signed"
	}
	switch {
	case c.Err != nil:
		return Check{"certificate " + c.Key, NoGo, c.File, c.Err.Error()}
	case now.Before(c.Begins):
		remedy := "issue a new certificate"
		if c.CA {
			remedy = "make a new CA (with --tls-dir: `quorate tls init`), install it on every node, restart them, and issue new certificates"
		}
		return Check{"certificate " + c.Key, NoGo, fmt.Sprintf("%s, not valid before %s", who, c.Begins.UTC().Format(time.RFC3339)),
			"this machine's clock is behind, or the issuer's was ahead: correct the clock, or " + remedy}
	case left <= 0:
		return Check{"certificate " + c.Key, NoGo, fmt.Sprintf("%s, expired %s", who, c.Ends.UTC().Format(time.DateOnly)), renew}
	}
	out := Check{"certificate " + c.Key, Go, fmt.Sprintf("%s, expires in %d days", who, int(left.Hours()/24)), ""}
	if left < 2*24*time.Hour {
		out.Measured = fmt.Sprintf("%s, expires in %s", who, left.Truncate(time.Minute))
	}
	if c.Overdue {
		out.Verdict, out.Say = Warn, renew
	}
	return out
}

func orElse(s, other string) string {
	if s == "" {
		return other
	}
	return s
}

func round(d time.Duration) time.Duration {
	switch {
	case d >= time.Second:
		return d.Round(10 * time.Millisecond)
	case d >= time.Millisecond:
		return d.Round(100 * time.Microsecond)
	}
	return d.Round(time.Microsecond)
}

func bytes(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }
