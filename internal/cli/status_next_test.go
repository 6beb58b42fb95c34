package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/control"
)

// statusThrough runs `quorate status` against an agent that answers s. AGENT stands for its address.
func statusThrough(t *testing.T, s control.Status, variable string, args ...string) string {
	t.Helper()
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(s) }))
	defer agent.Close()
	address := strings.TrimPrefix(agent.URL, "http://")
	t.Setenv("SUDO_USER", "")
	if args = append([]string{"quorate", "status"}, args...); variable != "" {
		t.Setenv(variable, address)
	} else {
		args = append(args, "--agent", address)
	}
	var out strings.Builder
	Main("test", args, &out, &out)
	return strings.ReplaceAll(out.String(), address, "AGENT")
}

// TestStatusGuides: the status is that of a total loss.
func TestStatusGuides(t *testing.T) {
	s := control.Status{Cluster: "prod", State: control.NoQuorum, Code: "no_leader", Voters: 1, Nodes: []control.Node{
		{Name: "a", MemberID: 1, Host: "http://10.0.0.1:2380", Role: "voter", Health: "silent"},
		{Name: "a", Host: "10.0.1.1", Role: "spare", Health: "idle", Code: "quorum_may_return", Doing: "wait: run `quorate resume`"}}}
	s.Degrade(s.Code)
	const flags = "--agent=AGENT --timeout=1m0s"
	for _, variable := range []string{"", "QUORATE_AGENT"} {
		t.Run(variable, func(t *testing.T) {
			out := statusThrough(t, s, variable, "--timeout=1m")
			for _, want := range []string{"\na (10.0.0.1)  voter  unresponsive  -  ", "\na (10.0.1.1)  spare", "`quorate resume " + flags + "`", "\nFinding 1 of 1 [no_leader]\nWhat happened: ", "\nNext step:\n",
				"\n      quorate recover --lost a --wait " + flags + "\n", "\nRunbook: quorate manual runbook#no-quorum\n"} {
				if !strings.Contains(out, want) {
					t.Errorf("lacks %q:\n%s", want, out)
				}
			}
		})
	}
}

func TestStatusNamesTheStore(t *testing.T) {
	s := control.Status{Cluster: "prod", State: control.Degraded, Code: "backup_damaged", StoreURL: "s3://b?region=r&use_path_style=true"}
	s.Degrade(s.Code)
	out := statusThrough(t, s, "")
	for _, want := range []string{" quorate backup verify --all --store='s3://b?region=r&use_path_style=true' --cluster=prod\n", " quorate backup create --agent=AGENT\n"} {
		if !strings.Contains(out, want) {
			t.Errorf("lacks %q:\n%s", want, out)
		}
	}
}
