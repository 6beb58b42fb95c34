package page

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// entries returns the groups' entries by code.
func entries(groups []codeGroup) (status, decisions map[string]codeEntry) {
	status, decisions = map[string]codeEntry{}, map[string]codeEntry{}
	for _, g := range groups {
		for _, e := range g.Status {
			status[e.Code] = e
		}
		for _, e := range g.Decisions {
			decisions[e.Code] = e
		}
	}
	return status, decisions
}

func needsOperator(e codeEntry) bool { return e.Advice != "" || e.Follow != "" }

// TestStatusCodesHaveAdvice: codes.yaml explains every status code, and no other.
func TestStatusCodesHaveAdvice(t *testing.T) {
	codes := submatches(`Code = "(\w+)"`, readFile(t, "../control/codes.go"))
	if len(codes) == 0 {
		t.Fatal("found no status codes")
	}
	status, _ := entries(codeGroups())
	for _, code := range codes {
		if e := status[code]; e.Meaning == "" || e.Advice == "" || e.Follow != "" || e.Stop != "" {
			t.Errorf("codes.yaml needs a meaning and advice for the status code %s, and nothing else: %+v", code, e)
		}
	}
	for code := range status {
		if !slices.Contains(codes, code) {
			t.Errorf("codes.yaml lists %s: there is no such status code", code)
		}
	}
}

// TestDecisionsAreClassified: codes.yaml lists every decision, with advice or as needing no operator.
func TestDecisionsAreClassified(t *testing.T) {
	status, decisions := entries(codeGroups())
	for _, code := range plan.Codes() {
		switch e, ok := decisions[string(code)]; {
		case !ok:
			t.Errorf("codes.yaml lacks the decision %s", code)
		case !needsOperator(e) && strings.Contains(code.Text(), "`"):
			t.Errorf("%s names a command, so it needs advice in codes.yaml", code)
		case e.Follow != "" && (e.Advice != "" || status[e.Follow].Advice == ""):
			t.Errorf("%s follows %s: that must be a status code, and the only advice", code, e.Follow)
		case e.Meaning != "":
			t.Errorf("%s has a meaning in codes.yaml: that belongs in internal/plan/reasons.go", code)
		}
	}
	for code := range decisions {
		if !slices.Contains(plan.Codes(), plan.Code(code)) {
			t.Errorf("codes.yaml lists %s: there is no such decision", code)
		}
	}
}

// TestCodeGroups: no code has two entries, and the decisions that need no operator come last, in groups of their own.
func TestCodeGroups(t *testing.T) {
	groups, listed, normal := codeGroups(), 0, false
	for _, g := range groups {
		if g.Title == "" || g.Intro == "" || (g.Status == nil) == (g.Decisions == nil) {
			t.Fatalf("the group %q needs a title, an intro, and one kind of code", g.Title)
		}
		all := slices.Concat(g.Status, g.Decisions)
		listed, normal = listed+len(all), normal || !needsOperator(all[0])
		for _, e := range all {
			if needsOperator(e) == normal {
				t.Errorf("%s is in the wrong group, %q", e.Code, g.Title)
			}
		}
	}
	if status, decisions := entries(groups); listed != len(status)+len(decisions) {
		t.Error("codes.yaml has two entries for one code, and status can print only one")
	}
}

// TestRefusalsHaveAdvice: only an operator can end a refusal.
func TestRefusalsHaveAdvice(t *testing.T) {
	names, err := filepath.Glob("../plan/*.go")
	must(t, err)
	var source strings.Builder
	for _, name := range names {
		if !strings.HasSuffix(name, "_test.go") {
			source.WriteString(readFile(t, name))
		}
	}
	const refusal = `(?:\brefuse\w*\(|\(VerbRefuse, )`
	refused := submatches(refusal+`"(\w+)"`, source.String())
	for _, constant := range submatches(refusal+`([cC]ode\w+)`, source.String()) {
		refused = append(refused, submatches(constant+` +Code = "(\w+)"`, source.String())...)
	}
	if len(refused) < 40 {
		t.Fatalf("found only the refusals %v", refused)
	}
	_, decisions := entries(codeGroups())
	for _, code := range refused {
		if !needsOperator(decisions[code]) {
			t.Errorf("codes.yaml has no advice for the refusal %s", code)
		}
	}
}

// TestRunbook: a status code leads to the first link of its advice, or else to its own heading. A decision's advice is plain text.
func TestRunbook(t *testing.T) {
	for code, want := range map[control.Code]string{
		control.CodeStoreFailing: "docs/runbook.md#backups-are-failing",
		control.CodeTooFewVoters: "docs/runbook.md#replace-the-machines",
		control.CodeDiskFull:     "docs/reference/codes.md#disk_full",
	} {
		if got := runbook().Sections[code]; got != want {
			t.Errorf("%s leads to %s, want %s", code, got, want)
		}
	}
	if got := runbook().Nodes["discovery_unavailable"]; got != "fix the discovery provider" {
		t.Errorf("discovery_unavailable: %q", got)
	}
}

// submatches returns the first group of each match.
func submatches(pattern, text string) (found []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	return found
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	raw, err := os.ReadFile(name)
	must(t, err)
	return string(raw)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
