package plan

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestConversion(t *testing.T) {
	for _, table := range conversionTables() {
		checkAs(t, table.rows, table.ask)
	}
}

func conversionTables() []table {
	return []table{{convertRows(), askCodeAndSteps}, {conversionDueRows(), askConversionDue}, {convertingSelfRows(), askConvertingSelf},
		{convertingMovedRows(), askMoved}, {clientSchemeRows(), askClientSchemes}}
}

func askCodeAndSteps(o Observation) string {
	d := Decide(o)
	return fmt.Sprint(d.Code, " ", d.Steps)
}

func askConversionDue(o Observation) string { return fmt.Sprint(ConversionDue(o)) }
func askConvertingSelf(o Observation) string {
	s := ConvertingSelf(o)
	return s.Scheme + " " + s.PeerURL
}

func prepared() *cluster.Conversion {
	return &cluster.Conversion{Peers: true, Prepared: true, Checked: map[string]string{"a": "", "b": "", "c": ""}}
}

// converting gives a, b and c --tls-convert, and has each accept the others' certificates.
func converting(o *Observation) {
	o.Process.Conversion, o.Process.Stale = prepared(), cluster.Stale{Why: StaleTLS, Since: o.Now.Add(-time.Minute)}
	for i := range o.Reports {
		o.Reports[i].Conversion = prepared()
	}
}

func conversion(f func(*cluster.Conversion)) opt {
	return func(o *Observation) { f(o.Process.Conversion) }
}

// secured returns the members with https for those named.
func secured(members []cluster.Member, names ...string) []cluster.Member {
	members = slices.Clone(members)
	for i, m := range members {
		if slices.Contains(names, m.Name) {
			members[i].PeerURLs = []string{withTLS(m.PeerURLs[0])}
		}
	}
	return members
}

func entriesUseTLS(names ...string) opt {
	return func(o *Observation) {
		o.Members = cluster.Known(secured(o.Members.Value(), names...))
		checkpoint(o.Members.Value()...)(o)
	}
}

func saysTLS(name string) opt {
	return says(name, func(r *cluster.Report) { r.PeerURL = withTLS(r.PeerURL) })
}

func unconverted(name string) opt { return says(name, func(r *cluster.Report) { r.Conversion = nil }) }

func convertRows() map[string]row {
	abc := voters("a", "b", "c")
	joins := func(opts ...opt) Observation {
		return see(append([]opt{peers("a", "b", "d"), keeping(secured(voters("a", "b"), "b")...), asks("d")}, opts...)...)
	}
	hasFlag := func(name string) opt { return says(name, func(r *cluster.Report) { r.Conversion = prepared() }) }
	claimsMoved := says("c", func(r *cluster.Report) { r.Moved = true })
	const adds = "add_learner [WriteCheckpoint{3 members} AddLearner{d}]"
	return map[string]row{
		"its turn":                  {ring("b", converting), "restart_now [UpdateMember{a https://a:2380} StopEtcd{}]"},
		"interrupted":               {ring("b", converting, entriesUseTLS("a")), "restart_now [StopEtcd{}]"},
		"another is not ready":      {ring("b", converting, unconverted("c")), "restart_now [StopEtcd{}]"},
		"another has no flag now":   {ring("b", converting, entriesUseTLS("c"), unconverted("c"), saysTLS("c")), "restart_now [UpdateMember{a https://a:2380} StopEtcd{}]"},
		"our flag is gone":          {ring("b", converting, func(o *Observation) { o.Process.Conversion, o.Self.PeerURL = nil, withTLS(at("a")) }), "restart_now [StopEtcd{}]"},
		"a turn for another reason": {ring("b", converting, newCA(time.Minute)), "restart_now [StopEtcd{}]"},
		"the leader goes last":      {ring("a", converting), "restart_transfer [TransferLeadership{b}]"},
		"a plain node is not added": {joins(), "too_few_voters []"},
		"one with TLS is":           {joins(saysTLS("d")), adds},
		"and one that converts":     {joins(hasFlag("d"), saysTLS("d")), adds},
		"once it knows the members": {joins(hasFlag("d")), "too_few_voters []"},
		"a plain node says why":     {fresh(leads("b", secured(abc, "c")...)), "join_needs_tls []"},
		"TLS without the flag":      {house3(saysTLS("c"), claimsMoved), "member_moved [UpdateMember{c https://c:2380}]"},
		"the keeper has done so":    {house3(saysTLS("c"), claimsMoved, entriesUseTLS("c")), "steady_state []"},
		"it waits for its own turn": {house3(saysTLS("c"), claimsMoved, hasFlag("c")), "steady_state []"},
		"the keeper's own, no flag": {house3(func(o *Observation) { o.Self.PeerURL = withTLS(at("a")) }), "member_moved [UpdateMember{a https://a:2380}]"},
		"mixed schemes are no move": {house3(converting, func(o *Observation) { o.Process.Stale = cluster.Stale{} }, saysTLS("b"), entriesUseTLS("c")), "steady_state []"},
	}
}

