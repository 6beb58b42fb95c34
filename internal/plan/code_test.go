package plan

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/released"
)

// codeForm is the form of a code. No other string in this package has it.
var codeForm = regexp.MustCompile(`^[a-z]+(_[a-z]+)+$`)

// TestCatalogue: the planner uses exactly the codes of the catalogue, and no two read alike.
// The compiler already refuses a code that is listed twice.
func TestCatalogue(t *testing.T) {
	files, _ := filepath.Glob("*.go")
	used := map[Code]bool{"leader_cannot_commit": true} // by agents and journals of 0.2.0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") || file == "reasons.go" {
			continue
		}
		tree, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(tree) {
			if literal, ok := node.(*ast.BasicLit); ok {
				if text, _ := strconv.Unquote(literal.Value); codeForm.MatchString(text) {
					used[Code(text)] = true
				}
			}
		}
	}
	for code := range used {
		if reasons[code].text == "" {
			t.Errorf("%s is used and is not in the catalogue", code)
		}
	}
	texts, sentences := map[string]Code{}, map[string]Code{}
	for code, r := range reasons {
		if !used[code] {
			t.Errorf("%s is in the catalogue and is not used", code)
		}
		if other := texts[r.text]; other != "" {
			t.Errorf("%s and %s have the same text", code, other)
		}
		if other := sentences[r.released]; other != "" && r.released != "" {
			t.Errorf("%s and %s have the same released sentence", code, other)
		}
		texts[r.text], sentences[r.released] = code, code
	}
}

// TestReleasedCodes: no code disappears.
func TestReleasedCodes(t *testing.T) {
	var lines []string
	for _, code := range Codes() {
		lines = append(lines, string(code))
	}
	released.Check(t, "decision-codes", lines)
}

func TestLabel(t *testing.T) {
	for want, d := range map[string]Decision{
		"keep: all is well":                          Decide(house3()),
		"keep: a voter leaves: its clients go first": do(VerbKeep, "voter_leaving", nil).at("drain_requested"),
		"refuse: disk_clone":                         refuse("disk_clone", "newer than the codes"),
	} {
		if got := d.Label(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWasWrittenAs(t *testing.T) {
	removal := do(VerbKeep, "voter_leaving", []any{"as it is worded today"}, RemoveMember{ID: 2, Name: "b"})
	for line, want := range map[string]bool{
		"keep: a voter leaves: RemoveMember{b}":                       true,
		"keep: a voter leaves (b (old): wording): RemoveMember{b}":    true,
		"keep: a voter leaves: RemoveMember{c}":                       false,
		"keep: a voter leaves":                                        false,
		"keep: a voter leaves: StopEtcd{}, RemoveMember{b}":           false,
		"keep: a voter leaves (b): StopEtcd{}, RemoveMember{b}":       false,
		"keep: a voter leaves: its clients go first: RemoveMember{b}": false,
		"keep: a voter's disk is lost: RemoveMember{b}":               false,
		"drain: a voter leaves: RemoveMember{b}":                      false,
	} {
		if got := removal.WasWrittenAs(line); got != want {
			t.Errorf("%q: got %v", line, got)
		}
	}
	if wait("disk_unread").WasWrittenAs("wait: the data directory is unread (why): StopEtcd{}") {
		t.Error("a step that is no longer taken goes unnoticed")
	}
}

func TestOutcome(t *testing.T) {
	d := do(VerbTurn, "restart_now", []any{"roll 1"}, TakeTurn{Roll: 1}, StopEtcd{})
	const want = `{"verb":"turn","code":"restart_now","steps":[{"kind":"TakeTurn","args":"entry 1"},{"kind":"StopEtcd"}]}`
	if got, err := json.Marshal(d.Outcome()); err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
	for _, other := range []Decision{
		do(VerbKeep, d.Code, nil, d.Steps...), do(d.Verb, "restart_unhealthy", nil, d.Steps...), do(d.Verb, d.Code, nil, TakeTurn{Roll: 2}, StopEtcd{}),
	} {
		if other.Outcome().Equal(d.Outcome()) {
			t.Errorf("%s is taken for %s", other, d)
		}
	}
}

// TestReleasedDrain: a released agent journalled the sentence of a pending removal where the code is now.
func TestReleasedDrain(t *testing.T) {
	for _, why := range []string{"a voter leaves", "voter_leaving"} {
		var d Drain
		if err := json.Unmarshal([]byte(`{"why":"`+why+`"}`), &d); err != nil || d.Why != "voter_leaving" {
			t.Errorf("%q reads as %q, %v", why, d.Why, err)
		}
	}
}

// checkSteps: each step's kind is the name of its type, and a removal says whether it was drained.
func checkSteps(t *testing.T, o Observation) {
	t.Helper()
	for _, s := range Decide(o).Steps {
		if kind := KindOf(s); kind != reflect.TypeOf(s).Name() || stepKinds[kind].text == "" {
			t.Errorf("%T is of kind %s", s, kind)
		}
		if r, ok := s.(RemoveMember); ok && r.Drained != (r.ID == Drains(o)) {
			t.Errorf("%+v while %s is drained", r, Drains(o))
		}
	}
}

// TestReleasedJournal: what the released version journalled is still decided the same way.
func TestReleasedJournal(t *testing.T) {
	files, _ := filepath.Glob("../../test/e2e/testdata/628f637/*/store/test/ledger/*/journal/*.json")
	if len(files) == 0 {
		t.Fatal("no journal entries found")
	}
	for _, file := range files {
		var entry struct {
			What struct {
				Decision    string
				Observation Observation
			}
		}
		raw, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(raw, &entry)
		}
		if d := Decide(entry.What.Observation); err != nil || !d.WasWrittenAs(entry.What.Decision) {
			t.Errorf("%s: %v\nthen %s\n now %s", file, err, entry.What.Decision, d)
		}
	}
}
