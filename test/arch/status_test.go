package arch

import (
	"go/ast"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestStatusMatchesNoSentence: rewording a sentence must not change the advice. One file searches what
// etcd, the operating system or a store has said, and it holds no words to search for.
func TestStatusMatchesNoSentence(t *testing.T) {
	const searching = "internal/status/reported.go"
	searches := regexp.MustCompile(`^(regexp\.|(strings|bytes)\.(Contains|Count|Cut|EqualFold|Fields|Has|Index|LastIndex|TrimPrefix|TrimSuffix))`)
	words := regexp.MustCompile(`[A-Za-z]{2}`)
	seen := false
	for file := range sources(t, false) {
		if path.Dir(file) != "internal/status" {
			continue
		}
		seen = seen || file == searching
		ast.Inspect(parse(t, file), func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ImportSpec:
				return false
			case *ast.SelectorExpr:
				if pkg, ok := n.X.(*ast.Ident); ok && file != searching && searches.MatchString(pkg.Name+"."+n.Sel.Name) {
					t.Errorf("%s uses %s.%s: carry the fact as a value", file, pkg.Name, n.Sel.Name)
				}
			case *ast.BasicLit:
				if text, _ := strconv.Unquote(n.Value); file == searching && words.MatchString(text) {
					t.Errorf("%s holds the words %s", file, n.Value)
				}
			}
			return true
		})
	}
	if !seen {
		t.Errorf("there is no %s", searching)
	}
}

// TestCommandsDoNotImportThePage: what both show comes from package status.
func TestCommandsDoNotImportThePage(t *testing.T) {
	for file, imports := range sources(t, false) {
		if strings.HasPrefix(file, "internal/cli/") && slices.Contains(imports, module+"internal/page") {
			t.Errorf("%s imports internal/page", file)
		}
	}
}
