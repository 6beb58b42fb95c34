package cli

import (
	"encoding/json"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/statustest"
)

func codesOf(all []control.Finding) (codes []control.Code) {
	for _, f := range all {
		codes = append(codes, f.Code)
	}
	return codes
}

// asOlderAgent returns the status as an agent of 0.4.0 sends it.
func asOlderAgent(s control.Status) control.Status {
	s.Findings = nil
	return s
}

// shownAs runs the command against an agent that answers s. Unlike statusThrough, it parses no command line, which is slow.
func shownAs(t *testing.T, output string, s control.Status) string {
	t.Helper()
	c := statusCmd{Output: output, Target: peersOf(t, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(s) })}
	var out strings.Builder
	_ = c.show(t.Context(), &out, func(control.Status) paste { return paste{} }) // the error is the exit code
	return out.String()
}

func TestEveryCodeHasAScene(t *testing.T) {
	source, err := os.ReadFile("../control/codes.go")
	must(t, err)
	scenes := statustest.Scenes()
	for _, m := range regexp.MustCompile(`Code = "(\w+)"`).FindAllStringSubmatch(string(source), -1) {
		if !slices.ContainsFunc(scenes, func(c statustest.Scene) bool { return string(c.Code) == m[1] }) {
			t.Errorf("package statustest has no scene for %s", m[1])
		}
	}
	for _, c := range scenes {
		if s := statustest.Status(c.Change); s.Code != c.Code || s.Findings[0].Code != s.Code || s.Findings[0].Reason != s.Reason {
			t.Errorf("%s, %s: the status is [%s] %s, with %+v", c.Code, c.Name, s.Code, s.Reason, s.Findings)
		}
	}
}

// TestEveryCodeBesideAVoterThatIsDown finds both in the command's table and in its JSON.
func TestEveryCodeBesideAVoterThatIsDown(t *testing.T) {
	// An earlier agent has no field for these, so it tells of them only if they come first.
	lackField := []control.Code{control.CodeAuthOff, control.CodeAuthPending, control.CodePeerOtherCluster, control.CodeNoLeaderAgent, control.CodeNotBackedUp}
	for _, c := range statustest.Scenes() {
		if c.Code.IsOutage() || c.Name == "the only agent's member is down" { // the agents of the added voters would take over
			continue
		}
		s := statustest.Status(c.Change, statustest.VoterDown)
		for agent, sent := range map[string]control.Status{"current": s, "earlier": asOlderAgent(s)} {
			if agent == "earlier" && slices.Contains(lackField, c.Code) {
				continue
			}
			table := shownAs(t, "table", sent)
			var got control.Status
			must(t, json.Unmarshal([]byte(shownAs(t, "json", sent)), &got))
			for _, want := range []control.Code{c.Code, control.CodeVotersUnhealthy} {
				if !strings.Contains(table, "["+string(want)+"]") || !slices.Contains(codesOf(got.Findings), want) {
					t.Errorf("%s, %s, from the %s agent: %s is missing from %v or from:\n%s", c.Code, c.Name, agent, want, codesOf(got.Findings), table)
				}
			}
		}
	}
}

// TestOneFaultIsOneFinding: a member that is down is not also impaired, and one that is stalled is not also unhealthy.
func TestOneFaultIsOneFinding(t *testing.T) {
	twoFaults := []string{"beside a damaged backup", "the only agent's member is down"}
	for _, c := range statustest.Scenes() {
		s := statustest.Status(c.Change)
		if len(s.Findings) != 1 && !slices.Contains(twoFaults, c.Name) {
			t.Errorf("%s, %s: %v", c.Code, c.Name, codesOf(s.Findings))
		}
		if derived := codesOf(asOlderAgent(s).AllFindings()); !slices.Equal(derived, codesOf(s.Findings)) {
			t.Errorf("%s, %s: from an earlier agent %v, want %v", c.Code, c.Name, derived, codesOf(s.Findings))
		}
	}
}

func TestHealthyStatusHasAnEmptyList(t *testing.T) {
	for _, sent := range []control.Status{statustest.Status(), asOlderAgent(statustest.Status())} {
		if out := statusThrough(t, sent, "", "-o", "json"); !strings.Contains(out, `"findings": [],`) {
			t.Error(out)
		}
	}
}
