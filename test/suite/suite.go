// Package suite lists the project's tests, and says which stage runs each of them.
// The command in run/ runs a stage, and test/arch checks that no test is left out.
package suite

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
)

// Tier is the first set of build tags that includes a test.
type Tier int

// The tiers.
const (
	NeverBuilt Tier = iota
	Quick
	Integration
	Long
)

// Test is one top-level test or fuzz test.
type Test struct {
	Dir, Name string // Dir is relative to the repository
	Tier      Tier
	// RealProcess says that it starts a program or an etcd server.
	RealProcess bool
}

func (t Test) String() string { return t.Dir + "." + t.Name }

var testName = regexp.MustCompile(`^(Test|Fuzz)($|[^a-z])`)

// Tests returns every test below root, in the order of the files' paths.
func Tests(root string) (all []Test, err error) {
	byDir := map[string]uses{}
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && (d.Name() == "testdata" || strings.ContainsAny(d.Name()[:1], "._")):
			return filepath.SkipDir
		case !strings.HasSuffix(path, "_test.go"), strings.ContainsAny(d.Name()[:1], "._"):
			return nil
		}
		dir, err := filepath.Rel(root, filepath.Dir(path))
		if err != nil {
			return err
		}
		// go test reports a syntax error, and still runs the other packages.
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if file == nil {
			return err
		}
		if byDir[dir] == nil {
			byDir[dir] = uses{}
		}
		tier := tierOf(path)
		for _, decl := range file.Decls {
			f, is := decl.(*ast.FuncDecl)
			if is && tier == Quick {
				byDir[dir].add(f)
			}
			if is && f.Recv == nil && f.Name.Name != "TestMain" && testName.MatchString(f.Name.Name) {
				all = append(all, Test{Dir: dir, Name: f.Name.Name, Tier: tier})
			}
		}
		return nil
	})
	for i, t := range all {
		all[i].RealProcess = byDir[t.Dir].isRealProcess(t)
	}
	return all, err
}

func tierOf(path string) Tier {
	linux := build.Default
	linux.GOOS = "linux"
	for i, tags := range [][]string{nil, {"integration"}, {"integration", "long"}} {
		linux.BuildTags = tags
		if matches, _ := linux.MatchFile(filepath.Split(path)); matches { // go does not build what it cannot read
			return Quick + Tier(i)
		}
	}
	return NeverBuilt
}
