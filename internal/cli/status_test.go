package cli

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
)

// TestStatusOfTwoClusters: an agent of another cluster in the peers is told, also
// of one that has the same name.
func TestStatusOfTwoClusters(t *testing.T) {
	of := func(name string, ids ...cluster.MemberID) control.Status {
		s := control.Status{Cluster: name, State: control.Healthy}
		for _, id := range ids {
			s.Nodes = append(s.Nodes, control.Node{MemberID: id, Role: "voter"})
		}
		return s
	}
	fresh := control.Status{Cluster: "dev", State: control.NoQuorum, Nodes: []control.Node{{Name: "x", Role: "spare"}}}
	for name, row := range map[string]struct {
		told  []control.Status
		state status.State
	}{
		"one cluster":             {[]control.Status{of("dev", 1, 2, 3), of("dev", 1, 2, 3)}, control.Healthy},
		"an older member list":    {[]control.Status{of("dev", 1, 2, 3), of("dev", 3, 4, 5)}, control.Healthy},
		"two of one name":         {[]control.Status{of("dev", 1, 2, 3), of("dev", 4)}, control.Degraded},
		"two, the other first":    {[]control.Status{of("else", 4), of("dev", 1, 2, 3)}, control.Degraded},
		"one that is no part yet": {[]control.Status{of("dev", 1, 2, 3), fresh}, control.Healthy},
	} {
		var agents []http.HandlerFunc
		for _, s := range row.told {
			agents = append(agents, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(s) })
		}
		c := statusCmd{Target: peersOf(t, agents...)}
		got, err := c.ask(t.Context())
		if err != nil || got.State != row.state || (got.Reason == "") != (row.state == control.Healthy) {
			t.Errorf("%s: %s %q, %v; want %s", name, got.State, got.Reason, err, row.state)
		}
	}
}

// peersOf is a target of these agents; they end with the test.
func peersOf(t *testing.T, agents ...http.HandlerFunc) config.Target {
	t.Helper()
	var list strings.Builder
	for i, serve := range agents {
		agent := httptest.NewServer(serve)
		t.Cleanup(agent.Close)
		host, port, _ := strings.Cut(strings.TrimPrefix(agent.URL, "http://"), ":")
		list.WriteString("- {name: n" + string(rune('a'+i)) + ", host: " + host + ", agent_port: " + port + ", client_port: 1" + string(rune('0'+i)) + ", peer_port: 2" + string(rune('0'+i)) + "}\n")
	}
	path := filepath.Join(t.TempDir(), "peers.yaml")
	must(t, os.WriteFile(path, []byte(list.String()), 0o600))
	return config.Target{Peers: "file://" + path, Timeout: time.Minute, AgentPort: 2378}
}

// TestStatusOfForeignEtcd: the table tells of an etcd that quorate did not start.
func TestStatusOfForeignEtcd(t *testing.T) {
	var out strings.Builder
	printAll(&out, control.Status{Cluster: "dev", State: control.Healthy, Nodes: []control.Node{
		{Name: "a", Role: "leader", Health: "healthy", Doing: "keep: all is well"},
		{Name: "b", Role: "voter", Health: "healthy", Foreign: true, Doing: "serve: voter"}}})
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if n := len(lines); strings.Contains(lines[n-2], "not started by quorate") || !strings.HasSuffix(lines[n-1], "[etcd not started by quorate] voter") {
		t.Errorf("want it of b alone:\n%s", out.String())
	}
}

// TestStatusOfStore: that the store does not answer is told once, whatever else is
// the matter; and so are the voters that are well behind silent agents.
func TestStatusOfStore(t *testing.T) {
	const store = "the store has not answered since 2026-11-21T11:59:15Z: not a directory, as a says"
	for _, first := range []status.Code{status.CodeStoreFailing, status.CodeVotersUnhealthy} {
		s := control.Status{Cluster: "dev", State: control.Degraded, Store: store, Voters: 3, Healthy: 1, Vouched: 1}
		if first != status.CodeStoreFailing {
			s.Degrade(first)
		}
		s.Degrade(status.CodeStoreFailing, store)
		var out strings.Builder
		printAll(&out, s)
		if strings.Count(out.String(), store) != 1 || !strings.Contains(out.String(), "voters 1/3 healthy, 1 more whose agents are unresponsive") {
			t.Errorf("%s", out.String())
		}
	}
}

// TestStatusOfUnheld: why requests may fail during a leadership transfer is told once
// for all who have the same reason.
func TestStatusOfUnheld(t *testing.T) {
	reports := []cluster.Report{{Cluster: "dev", Name: "a", Unheld: "no right"}, {Cluster: "dev", Name: "b", FlagsRefused: "no flag"}, {Cluster: "dev", Name: "c", Unheld: "no right", Unrenewed: "cert-file: x ends at y"}}
	for i := range reports {
		reports[i].Agent = "http://" + reports[i].Name
	}
	var out strings.Builder
	s := status.Summarize("dev", 3, reports, nil, time.Now())
	s.NoteDistrusted([]string{"d: x509: unknown"})
	printAll(&out, s)
	if want := "\nrequests to a, c may fail during a leadership transfer: no right\n"; strings.Count(out.String(), want) != 1 || strings.Count(out.String(), "no right") != 1 {
		t.Errorf("want it once:\n%s", out.String())
	}
	if !strings.Contains(out.String(), "etcd on b does not run with the flags that you configured.\n    no flag\n") {
		t.Errorf("nothing of b's flags:\n%s", out.String())
	}
	if !strings.Contains(out.String(), "on c needs to be renewed.\n    cert-file: x ends at y\n") || !strings.Contains(out.String(), " TLS prevents this agent from reaching d: x509: unknown\n") {
		t.Errorf("nothing of certificates:\n%s", out.String())
	}
}

func TestStatusOfPlaces(t *testing.T) {
	var known, unknown strings.Builder
	printAll(&known, control.Status{Zones: &status.Spread{CanLose: true}, Regions: &status.Spread{Critical: []string{"r1", "r2"}}})
	printAll(&unknown, control.Status{})
	if !strings.Contains(known.String(), "\ncan lose any zone  cannot lose region r1 or r2\n") || strings.Contains(unknown.String(), "lose") {
		t.Errorf("with places:\n%s\nwithout:\n%s", &known, &unknown)
	}
}

func printAll(out io.Writer, s control.Status) { printStatus(out, s, paste{}) }
