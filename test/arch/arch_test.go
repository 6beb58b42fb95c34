// Package arch holds the tests of the structure: who may import whom, what the
// pure core may use, and that ARCHITECTURE.md names only what exists.
package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	root   = "../.."
	module = "github.com/quorate/quorate/"
)

// pure is all that the core may import of the standard library.
var pure = []string{"cmp", "encoding/json", "fmt", "slices", "strconv", "strings", "time", "maps", "sort", "math", "net/netip"}

// TestCoreImports: cluster imports only the standard library, and plan only cluster and what is pure.
func TestCoreImports(t *testing.T) {
	for file, imports := range sources(t, false) {
		pkg := filepath.ToSlash(filepath.Dir(file))
		for _, imp := range imports {
			if pkg == "internal/cluster" && strings.Contains(imp, ".") {
				t.Errorf("%s imports %s: the nouns are on the standard library alone", file, imp)
			}
			if pkg == "internal/plan" && imp != module+"internal/cluster" && !slices.Contains(pure, imp) {
				t.Errorf("%s imports %s: plan decides, it does not act", file, imp)
			}
		}
	}
}

// TestPlanReadsNoClock: Now is a field of the observation.
func TestPlanReadsNoClock(t *testing.T) {
	for _, call := range []string{"time.Now(", "time.Since(", "time.After(", "time.Sleep(", "rand."} {
		files, err := filepath.Glob(filepath.Join(root, "internal/plan/*.go"))
		if err != nil || len(files) == 0 {
			t.Fatalf("no files of plan: %v", err)
		}
		for _, f := range files {
			raw, err := os.ReadFile(f)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasSuffix(f, "_test.go") && strings.Contains(string(raw), call) {
				t.Errorf("%s calls %s", f, call)
			}
		}
	}
}

// TestArchitecturePage: every file and symbol that the page names exists, and
// the page is short.
func TestArchitecturePage(t *testing.T) {
	raw, err := os.ReadFile(filepath.Join(root, "ARCHITECTURE.md"))
	if err != nil {
		t.Fatal(err)
	}
	page := string(raw)
	if n := strings.Count(page, "\n"); n >= 120 {
		t.Errorf("ARCHITECTURE.md has %d lines: want fewer than 120", n)
	}
	known := symbols(t)
	for _, quoted := range regexp.MustCompile("`([^`\n]+)`").FindAllStringSubmatch(page, -1) {
		name := quoted[1]
		switch {
		case strings.ContainsAny(name, " *<>=$:{") || strings.HasPrefix(name, "-") || strings.HasPrefix(name, "/"):
		case strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "/") || strings.HasSuffix(name, ".md") || strings.HasPrefix(name, "internal/") || strings.HasPrefix(name, "cmd/") || strings.HasPrefix(name, "test/"):
			if !exists(name) {
				t.Errorf("ARCHITECTURE.md names %s: there is none", name)
			}
		case regexp.MustCompile(`^[a-z]+\.[A-Za-z]\w+$`).MatchString(name), regexp.MustCompile(`^Test\w+$`).MatchString(name):
			if !known[name] {
				t.Errorf("ARCHITECTURE.md names %s: there is no such symbol", name)
			}
		}
	}
}

func exists(name string) bool {
	for _, base := range []string{"", "internal"} {
		if _, err := os.Stat(filepath.Join(root, base, name)); err == nil {
			return true
		}
	}
	return false
}

// symbols are package.Name of every top-level declaration, and every test's name.
func symbols(t *testing.T) map[string]bool {
	known := map[string]bool{}
	for file := range sources(t, true) {
		tree, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, file), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		add := func(name string) { known[tree.Name.Name+"."+name], known[name] = true, true }
		for _, d := range tree.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				add(d.Name.Name)
			case *ast.GenDecl:
				for _, s := range d.Specs {
					switch s := s.(type) {
					case *ast.TypeSpec:
						add(s.Name.Name)
					case *ast.ValueSpec:
						for _, n := range s.Names {
							add(n.Name)
						}
					}
				}
			}
		}
	}
	return known
}

// sources maps each Go file below cmd, internal and test to its imports.
func sources(t *testing.T, tests bool) map[string][]string {
	out := map[string][]string{}
	for _, top := range []string{"cmd", "internal", "test"} {
		err := filepath.WalkDir(filepath.Join(root, top), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") && !tests {
				return err
			}
			tree, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
			if err != nil {
				return err
			}
			rel, err := filepath.Rel(root, path)
			var imports []string
			for _, i := range tree.Imports {
				imports = append(imports, strings.Trim(i.Path.Value, `"`))
			}
			out[filepath.ToSlash(rel)] = imports
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return out
}
