package plan

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

// ourSite is that of the specification's machines and of their cluster.
const ourSite cluster.Site = "ca:1"

func TestSite(t *testing.T) {
	for _, table := range siteTables() {
		checkAs(t, table.rows, table.ask)
	}
}

func siteTables() []table {
	return []table{{otherGroupRows(), askOnlyCode}, {siteDetailRows(), askDetail}, {storedSiteRows(), askStoredSite}, {namespaceRows(), askNamespace}}
}

func askOnlyCode(o Observation) string { return string(Decide(o).Code) }

func atSite(s cluster.Site) opt { return view(func(v *cluster.View) { v.Site = s }) }

// bootstrappedAt sets the site of the bootstrap record.
func bootstrappedAt(s cluster.Site) opt {
	return ledger(func(l *Ledger) {
		c := l.Charter.Value()
		c.Site = s
		l.Charter = cluster.Known(c)
	})
}

// replacing is a, b and c with empty disks, after x, y and z have run the cluster.
func replacing(opts ...opt) Observation {
	return see(charter(1, "x", "y", "z"), checkpoint(voters("x", "y", "z")...), ready, snapshot("k", 0), empty("b", "c"),
		fence(func(f *Fence) { f.Newest = cluster.Known(claimOn("x", "y", "z")) }), and(opts...))
}

func listsTerminated(names ...string) opt {
	return view(func(v *cluster.View) {
		for _, n := range names {
			m := machine(n)
			m.State = cluster.Terminated
			v.Peers = append(v.Peers, m)
		}
	})
}

func otherGroupRows() map[string]row {
	const restores, refuses = "all_disks_lost", string(CodeOtherGroup)
	other, noList := atSite("ca:2"), ledger(func(l *Ledger) { l.Checkpoint = cluster.Absent[cluster.Checkpoint]() })
	return map[string]row{
		"the same group":                     {replacing(), restores},
		"another group":                      {replacing(other), refuses},
		"neither has a site":                 {replacing(sites("", "")), refuses},
		"0.5.0 stored no site":               {replacing(sites(ourSite, "")), refuses},
		"the same namespace":                 {replacing(sites("uid-1", "uid-1")), restores},
		"another namespace":                  {replacing(sites("uid-2", "uid-1")), refuses},
		"the list says terminated":           {replacing(other, listsTerminated("x", "y", "z")), restores},
		"EC2 says terminated":                {replacing(other, onEC2("x", "y", "z")), restores},
		"only a majority is terminated":      {replacing(other, listsTerminated("x", "y")), refuses},
		"an operator names all":              {replacing(other, lost("x", "y", "z")), restores},
		"an operator names a majority":       {replacing(other, lost("x", "y")), refuses},
		"one member is listed":               {replacing(other, peers("a", "b", "c", "x")), "quorum_may_return"},
		"a node has the data":                {replacing(other, peers("a", "b", "c", "x"), holds("x", 1, 5, 99)), "survivor_awaited"},
		"no provider can prove a loss":       {replacing(other, listOnly), "quorum_may_return"},
		"the other cluster is paused":        {replacing(other, paused), refuses},
		"it has answered with a veto":        {replacing(other, fence(func(f *Fence) { f.Veto = cluster.ClaimEntry{Kind: cluster.ClaimVeto, Quorum: true} })), "recovery_vetoed"},
		"the agent has just started":         {replacing(other, justStarted), refuses},
		"the member list is unread":          {replacing(other, unknownCheckpoint), "recovery_member_list_unread"},
		"no member list, the same group":     {replacing(noList), restores},
		"no member list, another group":      {replacing(noList, other), refuses},
		"the members have moved to this one": {replacing(bootstrappedAt("ca:2")), restores},
		"the members have left this one":     {replacing(sites(ourSite, "ca:2")), refuses},
	}
}

func siteDetailRows() map[string]row {
	return map[string]row{"another name comes first": {replacing(atSite("ca:2")),
		"give a separate cluster its own --cluster; only if the members are permanently gone, run `quorate recover --lost x,y,z`"}}
}

func askStoredSite(o Observation) string {
	for _, s := range Decide(o).Steps {
		switch s := s.(type) {
		case WriteCheckpoint:
			return "list: " + string(s.Site)
		case WriteCharter:
			return "record: " + string(s.Charter.Site)
		}
	}
	return "nothing"
}

func storedSiteRows() map[string]row {
	return map[string]row{
		"it is stored":                    {house3(), "nothing"},
		"after an upgrade":                {house3(sites(ourSite, "")), "list: ca:1"},
		"after a new CA":                  {house3(atSite("ca:2")), "list: ca:2"},
		"while discovery fails":           {house3(checkpoint(voters("a", "b")...), sourceDown), "list: ca:1"},
		"a bootstrap":                     {see(empty("b", "c")), "record: ca:1"},
		"a recovery by another group":     {replacing(atSite("ca:2"), lost("x", "y", "z")), "record: ca:2"},
		"a recovery by one without sites": {replacing(atSite(""), lost("x", "y", "z")), "record: "},
	}
}

func askNamespace(o Observation) string {
	return fmt.Sprint("same ", o.inMembersNamespace(), ", another ", o.inAnotherNamespace())
}

// Only namespaces shorten a wait, or make disks count as copies.
func namespaceRows() map[string]row {
	const neither = "same false, another false"
	return map[string]row{
		"one namespace":        {replacing(sites("uid-1", "uid-1")), "same true, another false"},
		"two namespaces":       {replacing(sites("uid-2", "uid-1")), "same false, another true"},
		"one CA":               {replacing(), neither},
		"a new CA":             {replacing(atSite("ca:2")), neither},
		"into a namespace":     {replacing(sites("uid-1", ourSite)), neither},
		"out of the namespace": {replacing(sites(ourSite, "uid-1")), neither},
	}
}

// secondGroup is a, b and c, which find the cluster of x, y and z in their store.
func secondGroup() space {
	old := func(n string) axis {
		return axis{n, []opt{asIs, listsTerminated(n), view(func(v *cluster.View) { v.Terminated = append(v.Terminated, n) }),
			view(func(v *cluster.View) { v.Peers = append(v.Peers, machine(n)) }), holds(n, 1, 5, 99), and(empty(n), disowns(n, id(n)))}}
	}
	listedAt := func(s cluster.Site) opt { return storedList(func(c *cluster.Checkpoint) { c.Site = s }) }
	return space{name: "second group", base: func() Observation { return replacing() }, axes: []axis{
		{"site", []opt{asIs, atSite(""), atSite("ca:2"), atSite("uid-1"), atSite("uid-2")}},
		{"record", []opt{asIs, bootstrappedAt(""), bootstrappedAt("ca:2")}},
		{"list", []opt{asIs, listedAt(""), listedAt("uid-1"), unknownCheckpoint, ledger(func(l *Ledger) { l.Checkpoint = cluster.Absent[cluster.Checkpoint]() })}},
		old("x"), old("y"), old("z"),
		{"verdict", []opt{asIs, lost("x"), lost("x", "y", "z")}},
		{"view", []opt{asIs, listOnly, sourceDown}},
	}}
}
