package hosts

import (
	"strings"
	"testing"
	"time"
)

// good is a host that nothing speaks against, and looked makes it from changes.
func good(name string) Looked {
	port := Port{Key: "peer-port", Number: 2380}
	return Looked{Host: Host{Name: name, Address: "10.0.0.1"}, Probed: true, Survey: &Survey{Holds: true, Store: &Stored{}},
		Facts: Facts{Kernel: "Linux", Arch: "x86_64", Root: true, Systemd: true, FreeProgram: 1 << 30, Clock: Clock{Known: true, Doubt: time.Millisecond}},
		Measured: Measured{Fsync: Latency{N: 300, P50: time.Millisecond, P99: 2 * time.Millisecond}, Free: 100 << 30, Here: true,
			Calls: []Call{{To: "a", Port: port}, {To: "b", Port: port}, {To: "c", Port: port}}}}
}

// known is a host's clock, off by so much.
func off(d time.Duration) func(*Looked) {
	return func(l *Looked) { l.Facts.Clock.Offset = d }
}

func runs(l *Looked) {
	l.Facts.Release, l.Facts.ReleaseID, l.Facts.Active = Manifest{Cluster: "prod", DataDir: "/data/q", Binary: "1"}, "1", true
	l.Facts.Unit, l.Facts.UnitIsOurs, l.Facts.Settings = "u", true, map[string]string{"name": l.Host.Name}
}

// has is a host of ours whose configuration and environment have these.
func has(settings, variables string) func(*Looked) {
	return func(l *Looked) {
		runs(l)
		l.Facts.Settings, l.Facts.Variables = sums(settings), sums(variables)
	}
}

