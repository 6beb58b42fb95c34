package status

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestConversionStatus(t *testing.T) {
	now := time.Unix(1e9, 0)
	type pair struct {
		a, b    cluster.Report
		members []cluster.Member
		silent  bool
	}
	convertA := func(p *pair) { p.members[0].PeerURLs, p.a.Conversion.PeerTLS = []string{"https://a:2380"}, true }
	convertAll := func(p *pair) {
		convertA(p)
		p.members[1].PeerURLs, p.b.Conversion.PeerTLS = []string{"https://b:2380"}, true
	}
	for want, change := range map[string]func(*pair){
		"stage peers: 0 of 2 members use TLS with their peers\nplain clients: none": func(*pair) {},
		"stage prepare: 0 of 2 members use TLS with their peers; waiting: restart":  func(p *pair) { p.b.Conversion = nil },
		"waiting: b has no peer certificate":                                        func(p *pair) { p.b.Conversion.Peers = false },
		"waiting: stop the old etcd service on b":                                   func(p *pair) { p.b.Etcd.Foreign = true },
		"waiting: etcd on b has yet to restart":                                     func(p *pair) { p.b.Conversion.Prepared = false },
		"waiting: a has not checked the peer certificate of b":                      func(p *pair) { delete(p.a.Conversion.Checked, "b") },
		"waiting: b cannot use TLS with a: expired":                                 func(p *pair) { p.b.Conversion.Checked["a"] = "expired" },
		"the agent of b does not respond\nplain clients: not known for b":           func(p *pair) { p.silent = true },
		"stage peers: 1 of 2":                                                       convertA,
		"stage peers: 0 of 2":                                                       func(p *pair) { convertA(p); p.a.Conversion.PeerTLS = false },
		"stage clients: 2 of 2":                                                     convertAll,
		"remove --tls-convert from a\n":                                             func(p *pair) { convertAll(p); p.b.Conversion = nil },
		"stage clients: 0 of 2":                                                     func(p *pair) { p.a.Conversion.Peers, p.b.Conversion.Peers = false, false },
		"plain clients: not known for a (":                                          func(p *pair) { p.a.Conversion.Counted = false },
		"plain clients: none in": func(p *pair) { // b's agent, before it had the flag
			p.a.Conversion.PlainClients, p.b.Launched = []cluster.PlainClient{{Host: "b", Last: now.Add(-time.Minute)}}, now.Add(-time.Second)
		},
		"plain clients: y (connected), x (1m0s ago)": func(p *pair) {
			p.a.Conversion.PlainClients = []cluster.PlainClient{{Host: "x", Last: now.Add(-time.Hour)}, {Host: "y", Last: now.Add(-time.Hour)}}
			p.b.Conversion.PlainClients = []cluster.PlainClient{{Host: "x", Last: now.Add(-time.Minute)}, {Host: "y", Open: 1, Last: now}}
		},
	} {
		var p pair
		for i, r := range []*cluster.Report{&p.a, &p.b} {
			name := "ab"[i : i+1]
			*r = cluster.Report{Name: name, PeerURL: "http://" + name + ":2380", Disk: cluster.Disk{State: cluster.DiskData}, Etcd: cluster.EtcdState{Running: true},
				Conversion: &cluster.Conversion{Peers: true, Prepared: true, Counted: true, Checked: map[string]string{"a": "", "b": ""}}}
			p.members = append(p.members, cluster.Member{Name: name, PeerURLs: []string{r.PeerURL}})
		}
		change(&p)
		reports := []cluster.Report{p.a, p.b}
		if p.silent {
			reports = reports[:1]
		}
		if got := strings.Join(conversionOf(reports, p.members).Describe(now), "\n"); !strings.Contains(got, want) {
			t.Errorf("no %q in:\n%s", want, got)
		}
	}
	if c := conversionOf([]cluster.Report{{Name: "a"}}, nil); c != nil {
		t.Errorf("without the flag: %+v", c)
	}
}

// TestStoppingVoterDegrades: a script that restarts members in turn must not go on.
func TestStoppingVoterDegrades(t *testing.T) {
	s := Status{Voters: 2, Healthy: 2, Epoch: 1, Proven: true, Nodes: []Node{{Name: "a", Role: "leader"}, {Name: "b", Role: "voter"}}}
	if (facts{Status: &s, led: true}).judge(); s.State != Healthy {
		t.Fatalf("%s: %s", s.State, s.Reason)
	}
	fill(&s.Nodes[1], cluster.Report{Name: "b", Restarting: true})
	if (facts{Status: &s, led: true}).judge(); s.State != Degraded || !strings.HasPrefix(s.Reason, "the agent on b is stopping its etcd") {
		t.Errorf("%s: %s", s.State, s.Reason)
	}
}
