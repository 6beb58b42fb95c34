package hosts

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/sys/slice"
)

// Limits are what a host may not exceed.
type Limits struct {
	Clock   time.Duration // between the hosts' clocks
	Fsync   time.Duration // the slowest of a hundred writes
	Free    int64         // bytes, for the data
	Program int64         // bytes, for the program
}

// scarceFree is the free space below which a host gets a warning.
const scarceFree = 8 << 30

// Looked is one host, and all that is known of it. Where Failed is set, nothing
// else is known.
type Looked struct {
	Host     Host
	Failed   string
	Facts    Facts
	Probed   bool
	Measured Measured
	Want     Manifest  // the release that it is to run
	Next     Inventory // of that release
	Faults   []Fault   // of the start-up checks with it
	Survey   *Survey
}

// Misnamed says that the host is another node than it is taken for; empty: it is
// not. Whoever is taken for another leaves no cluster, and looks gone from it.
func (l Looked) Misnamed() string {
	if is := l.Facts.Settings["name"]; is != "" && is != l.Host.Name {
		return fmt.Sprintf("%s is already deployed as node %s; use that name", l.Host.Address, is)
	}
	return ""
}

// Wanted is what the deployment is to be.
type Wanted struct {
	Cluster string
	DataDir string
	Arch    string // of the binary, as uname says
	Limits  Limits
	// Members are the cluster's now; none while nobody tells. Then Listed counts: the
	// names in the peers files in force. Gone are those whose hosts are gone for good,
	// by the user's word.
	Members []Node
	Quorum  bool // their agents report one
	Listed  []string
	Gone    []string
	// Settings are all that there are, and whether this deployment gives them;
	// Variables are those that it gives. Drop are those of both that may end.
	Settings        map[string]bool
	Variables, Drop []string
}

// Verdict is go or no-go, each reason with its host.
type Verdict struct {
	NoGo, Warnings []string
	// Refused says that the settings may not start a new cluster. NoGo then has only that reason.
	Refused bool
	Intent  Intent
}

// Go says that nothing speaks against it.
func (v Verdict) Go() bool { return len(v.NoGo) == 0 }

// Judge says what the deployment will do, or everything that speaks against it.
func Judge(w Wanted, all []Looked) Verdict {
	j := judge{wanted: w}
	for _, l := range all {
		j.host(l)
	}
	j.dropped(all)
	j.clocks(all)
	j.forgotten(all)
	if j.verdict.Go() { // else the facts are incomplete
		var err error
		if j.verdict.Intent, err = intend(w, all); err != nil { // the start-up checks would only show its effects
			return Verdict{NoGo: []string{err.Error()}, Refused: errors.As(err, &errUnprotected{})}
		}
	}
	j.started(all)
	if j.verdict.Go() && j.verdict.Intent.Goal == "" {
		j.no("store", "no host has the cluster's data, and none could read the store; with an older --binary, use that release's `ssh deploy`")
	}
	return j.verdict
}

type judge struct {
	wanted  Wanted
	verdict Verdict
}

func (j *judge) no(host, format string, args ...any) {
	j.verdict.NoGo = append(j.verdict.NoGo, host+": "+fmt.Sprintf(format, args...))
}

func (j *judge) warn(host, format string, args ...any) {
	j.verdict.Warnings = append(j.verdict.Warnings, host+": "+fmt.Sprintf(format, args...))
}

func (j *judge) host(l Looked) {
	name, f := l.Host.Name, l.Facts
	if l.Failed != "" {
		j.no(name, "%s", l.Failed)
		return
	}
	if f.Kernel != "Linux" || f.Arch != j.wanted.Arch {
		j.no(name, "it is %s %s, but the binary is for Linux %s; pass a matching one with --binary", f.Kernel, f.Arch, j.wanted.Arch)
	}
	if !f.Root {
		j.no(name, "no root access; log in as root, or allow sudo without a password")
	}
	if !f.Systemd {
		j.no(name, "systemd is not running")
	}
	if f.FreeProgram < j.wanted.Limits.Program {
		j.no(name, "only %s are free for the binary, which needs %s", bytes(f.FreeProgram), bytes(j.wanted.Limits.Program))
	}
	if f.Unit != "" && !f.UnitIsOurs {
		j.no(name, "it has a quorate.service that `quorate ssh deploy` did not create")
	}
	if c := f.Release.Cluster; c != "" && c != j.wanted.Cluster {
		j.no(name, "it belongs to cluster %s, not %s; give --cluster %s, or other hosts", c, j.wanted.Cluster, c)
	}
	if d := f.Release.DataDir; d != "" && d != j.wanted.DataDir {
		j.no(name, "its data is in %s, not in %s; a deployment cannot move the data directory", d, j.wanted.DataDir)
	}
	if other := l.Misnamed(); other != "" {
		j.no(name, "%s", other)
	}
	for _, other := range f.Others {
		j.warn(name, "%s is running on it", other)
	}
	if l.Probed {
		j.measured(l)
	}
}