func conversionDueRows() map[string]row {
	held := unconverted("c")
	listensTLS := conversion(func(c *cluster.Conversion) { c.PeerTLS = true })
	noPeers := conversion(func(c *cluster.Conversion) { c.Peers = false })
	return map[string]row{
		"all are ready":             {ring("b", converting), "true"},
		"one is not":                {ring("b", converting, held), "false"},
		"etcd lacks the files":      {ring("b", converting, held, conversion(func(c *cluster.Conversion) { c.Prepared = false })), "true"},
		"the entry is ahead":        {ring("b", converting, held, entriesUseTLS("a")), "true"},
		"etcd is ahead":             {ring("b", converting, held, listensTLS), "true"},
		"done":                      {ring("b", converting, entriesUseTLS("a"), listensTLS), "false"},
		"no peer certificate":       {ring("b", converting, entriesUseTLS("a"), noPeers), "false"},
		"an unhealthy etcd is left": {ring("b", converting, sick(time.Minute)), "false"},
		"no entry is known":         {ring("b", converting, listensTLS, func(o *Observation) { o.Members = cluster.Known(voters("b", "c")) }), "false"},
	}
}

func convertingSelfRows() map[string]row {
	foundedWithTLS := ledger(func(l *Ledger) {
		c := l.Charter.Value()
		c.Founders = []cluster.Founder{{Name: "b", PeerURL: withTLS(at("b"))}}
		l.Charter = cluster.Known(c)
	})
	return map[string]row{
		"before the first member": {ring("b", converting), "http http://a:2380"},
		"after it":                {ring("b", converting, entriesUseTLS("c")), "https https://a:2380"},
		"only the founders tell":  {ring("b", converting, foundedWithTLS), "https https://a:2380"},
		"without a certificate":   {ring("b", converting, entriesUseTLS("c"), conversion(func(c *cluster.Conversion) { c.Peers = false })), "http http://a:2380"},
	}
}

func askMoved(o Observation) string { return fmt.Sprint(Claim(o).Moved) }

func convertingMovedRows() map[string]row {
	self := func(url string) opt { return func(o *Observation) { o.Self.PeerURL = url } }
	return map[string]row{
		"another scheme":  {ring("b", converting, self(withTLS(at("a")))), "false"},
		"another address": {ring("b", converting, self(at("y"))), "true"},
	}
}

// askClientSchemes prints the client addresses that DNS has of the first member.
func askClientSchemes(o Observation) string {
	return fmt.Sprint(split(o.Members.Value()[0].ClientURLs))
}

func clientSchemeRows() map[string]row {
	m := voter("a")
	m.ClientURLs = []string{"http://a:2379", "http://b:4001", "https://a:2379"}
	return map[string]row{"the first of each scheme": {see(keeping(m)), "[{a 2379 false} {a 2379 true}]"}}
}
