package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

func TestBlockedPorts(t *testing.T) {
	probed := func(all map[string]*cluster.Report) {
		for _, r := range all {
			r.Care.Links = []cluster.Link{{Member: 1, Probes: 9}, {Member: 2, Probes: 9}, {Member: 3, Probes: 9}}
		}
	}
	link := func(from string, l cluster.Link) func(map[string]*cluster.Report) {
		return at(from, func(r *cluster.Report) { r.Care.Links[l.Member-1] = l })
	}
	fails := func(from string, to cluster.MemberID) func(map[string]*cluster.Report) {
		return link(from, cluster.Link{Member: to, Failed: cluster.LinkDownAfter})
	}
	closed := func(all map[string]*cluster.Report) { fails("a", 3)(all); fails("b", 3)(all) }
	onC := func(change func(*cluster.Report)) func(map[string]*cluster.Report) { return at("c", change) }
	leaderless := onC(func(r *cluster.Report) { r.Etcd.Healthy = false })
	for name, row := range map[string]struct {
		changes []func(map[string]*cluster.Report)
		want    string
	}{
		"nothing fails":               {nil, ""},
		"the way in is closed":        {changes(closed), "[a b] c:2380;"},
		"for its own agent too":       {changes(closed, fails("c", 3)), "[a b] c:2380;"},
		"and it has no leader":        {changes(closed, leaderless), "[a b] c:2380;"},
		"the way out is closed":       {changes(fails("c", 1), fails("c", 2)), "[c] a:2380;[c] b:2380;"},
		"one probe has failed":        {changes(link("a", cluster.Link{Member: 3, Failed: 1})), ""},
		"only large packets are lost": {changes(link("a", cluster.Link{Member: 3, Failed: 9, LargeOnly: true})), ""},
		"its etcd is down":            {changes(closed, onC(func(r *cluster.Report) { r.Etcd = cluster.EtcdState{} })), ""},
		"its etcd is hung or loading": {changes(closed, leaderless, fails("c", 3)), ""},
		"its etcd is paused":          {changes(closed, onC(func(r *cluster.Report) { r.Care.Paused = true })), ""},
		"its etcd has just started":   {changes(closed, onC(func(r *cluster.Report) { r.Care.Links = nil })), ""},
		"its links have just begun":   {changes(fails("a", 3), link("c", cluster.Link{Member: 1, Probes: 1, New: true})), ""},
		"its machine is gone":         {changes(closed, silent("c")), ""},
		"its report is old":           {changes(closed, onC(func(r *cluster.Report) { r.Age = time.Minute })), ""},
	} {
		reports, members := abc(append(changes(probed), row.changes...)...)
		s, got := Summarize("c", 3, reports, members, moment), ""
		for _, b := range s.BlockedPorts {
			got += fmt.Sprintf("%v %s;", b.From, b.Address)
		}
		if got != row.want || got != "" && s.State == Healthy {
			t.Errorf("%s: got %q while %s, want %q", name, got, s.State, row.want)
		}
	}

	reports, members := abc(probed, closed)
	reports[0].Care.Ails = []cluster.Ailment{{Member: 3, Kind: plan.BadLink, Why: "packets between it and b are dropped"}}
	if s := Summarize("c", 3, reports, members, moment); !strings.HasPrefix(s.Findings[0].Details[0], "c has a bad link: a, b cannot connect to the peer port of c, c:2380") {
		t.Errorf("the reason is %q", s.Reason)
	}
}
