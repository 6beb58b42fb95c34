package arch

import (
	"go/ast"
	"path"
	"testing"

	"github.com/quorate/quorate/internal/plan"
)

// TestCounts pins the numbers that grow when a fault gets one more guard or excuse in place of a fix.
func TestCounts(t *testing.T) {
	for _, c := range []struct {
		what        string
		got, pinned int
	}{
		{"decision codes", len(plan.Codes()), 359},
		{"excuses in test/agents", countExcuses(t), 36},
	} {
		if c.got != c.pinned {
			t.Errorf("there are %d %s, not %d: change the number here, and if it rises, say why in the commit message", c.got, c.what, c.pinned)
		}
	}
}

func countExcuses(t *testing.T) (n int) {
	for file := range sources(t, true) {
		if path.Dir(file) != "test/agents" {
			continue
		}
		for node := range ast.Preorder(parse(t, file)) {
			if call, is := node.(*ast.CallExpr); is && typeName(call.Fun) == "stated" {
				n++
			}
		}
	}
	return n
}
