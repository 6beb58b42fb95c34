package arch

import (
	"go/ast"
	"path"
	"strings"
	"testing"
)

// recordWriters are all functions that use WriteCharter or RewriteCharter, and why each may.
// A bootstrap record begins an epoch, so a new entry needs its argument in fence/DESIGN.md.
var recordWriters = map[string]string{
	"internal/agent: Agent.beginEpoch: WriteCharter":             "it has guardEpoch's permit, has checked it again, and has won the start entry",
	"internal/agent: Agent.do: RewriteCharter":                   "the epoch exists already; over an earlier one, the step carries a permit, which is checked again",
	"internal/agent: Agent.Recover: RewriteCharter":              "it puts back the record of the epoch that the operator's authorization ends",
	"internal/agent/fence: Fence.complete: WriteCharter":         "it copies the record out of a start entry, which has ended the earlier epoch",
	"internal/agent/observer: Observer.beginEpoch: WriteCharter": "it records a cluster that its owner has restored, and starts no etcd",
	"internal/ledger: Ledger.mirrorEpoch: WriteCharter":          "it copies a record from the other store",

	"internal/agent/state: Local.RewriteCharter: WriteCharter":    "it passes the call on",
	"internal/agent/state: Remote.WriteCharter: WriteCharter":     "it passes the call on",
	"internal/agent/state: Remote.RewriteCharter: RewriteCharter": "it passes the call on",
	"internal/ledger: Ledger.RewriteCharter: WriteCharter":        "it passes the call on, after placeholders for the earlier epochs",
}

// TestWhoMayBeginAnEpoch also finds a method that is passed as a value. The planner's steps of
// the same names are only data.
func TestWhoMayBeginAnEpoch(t *testing.T) {
	found := map[string]bool{}
	for file := range sources(t, false) {
		if strings.HasPrefix(file, "test/") || strings.HasPrefix(file, "internal/testutil/") {
			continue
		}
		for _, decl := range parse(t, file).Decls {
			for n := range ast.Preorder(decl) {
				if s, is := n.(*ast.SelectorExpr); is && inPlan(s) == "" && (s.Sel.Name == "WriteCharter" || s.Sel.Name == "RewriteCharter") {
					found[path.Dir(file)+": "+nameOf(decl)+": "+s.Sel.Name] = true
				}
			}
		}
	}
	for use := range found {
		if recordWriters[use] == "" {
			t.Errorf("%s may begin an epoch without a permit: use the step plan.WriteCharter, or add it to recordWriters with its argument", use)
		}
	}
	for use := range recordWriters {
		if !found[use] {
			t.Errorf("%s is gone: remove it from recordWriters", use)
		}
	}
}

func nameOf(decl ast.Decl) string {
	f, is := decl.(*ast.FuncDecl)
	if !is {
		return "a variable"
	}
	_, receiver := receiverOf(f)
	return strings.TrimPrefix(receiver+"."+f.Name.Name, ".")
}