func TestJudge(t *testing.T) {
	wanted := Wanted{Cluster: "prod", DataDir: "/data/q", Arch: "x86_64", Variables: []string{"HOME"}, Drop: []string{"dns", "OLD"},
		Settings: map[string]bool{"tls-dir": false, "backup-key-dir": false, "insecure": false, "name": false, "data-dir": false, "peers": false, "size": true, "store": false, "backup-recipient": false, "dns": false},
		Limits:   Limits{Clock: time.Second, Fsync: 100 * time.Millisecond, Free: 1 << 30, Program: 150 << 20}}
	call := func(i int, c Call) func(*Looked) {
		return func(l *Looked) { c.Port = l.Measured.Calls[i].Port; l.Measured.Calls[i] = c }
	}
	for name, c := range map[string]struct {
		a, b, c []func(*Looked)
		members string
		listed  string
		gone    []string
		nogo    string
		warn    string
	}{
		"three good hosts": {},
		"no way in":        {b: []func(*Looked){func(l *Looked) { *l = Looked{Host: l.Host, Failed: "the connection was lost"} }}, nogo: "b: the connection was lost"},
		"everything of one host at once": {a: []func(*Looked){func(l *Looked) {
			l.Facts.Arch, l.Facts.Root, l.Facts.Systemd, l.Facts.FreeProgram, l.Facts.Unit = "aarch64", false, false, 1<<20, "theirs"
			l.Probed = false
		}}, nogo: "a: it is Linux aarch64, but the binary is for Linux x86_64; pass a matching one with --binary\n" +
			"a: no root access; log in as root, or allow sudo without a password\n" +
			"a: systemd is not running\n" +
			"a: only 1.0 MiB are free for the binary, which needs 150 MiB\n" +
			"a: it has a quorate.service that `quorate ssh deploy` did not create"},
		"a slow disk":       {a: []func(*Looked){func(l *Looked) { l.Measured.Fsync.P99 = 30 * time.Millisecond }}, warn: "a: its disk is slow: p99 fsync latency is 30ms; etcd recommends less than 10ms"},
		"a disk too slow":   {a: []func(*Looked){func(l *Looked) { l.Measured.Fsync.P99 = 301 * time.Millisecond }}, nogo: "a: its disk is too slow: p99 fsync latency is 301ms, and the limit is 100ms (--max-fsync)"},
		"little room":       {b: []func(*Looked){func(l *Looked) { l.Measured.Free = 3 << 30 }}, warn: "b: only 3.0 GiB are free for the data"},
		"too little room":   {b: []func(*Looked){func(l *Looked) { l.Measured.Free = 300 << 20 }}, nogo: "b: only 300 MiB are free for the data; the minimum is 1.0 GiB"},
		"a port is taken":   {c: []func(*Looked){func(l *Looked) { l.Measured.Taken = []Taken{{Port{"client-port", 2379}, "etcd (process 7)"}} }}, nogo: "c: client-port 2379 is in use by etcd (process 7)"},
		"our own has it":    {c: []func(*Looked){runs, func(l *Looked) { l.Measured.Taken = []Taken{{Port{"client-port", 2379}, "etcd"}} }}},
		"a translated host": {a: []func(*Looked){func(l *Looked) { l.Measured.Here = false }}, nogo: "a: 10.0.0.1 is not an address of this host; behind NAT, use --listen-host 0.0.0.0"},
		"data is there":     {a: []func(*Looked){func(l *Looked) { l.Measured.Data = true }}, warn: "a: it has etcd data from an earlier deployment, which will be reused"},
		"another etcd":      {a: []func(*Looked){func(l *Looked) { l.Facts.Others = []string{"etcd.service"} }}, warn: "a: etcd.service is running on it"},
		"a firewall":        {a: []func(*Looked){call(1, Call{To: "b", Error: "no answer"})}, nogo: "a: it cannot reach b at 2380: no answer"},
		"somebody else":     {a: []func(*Looked){call(1, Call{To: "b", Other: "c"})}, nogo: "a: it cannot reach b at 2380: host c answers there"},
		"unmeasured":        {a: []func(*Looked){func(l *Looked) { l.Measured.Errors = []string{"writing to /data: no space"} }}, nogo: "a: writing to /data: no space"},
		"another cluster's": {a: []func(*Looked){runs, func(l *Looked) { l.Facts.Release.Cluster = "test" }}, nogo: "a: it belongs to cluster test, not prod; give --cluster test, or other hosts"},
		"another node":      {a: []func(*Looked){runs, func(l *Looked) { l.Facts.Settings["name"] = "c" }}, nogo: "a: 10.0.0.1 is already deployed as node c; use that name"},
		"data elsewhere":    {a: []func(*Looked){runs, func(l *Looked) { l.Facts.Release.DataDir = "/old" }}, nogo: "a: its data is in /old, not in /data/q; a deployment cannot move the data directory"},
		"members forgotten": {members: "a d b e-", gone: []string{"x"},
			nogo: "d, e: in the cluster but not in --hosts; list every member, remove it with `quorate ssh destroy`, or use --gone d,e if it is permanently gone"},
		"nobody tells who is a member": {listed: "a b d e", gone: []string{"e"}, nogo: "d: in the current peers files but not in --hosts, and no agent reports the membership; list every host, restart a service, or use --gone d if it is permanently gone"},
		"a spare forgotten":            {members: "a b c", listed: "a b c d"},
		"one gone for good":            {members: "a b c d-", gone: []string{"d"}},
		"said to be gone":              {members: "a b c d", gone: []string{"d"}, nogo: "d: listed in --gone, but is a healthy member; remove it with `quorate ssh destroy`"},
		"settings that would end": {a: []func(*Looked){has("name data-dir peers size store backup-recipient dns of-old", "HOME OLD")}, nogo: "a: its configuration has backup-recipient, peers and store, " +
			"but this deployment does not: give them again, or remove them with --drop backup-recipient,peers,store"},
		"of all alike": {a: []func(*Looked){has("store", "TOKEN")}, b: []func(*Looked){has("store", "TOKEN")}, c: []func(*Looked){has("size", "TOKEN")},
			nogo: "a, b: their configuration has store, the environment has TOKEN, but this deployment does not: give them again, or remove them with --drop store,TOKEN\n" +
				"c: its environment has TOKEN, but this deployment does not: give it again, or remove it with --drop TOKEN"},
		"keys that would go": {a: []func(*Looked){has("backup-key-dir insecure tls-dir", "")}, b: []func(*Looked){has("store tls-dir", "")},
			nogo: "a: its configuration has backup-key-dir and tls-dir, but this deployment does not: give the cluster's --keys again\n" +
				"b: its configuration has store and tls-dir, but this deployment does not: give the cluster's --keys again; give the rest too, or remove it with --drop store"},
		"peers that --hosts made": {a: []func(*Looked){has("peers", ""), func(l *Looked) { l.Facts.Release.Peers = "p" }}},
		"another's settings":      {a: []func(*Looked){has("store", ""), func(l *Looked) { l.Facts.Release.Cluster = "test" }}, nogo: "a: it belongs to cluster test, not prod; give --cluster test, or other hosts"},
		"one clock ahead":         {a: []func(*Looked){off(5 * time.Second)}, nogo: "a: its clock is 5s ahead of the others', and 1s is the limit: is NTP running?"},
		"one clock a little":      {a: []func(*Looked){off(-400 * time.Millisecond)}, warn: "a: its clock is 400ms behind the others'"},
		"our own clock":           {a: []func(*Looked){off(time.Hour)}, b: []func(*Looked){off(time.Hour)}, c: []func(*Looked){off(time.Hour + time.Millisecond)}, warn: "here: this machine's clock is 1h0m0s behind the hosts'"},
		"a vague clock":           {a: []func(*Looked){off(1400 * time.Millisecond), func(l *Looked) { l.Facts.Clock.Doubt = 1300 * time.Millisecond }}},
		"no clock":                {a: []func(*Looked){func(l *Looked) { l.Facts.Clock = Clock{} }}, warn: "a: its clock cannot be read"},
		"two of three clocks known, one off": {a: []func(*Looked){off(3 * time.Second)}, b: []func(*Looked){func(l *Looked) { l.Facts.Clock = Clock{} }},
			nogo: "a: its clock is 3s ahead of this machine's, and 1s is the limit: is NTP running?", warn: "b: its clock cannot be read"},
	} {
		t.Run(name, func(t *testing.T) {
			var all []Looked
			for i, changes := range [][]func(*Looked){c.a, c.b, c.c} {
				l := good(string("abc"[i]))
				for _, change := range changes {
					change(&l)
				}
				all = append(all, l)
			}
			w := wanted
			w.Members, w.Listed, w.Gone = members(c.members), strings.Fields(c.listed), c.gone
			v := Judge(w, all)
			if got := strings.Join(v.NoGo, "\n"); got != c.nogo {
				t.Errorf("no-go\n got %s\nwant %s", got, c.nogo)
			}
			if got := strings.Join(v.Warnings, "\n"); got != c.warn {
				t.Errorf("warnings\n got %s\nwant %s", got, c.warn)
			}
			if v.Go() != (c.nogo == "") {
				t.Errorf("go: %t", v.Go())
			}
		})
	}
}
