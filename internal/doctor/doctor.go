// Package doctor judges whether a machine is fit to keep a member of a cluster:
// pure verdicts, with their numbers, over what has been measured. It looks at
// nothing itself.
package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/sys/slice"
)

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
		} else if strings.Contains(say, "permission denied") && !strings.Contains(say, "sudo ch") {
			say += "; use chown or chmod to give access to " + cmp.Or(f.Node.User, "this user")
		}
		add("configuration", NoGo, "refused", say)
		return append(out, disk(f.Disk)...) // nothing told where all else is
	}
	add("configuration", Go, "accepted", "")
	out = append(out, unless(f.Node.Files, Check{"files", Go, "usable by " + cmp.Or(f.Node.User, "this user"), ""}, "not usable"))
	out = slices.Concat(out, disk(f.Disk), quota(f.Disk), slice.Map(f.Ports, port))
	if f.Blocked != "" {
		add("peer port", NoGo, "unreachable for other members", f.Blocked+"; check the firewall")
	}
	out = append(out, slices.Concat(slice.Map(f.Peers, peer)...)...)
	out = append(append(out, timing(f)...), versions(f), clocks(f))
	out = append(out, size(f.Size)...)
	if f.Unheld != "" {
		add("hand-overs", Warn, "requests may fail", f.Unheld)
	}
	out = append(out, stored(f.Store)...)
	if f.Node.Backups != nil {
		add("backups", NoGo, "not readable", f.Node.Backups.Error())
	}
	out = append(out, secondStore(f.Node.Copy, f.Node.Copied)...)
	out = append(out, f.Caveats.checks()...)
	if f.Unconfigured != nil {
		add("adopted settings", Warn, "not in the configuration", f.Unconfigured.Error())
	}
	out = append(out, slice.Map(f.Certs, func(c Cert) Check { return cert(c, f.Now) })...)
	for _, err := range f.Refused {
		add("certificate's use", NoGo, "other nodes will reject it", err.Error())
	}
	// Last: what it finds often follows from the checks above.
	return append(out, unless(f.Node.Start, Check{"agent", Go, "nothing keeps it from serving", ""}, "cannot start or serve"))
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
	if room.Verdict != Go && d.Quarantined != "" {
		room.Say += "; " + d.Quarantined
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
		c.Verdict, c.Measured, c.Say = NoGo, "in use", "held by "+cmp.Or(p.Holder, "an unknown process")+": stop it, or choose another port"
	}
	return c
}

func cert(c Cert, now time.Time) Check {
	who, left := cmp.Or(c.Name, c.File), c.Ends.Sub(now)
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
