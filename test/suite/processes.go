package suite

import (
	"go/ast"
	"slices"
)

// models are the packages whose tests start no server, although some of them run a tool.
var models = []string{"internal/plan", "test/agents", "test/arch", "test/planted", "test/sim", "test/suite/run"}

// starters are the packages with which tests start a program or an etcd server.
var starters = []string{"exec", "embed", "process", "testscript"}

// uses maps each function in a package's test files to the names in it.
type uses map[string][]string

func (u uses) add(f *ast.FuncDecl) {
	for node := range ast.Preorder(f) {
		if name, is := node.(*ast.Ident); is {
			u[f.Name.Name] = append(u[f.Name.Name], name.Name)
		}
	}
}

// isRealProcess reports that a test is tagged, or reaches a starter through its helpers. It goes by
// names alone, so it errs towards yes.
func (u uses) isRealProcess(t Test) bool {
	seen := map[string]bool{}
	var starts func(name string) bool
	starts = func(name string) bool {
		if seen[name] {
			return false
		}
		seen[name] = true
		return slices.Contains(starters, name) || slices.ContainsFunc(u[name], starts)
	}
	return !slices.Contains(models, t.Dir) && (t.Tier != Quick || starts(t.Name))
}
