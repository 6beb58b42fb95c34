package plan

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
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
	used := map[Code]bool{}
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
		if reasons[code] == "" {
			t.Errorf("%s is used and is not in the catalogue", code)
		}
	}
	texts := map[string]Code{}
	for code, text := range reasons {
		if !used[code] {
			t.Errorf("%s is in the catalogue and is not used", code)
		}
		if other := texts[text]; other != "" {
			t.Errorf("%s and %s have the same text", code, other)
		}
		texts[text] = code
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
