package arch

import (
	"go/ast"
	"path"
	"strings"
	"testing"
)

// plannedWhileActing are the functions of package plan that a step may call, and why.
var plannedWhileActing = map[string]string{
	"KindOf":      "it only names a step",
	"Describe":    "it only names a step",
	"FlagsFor":    "etcd's flags may hold secrets, so they stay out of the observation, which is journalled",
	"SeedAs":      "a backup's etcd version is read from the store during the restore",
	"RestoreAs":   "it limits the result of SeedAs to the versions in the step's bootstrap record",
	"Binds":       "an entry that wins against this node's in the ledger is noted like any other that is read",
	"DefragPause": "it is the limit by which the result of a defragmentation is recorded",
}

// method is a function of the agent or of a component. Plain functions have no receiver type.
type method struct{ dir, receiver, name string }

func receiverOf(f *ast.FuncDecl) (name, typ string) {
	if f.Recv == nil {
		return "", ""
	}
	r := f.Recv.List[0]
	if len(r.Names) > 0 {
		name = r.Names[0].Name
	}
	return name, typeName(r.Type)
}

// typeName returns T for T and *T, and pkg.T for pkg.T and *pkg.T.
func typeName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.StarExpr:
		return typeName(e.X)
	case *ast.SelectorExpr:
		return typeName(e.X) + "." + e.Sel.Name
	case *ast.Ident:
		return e.Name
	}
	return ""
}

// agentCode is the source of the agent and its components.
type agentCode struct {
	funcs  map[method]*ast.FuncDecl
	fields map[string]string // the types of Agent's fields
}

func readAgentCode(t *testing.T) agentCode {
	c := agentCode{map[method]*ast.FuncDecl{}, map[string]string{}}
	for file := range sources(t, false) {
		if !strings.HasPrefix(file, "internal/agent/") {
			continue
		}
		ast.Inspect(parse(t, file), func(n ast.Node) bool {
			if f, ok := n.(*ast.FuncDecl); ok {
				_, typ := receiverOf(f)
				c.funcs[method{path.Dir(file), typ, f.Name.Name}] = f
			}
			if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.Name == "Agent" {
				for _, f := range spec.Type.(*ast.StructType).Fields.List {
					c.fields[f.Names[0].Name] = typeName(f.Type)
				}
			}
			return true
		})
	}
	return c
}

// callee resolves f(), receiver.f() and agent.component.f() in the body of from.
func (c agentCode) callee(from method, call *ast.CallExpr) method {
	self, _ := receiverOf(c.funcs[from])
	switch parts := strings.Split(typeName(call.Fun), "."); {
	case len(parts) == 1:
		return method{from.dir, "", parts[0]}
	case len(parts) == 2 && parts[0] == self:
		return method{from.dir, from.receiver, parts[1]}
	case len(parts) == 3 && parts[0] == self && from.receiver == "Agent":
		pkg, typ, _ := strings.Cut(c.fields[parts[1]], ".")
		return method{path.Join(from.dir, pkg), typ, parts[2]}
	}
	return method{}
}

// TestActDoesNotPlan: a step carries the data that it needs. Agent.do, and what it calls in the agent
// and its components, reads no observation and does not ask the planner. The test does not follow
// interfaces, or the backup that StartBackup leaves running, which outlasts many rounds.
func TestActDoesNotPlan(t *testing.T) {
	const agent = "internal/agent"
	code := readAgentCode(t)
	seen := map[method]bool{{agent + "/backups", "Backups", "backupBy"}: true}
	var visit func(method)
	visit = func(m method) {
		if code.funcs[m] == nil || seen[m] {
			return
		}
		seen[m] = true
		ast.Inspect(code.funcs[m], func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				if n.Sel.Name == "Observation" {
					t.Errorf("%s: %s reads an observation: put the facts in the step", m.dir, m.name)
				}
			case *ast.CallExpr:
				if f := inPlan(n.Fun); f != "" && plannedWhileActing[f] == "" {
					t.Errorf("%s: %s calls plan.%s: put the result in the step", m.dir, m.name, f)
				}
				visit(code.callee(m, n))
			}
			return true
		})
	}
	visit(method{agent, "Agent", "do"})
	visit(method{agent + "/supervisor", "Supervisor", "ComesBack"})
	if !seen[method{agent + "/handover", "Handover", "holdVoters"}] {
		t.Error("the test does not follow Agent.do into the components")
	}
	ast.Inspect(parse(t, agent+"/act.go"), func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok && inPlan(call.Fun) != "" && inPlan(call.Fun) != "Irreversible" {
			t.Errorf("act.go calls plan.%s: put the result in the step", inPlan(call.Fun))
		}
		return true
	})
}
