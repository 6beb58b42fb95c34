package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/released"
)

// TestReleasedValues covers what the released manual shows of metric label values, CloudWatch metrics,
// and variables without a flag. A line of the list is a kind, a space and a value. The value must
// still be a string literal in the product's source.
func TestReleasedValues(t *testing.T) {
	inSource := literals(t)
	for _, line := range released.List(t, "values") {
		if _, value, _ := strings.Cut(line, " "); !inSource[value] {
			t.Errorf("%q was released and is gone; programs that use it would break", line)
		}
	}
}

// literals returns the string literals of the product's source.
func literals(t *testing.T) map[string]bool {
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
			if literal, ok := node.(*ast.BasicLit); ok {
				text, _ := strconv.Unquote(literal.Value)
				inSource[text] = true
			}
		}
	}
	return inSource
}
