// Run is `go test` for the Makefile. It selects the tests of a stage, and tells a flaky
// real-process test from a broken one.
//
//	run STAGE FLAGS...         the tests that test/stages.txt gives to that stage
//	run FLAGS... ./PACKAGE...  those packages
//
// It runs in the repository's root. $GO names the go command. If $QUORATE_TEST_RESULTS names
// a directory, the stages of one run count their flaky tests together there.
package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/quorate/quorate/test/suite"
)

func main() {
	r := runner{root: ".", goCommand: cmp.Or(os.Getenv("GO"), "go"), results: os.Getenv("QUORATE_TEST_RESULTS"), out: os.Stdout}
	if err := r.run(os.Args[1:]); err != nil {
		for line := range strings.SplitSeq(err.Error(), "\n") {
			fmt.Println("== FAILED:", line)
		}
		os.Exit(1)
	}
}

type runner struct {
	root, goCommand string
	results         string // a directory, or empty
	out             io.Writer

	tests []suite.Test
	flags []string // of go test
}

// run returns one error for each test or package that fails the run.
func (r *runner) run(args []string) (err error) {
	if len(args) == 0 {
		return errors.New("usage: run STAGE FLAGS, or run FLAGS ./PACKAGE")
	}
	if r.tests, err = suite.Tests(r.root); err != nil {
		return err
	}
	var wanted []suite.Test
	var selection []string
	for i, arg := range args {
		switch {
		case strings.HasPrefix(arg, "./"):
			selection = append(selection, arg)
		case i > 0, strings.HasPrefix(arg, "-"):
			r.flags = append(r.flags, arg)
		default:
			if wanted, err = r.testsOf(arg); err != nil {
				return err
			}
			selection = selectTests(wanted...)
		}
	}
	first, err := r.goTest(selection, r.out)
	if err != nil {
		return err
	}
	return errors.Join(first.brokenPackages(), first.lacks(wanted), r.judge(first))
}

func (r *runner) testsOf(stage string) ([]suite.Test, error) {
	rules, err := suite.ReadRules(r.root)
	if err != nil {
		return nil, err
	}
	tests := slices.DeleteFunc(slices.Clone(r.tests), func(t suite.Test) bool { return rules.For(t).Stage != stage })
	if len(tests) == 0 {
		return nil, fmt.Errorf("%s gives no test to the stage %q", suite.StagesFile, stage)
	}
	return tests, nil
}

// selectTests returns go test's arguments for these tests. A test of the same name in another of
// their packages runs too.
func selectTests(tests ...suite.Test) []string {
	var names, packages []string
	for _, t := range tests {
		names, packages = append(names, t.Name), append(packages, "./"+t.Dir)
	}
	slices.Sort(packages)
	return append([]string{"-run", "^(" + strings.Join(names, "|") + ")$"}, slices.Compact(packages)...)
}