func (j *judge) measured(l Looked) {
	name, m, limits := l.Host.Name, l.Measured, j.wanted.Limits
	for _, e := range m.Errors {
		j.no(name, "%s", e)
	}
	switch {
	case m.Fsync.N > 0 && m.Fsync.P99 > limits.Fsync:
		j.no(name, "its disk is too slow: p99 fsync latency is %s, and the limit is %s (--max-fsync)", round(m.Fsync.P99), limits.Fsync)
	case m.Fsync.P99 > FsyncWarning:
		j.warn(name, "its disk is slow: p99 fsync latency is %s; etcd recommends less than %s", round(m.Fsync.P99), FsyncWarning)
	}
	switch {
	case m.Free < limits.Free:
		j.no(name, "only %s are free for the data; the minimum is %s", bytes(m.Free), bytes(limits.Free))
	case m.Free < scarceFree:
		j.warn(name, "only %s are free for the data", bytes(m.Free))
	}
	if !m.Here {
		j.no(name, "%s is not an address of this host; behind NAT, use --listen-host 0.0.0.0", l.Host.Address)
	}
	for _, t := range m.Taken {
		if !l.Facts.Active {
			j.no(name, "%s %d is in use%s", t.Port.Key, t.Port.Number, by(t.Holder))
		}
	}
	if m.Data && !l.Facts.Active {
		j.warn(name, "it has etcd data from an earlier deployment, which will be reused")
	}
	j.calls(name, m.Calls)
}

// calls names each pair of hosts once, with all of its ports.
func (j *judge) calls(name string, calls []Call) {
	type pair struct{ to, why string }
	pairOf := func(c Call) pair {
		if c.Other != "" {
			return pair{c.To, "host " + c.Other + " answers there"}
		}
		return pair{c.To, c.Error}
	}
	for p, alike := range slice.Groups(calls, pairOf) {
		if p.why != "" {
			ports := slice.Map(alike, func(c Call) string { return fmt.Sprint(c.Port.Number) })
			j.no(name, "it cannot reach %s at %s: %s", p.to, strings.Join(ports, ", "), p.why)
		}
	}
}

// clocks compares the hosts with each other, by the median of three or more:
// then one clock that is wrong is the odd one out, be it ours. Ours is the
// measure for fewer.
func (j *judge) clocks(all []Looked) {
	known := slice.Where(all, func(l Looked) bool { return l.Failed == "" && l.Facts.Clock.Known })
	offsets := slice.Map(known, func(l Looked) time.Duration { return l.Facts.Clock.Offset })
	var norm time.Duration
	if len(offsets) >= 3 {
		slices.Sort(offsets)
		norm = offsets[len(offsets)/2]
	}
	for _, l := range all {
		c := l.Facts.Clock
		off := (c.Offset - norm).Abs() - c.Doubt
		switch {
		case l.Failed != "":
		case !c.Known:
			j.warn(l.Host.Name, "its clock cannot be read")
		case off > j.wanted.Limits.Clock:
			j.no(l.Host.Name, "its clock is %s %s %s, and %s is the limit: is NTP running?", round((c.Offset - norm).Abs()), ahead(c.Offset-norm), measure(len(offsets)), j.wanted.Limits.Clock)
		case off > ClockWarning:
			j.warn(l.Host.Name, "its clock is %s %s %s", round((c.Offset - norm).Abs()), ahead(c.Offset-norm), measure(len(offsets)))
		}
	}
	if norm.Abs() > j.wanted.Limits.Clock {
		j.warn("here", "this machine's clock is %s %s the hosts'", round(norm.Abs()), ahead(-norm))
	}
}

func measure(hosts int) string {
	if hosts >= 3 {
		return "the others'"
	}
	return "this machine's"
}

func ahead(d time.Duration) string {
	if d > 0 {
		return "ahead of"
	}
	return "behind"
}

// forgotten are members that the hosts know and that this deployment does not
// name: without their line in the peers file they count as gone, and forgetting
// is no order to remove.
func (j *judge) forgotten(all []Looked) {
	named := slice.Map(all, func(l Looked) string { return l.Host.Name })
	var missing, alive []string
	for _, m := range j.wanted.Members {
		switch {
		case slices.Contains(named, m.Name):
		case !slices.Contains(j.wanted.Gone, m.Name):
			missing = append(missing, m.Name)
		case m.Healthy:
			alive = append(alive, m.Name)
		}
	}
	if len(missing) > 0 {
		j.no(strings.Join(missing, ", "), "in the cluster but not in --hosts; list every member, remove it with `quorate ssh destroy`, or use --gone %s if it is permanently gone", strings.Join(missing, ","))
	}
	if unheard := slice.Without(j.wanted.Listed, named, j.wanted.Gone); len(j.wanted.Members) == 0 && len(unheard) > 0 {
		j.no(strings.Join(unheard, ", "), "in the current peers files but not in --hosts, and no agent reports the membership; list every host, restart a service, or use --gone %s if it is permanently gone", strings.Join(unheard, ","))
	}
	if len(alive) > 0 {
		j.verdict.NoGo = append(j.verdict.NoGo, notGone(alive))
	}
}

func by(holder string) string {
	if holder == "" {
		return ""
	}
	return " by " + holder
}

func round(d time.Duration) time.Duration {
	switch {
	case d > 10*time.Second:
		return d.Round(time.Second)
	case d > 100*time.Millisecond:
		return d.Round(time.Millisecond)
	}
	return d.Round(10 * time.Microsecond)
}

func bytes(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }
