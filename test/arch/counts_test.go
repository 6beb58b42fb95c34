package arch

import (
	"go/ast"
	"path"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/plan"
)

// TestCounts pins the numbers that grow when a fault gets one more guard or excuse in place of a fix.
func TestCounts(t *testing.T) {
	for _, c := range []struct {
		what        string
		got, pinned int
	}{
		{"decision codes", len(plan.Codes()), 356},
		{"fields that plan.Observation reaches", countFields(reflect.TypeFor[plan.Observation](), map[reflect.Type]bool{}), 832},
		{"methods of Agent", countAgentMethods(t), 117},
		{"excuses in test/agents", countExcuses(t), 38},
	} {
		if c.got != c.pinned {
			t.Errorf("there are %d %s, not %d: change the number here, and if it rises, say why in the commit message", c.got, c.what, c.pinned)
		}
	}
}

// countFields counts each of this project's types once, with its unexported fields. Each kind of cluster.Fact is a type.
func countFields(t reflect.Type, seen map[reflect.Type]bool) (n int) {
	if seen[t] || t.PkgPath() != "" && !strings.HasPrefix(t.PkgPath(), module) {
		return 0
	}
	switch seen[t] = true; t.Kind() {
	case reflect.Struct:
		for field := range t.Fields() {
			n += 1 + countFields(field.Type, seen)
		}
	case reflect.Map:
		n = countFields(t.Key(), seen) + countFields(t.Elem(), seen)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		n = countFields(t.Elem(), seen)
	}
	return n
}

func countAgentMethods(t *testing.T) (n int) {
	for m := range readAgentCode(t).funcs {
		if m.dir == "internal/agent" && m.receiver == "Agent" {
			n++
		}
	}
	return n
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
