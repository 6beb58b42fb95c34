package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The layers, from the top. A package imports only its own layer and those below.
const (
	layerTest = iota
	layerCommand
	layerCLI
	layerApp
	layerAgent
	layerComponent
	layerNode
	layerJob
)

func layer(pkg string) int {
	in := func(dir string) bool { return pkg == dir || strings.HasPrefix(pkg, dir+"/") }
	switch {
	case in("test"), in("internal/testutil"):
		return layerTest
	case in("cmd"):
		return layerCommand
	case in("internal/cli"):
		return layerCLI
	case in("internal/app"):
		return layerApp
	case pkg == "internal/agent":
		return layerAgent
	case in("internal/agent/node"):
		return layerNode
	case in("internal/agent"):
		return layerComponent
	}
	return layerJob
}

// TestLayers: imports run downwards, so product code cannot import test support, and no
// component can hold an Agent. Components do not import each other, and only the agent imports them.
func TestLayers(t *testing.T) {
	for file, imports := range sources(t, false) {
		from := layer(path.Dir(file))
		for _, imp := range imports {
			pkg, ours := strings.CutPrefix(imp, module)
			switch to := layer(pkg); {
			case !ours:
			case to < from:
				t.Errorf("%s imports %s, which is in a higher layer", file, pkg)
			case strings.HasPrefix(pkg, path.Dir(file)+"/"): // a component may have packages below it
			case to == layerComponent && from != layerAgent:
				t.Errorf("%s imports the component %s: only internal/agent may", file, pkg)
			}
		}
	}
}

func parse(t *testing.T, file string) *ast.File {
	t.Helper()
	tree, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, file), nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// inPlan returns X for the expression plan.X, else "".
func inPlan(e ast.Expr) string {
	if s, ok := e.(*ast.SelectorExpr); ok {
		if pkg, ok := s.X.(*ast.Ident); ok && pkg.Name == "plan" {
			return s.Sel.Name
		}
	}
	return ""
}

// TestOnlyActHandlesSteps: a step's meaning is in one place. No other file of the agent or
// its components tests for a type of package plan.
func TestOnlyActHandlesSteps(t *testing.T) {
	const act = "internal/agent/act.go"
	seen := false
	for file := range sources(t, false) {
		if !strings.HasPrefix(file, "internal/agent/") {
			continue
		}
		ast.Inspect(parse(t, file), func(n ast.Node) bool {
			var types []ast.Expr
			switch n := n.(type) {
			case *ast.TypeAssertExpr:
				types = append(types, n.Type)
			case *ast.TypeSwitchStmt:
				for _, c := range n.Body.List {
					types = append(types, c.(*ast.CaseClause).List...)
				}
			}
			if slices.ContainsFunc(types, func(e ast.Expr) bool { return inPlan(e) != "" && inPlan(e) != "Observation" }) {
				if seen = true; file != act {
					t.Errorf("%s handles steps: only %s does", file, act)
				}
			}
			return true
		})
	}
	if !seen {
		t.Errorf("%s handles no step", act)
	}
}

// TestAgentStaysSmall: new state belongs to a component. Embedding would hide fields.
func TestAgentStaysSmall(t *testing.T) {
	const most = 22
	fields := 0
	ast.Inspect(parse(t, "internal/agent/agent.go"), func(n ast.Node) bool {
		if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.Name == "Agent" {
			for _, f := range spec.Type.(*ast.StructType).Fields.List {
				if fields += len(f.Names); len(f.Names) == 0 {
					t.Error("Agent embeds a type")
				}
			}
		}
		return true
	})
	if fields == 0 || fields > most {
		t.Errorf("Agent has %d fields, want 1 to %d", fields, most)
	}
}

// TestComponentsReturnFacts: only observe.go puts an observation together.
func TestComponentsReturnFacts(t *testing.T) {
	for file := range sources(t, false) {
		if !strings.HasPrefix(file, "internal/agent/") {
			continue
		}
		ast.Inspect(parse(t, file), func(n ast.Node) bool {
			if star, ok := n.(*ast.StarExpr); ok && inPlan(star.X) == "Observation" {
				t.Errorf("%s takes a *plan.Observation: return the facts instead", file)
			}
			return true
		})
	}
}

// TestLowPackagesTakeValues: config stands above these packages, so they get values and not settings.
func TestLowPackagesTakeValues(t *testing.T) {
	for file, imports := range sources(t, false) {
		for _, low := range []string{"sys", "etcd", "peers", "backup"} {
			isConfig := func(imp string) bool { return strings.HasPrefix(imp+"/", module+"internal/config/") }
			if strings.HasPrefix(file, "internal/"+low+"/") && slices.ContainsFunc(imports, isConfig) {
				t.Errorf("%s imports config: pass it the values that it needs", file)
			}
		}
	}
}
