package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/testutil/released"
)

// A line of the list "values" is a kind, a space and a value. The label of reasonKind is a
// decision-verb, a colon and a value of that kind.
const (
	reasonKind    = "quorate_decisions_total{reason}"
	stepKind      = "quorate_steps_total{step}"
	printStepKind = "print-step"
)

// declarations says where the values of a kind are declared: in which files below internal, and in what form.
var declarations = map[string]struct{ files, pattern string }{
	"cloudwatch":                       {"deploy/stack/alarms.go", `\tMetric\w+ += "(\w+)"`},
	"decision-verb":                    {"plan/*.go", ` Verb = "(\w+)"`},
	printStepKind:                      {"plan/printed.go", `String\(\) string\s+\{\s+return [^"]*"(\w+)\{`},
	stepKind:                           {"plan/stepkinds.go", `\t"(\w+)": +\{`},
	"quorate_resource_low{resource}":   {"sys/limits/*.go", ` Resource = "(\w+)"`},
	"quorate_roll_state{state}":        {"cluster/*.go", ` RollState = "(\w+)"`},
	"quorate_status{state}":            {"control/*.go", ` State = "([\w ]+)"`},
	"quorate_store_requests_total{op}": {"store/*.go", `tally\.add\("(\w+)"\)`},
	"quorate_voter_ails{kind}":         {"plan/*.go", `\tails\w+ += "([\w ]+)"`},
}

// TestReleasedValues covers metric label values, CloudWatch metrics, and variables without a flag.
// Reasons and the kinds in declarations must still be in their registries, from which `make record`
// adds new ones. Any other value is added by hand, and must still be a string literal or a type name
// in the product's source.
func TestReleasedValues(t *testing.T) {
	current, inSource := registeredValues(t), literalsAndTypes(t)
	for _, line := range released.List(t, "values") {
		kind, value, _ := strings.Cut(line, " ")
		_, declared := declarations[kind]
		wholeReason := kind == reasonKind && !strings.HasSuffix(value, " ") // others are the start of a sentence
		if !declared && !wholeReason && inSource[value] {
			current = append(current, line)
		}
	}
	released.Check(t, "values", current)
}

// TestReleasedLabelsHaveValues: a label is not released without its values. Codes have their own
// lists, and the operator names the members and the clients.
func TestReleasedLabelsHaveValues(t *testing.T) {
	values := released.List(t, "values")
	for _, name := range released.List(t, "metrics") {
		if _, label, _ := strings.Cut(name, "{"); slices.Contains([]string{"", "code}", "member}", "client}", "address}"}, label) {
			continue
		}
		if !slices.ContainsFunc(values, func(line string) bool { return strings.HasPrefix(line, name+" ") }) {
			t.Errorf("values.txt has no value of %s", name)
		}
	}
}

// registeredValues returns a line for each reason and each declared value.
func registeredValues(t *testing.T) (lines []string) {
	for _, code := range plan.Codes() {
		_, reason, _ := strings.Cut(plan.Decision{Code: code}.Label(), ": ")
		lines = append(lines, reasonKind+" "+reason)
	}
	printSteps := declaredValues(t, printStepKind)
	for kind := range declarations {
		for _, value := range declaredValues(t, kind) {
			if kind != stepKind || !slices.Contains(printSteps, value) { // print mode has no metrics
				lines = append(lines, kind+" "+value)
			}
		}
	}
	return lines
}

func declaredValues(t *testing.T, kind string) (values []string) {
	d := declarations[kind]
	pattern := regexp.MustCompile(d.pattern)
	files, _ := filepath.Glob(filepath.Join(root, "internal", d.files))
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range pattern.FindAllSubmatch(source, -1) {
			values = append(values, string(m[1]))
		}
	}
	if len(values) == 0 {
		t.Fatalf("internal/%s declares no value of %s; if they have moved, update declarations", d.files, kind)
	}
	return values
}

// literalsAndTypes returns the string literals and type names of the product's source.
func literalsAndTypes(t *testing.T) map[string]bool {
	inSource := map[string]bool{}
	for file := range sources(t, false) {
		if strings.Contains(filepath.Dir(file), "test") {
			continue
		}
		tree, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, file), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(tree) {
			switch node := node.(type) {
			case *ast.TypeSpec:
				inSource[node.Name.Name] = true
			case *ast.BasicLit:
				text, _ := strconv.Unquote(node.Value)
				inSource[text] = true
			}
		}
	}
	return inSource
}
