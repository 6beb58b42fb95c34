package status

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/plan"
)

func needsOperator(d decision) bool { return d.Advice != "" || d.Follow != "" }

// TestEntriesAreWhole also checks the variants, which no scene may show.
func TestEntriesAreWhole(t *testing.T) {
	oneSentence := regexp.MustCompile(`^[^;.]+\.$`)
	for _, e := range entries {
		_, isFixed := e.steps.(fixed)
		if e.effect == "" || e.steps == nil || !oneSentence.MatchString(e.summary) {
			t.Errorf("%s needs a summary of one sentence, an effect and steps", e.code)
		}
		if isFixed && e.advice != "" || !isFixed && e.advice+e.section == "" {
			t.Errorf("%s: the manual needs either fixed steps, or else advice or a section", e.code)
		}
		if strings.Contains(describe(e), "{") {
			t.Errorf("%s needs a meaning: the manual cannot fill in its summary", e.code)
		}
		for _, cause := range e.causes {
			if urgency(cause) < 0 || urgency(cause) > urgency(e.code) {
				t.Errorf("%s must come after its cause, %s", e.code, cause)
			}
		}
		for _, v := range e.variants {
			hasOwnSteps := v.steps != nil || v.owners != nil
			if v.name == "" || v.effect == "" || !oneSentence.MatchString(v.summary) || hasOwnSteps && v.is == nil {
				t.Errorf("%s, %s needs a name, a summary of one sentence, an effect, and a test if it has steps", e.code, v.name)
			}
		}
	}
}

// TestDecisionsAreClassified: decisions.yaml lists every decision, with advice or as needing no operator.
func TestDecisionsAreClassified(t *testing.T) {
	for _, code := range plan.Codes() {
		switch d, ok := decisions()[code]; {
		case !ok:
			t.Errorf("decisions.yaml lacks the decision %s", code)
		case !needsOperator(d) && strings.Contains(code.Text(), "`"):
			t.Errorf("%s names a command, so it needs advice in decisions.yaml", code)
		case d.Follow != "" && (d.Advice != "" || urgency(Code(d.Follow)) < 0):
			t.Errorf("%s follows %s: that must be a status code, and the only advice", code, d.Follow)
		}
	}
	for code := range decisions() {
		if !slices.Contains(plan.Codes(), code) {
			t.Errorf("decisions.yaml lists %s: there is no such decision", code)
		}
	}
}

// TestDecisionsAreMarked catches advice that lacks its mark. Status itself goes only by the marks.
func TestDecisionsAreMarked(t *testing.T) {
	givesUpData := regexp.MustCompile(`(?i)quorate recover|--lost|--backup KEY|--empty|--give-up|--override|--force|declare|delete|empty (the|its|it)\b|member remove`)
	for code, d := range decisions() {
		switch {
		case givesUpData.MatchString(withoutLinks(d.Advice)+strings.TrimPrefix(d.Command, resumeCommand)) && !d.LosesData:
			t.Errorf("%s needs loses_data", code)
		case strings.Contains(d.Advice, "{command}") != (d.Command != ""), d.LosesData && d.Command != "":
			t.Errorf("%s: a command needs its place in the advice, and must lose no data", code)
		case !slices.Contains([]string{"", "locally", "on_node"}, d.Runs):
			t.Errorf("%s runs %q", code, d.Runs)
		}
	}
}

// TestDecisionGroups: no code has two entries, and the decisions that need no operator come last, in groups of their own.
func TestDecisionGroups(t *testing.T) {
	listed, normal := 0, false
	for _, g := range decisionGroups() {
		if g.Title == "" || g.Intro == "" || g.Decisions == nil {
			t.Fatalf("the group %q needs a title, an intro and decisions", g.Title)
		}
		listed, normal = listed+len(g.Decisions), normal || !needsOperator(g.Decisions[0])
		for _, d := range g.Decisions {
			if needsOperator(d) == normal {
				t.Errorf("%s is in the wrong group, %q", d.Code, g.Title)
			}
		}
	}
	if listed != len(decisions()) {
		t.Error("decisions.yaml has two entries for one code, and status can print only one")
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
	for _, code := range refused {
		if !needsOperator(decisions()[plan.Code(code)]) {
			t.Errorf("decisions.yaml has no advice for the refusal %s", code)
		}
	}
}

// TestRunbook: a status code leads to its section, or else to its own heading. A decision's advice is plain text.
func TestRunbook(t *testing.T) {
	for code, want := range map[Code]string{
		CodeStoreFailing: "docs/runbook.md#backups-are-failing",
		CodeTooFewVoters: "docs/runbook.md#replace-the-machines",
		"disk_full":      "docs/reference/codes.md#disk_full",
	} {
		if got := firstStep(Status{Code: code}).Section; got != want {
			t.Errorf("%s leads to %s, want %s", code, got, want)
		}
	}
	if got := (Node{Code: "discovery_unavailable"}).Advice(); got != "fix the discovery provider" {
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
