package arch

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/suite"
)

// selection is the tests that one command of the Makefile runs.
type selection struct {
	stage     string // of suite.StagesFile; if it is set, the packages are not
	tier      suite.Tier
	packages  []string
	run, skip *regexp.Regexp // each may be nil
}

var testCommand = regexp.MustCompile(`(?m)(?:\./test/suite/run|go test) (.*)$`)

// selectionsOf asks make what it would run.
func selectionsOf(t *testing.T, args ...string) (all []selection) {
	t.Helper()
	cmd := exec.Command("make", append([]string{"--dry-run", "-C", root, "GO=go", "TESTFLAGS=", "SUMMARY=", "TIMED="}, args...)...)
	cmd.Env = append(os.Environ(), "MAKEFLAGS=")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("make %s: %v\n%s", args, err, out)
	}
	for _, command := range testCommand.FindAllStringSubmatch(string(out), -1) {
		all = append(all, parseSelection(strings.Fields(strings.ReplaceAll(command[1], "'", ""))))
	}
	return all
}

func parseSelection(args []string) selection {
	s, dir := selection{tier: suite.Quick}, ""
	for i, arg := range args {
		switch {
		case strings.HasPrefix(arg, "./"):
			s.packages = append(s.packages, path.Join(dir, arg))
		case i == 0 && !strings.HasPrefix(arg, "-"):
			s.stage = arg
		case arg == "-C":
			dir = args[i+1]
		case arg == "-run":
			s.run = regexp.MustCompile(args[i+1])
		case arg == "-skip":
			s.skip = regexp.MustCompile(args[i+1])
		case strings.HasSuffix(arg, ",integration"):
			s.tier = suite.Integration
		case strings.HasSuffix(arg, ",integration,long"):
			s.tier = suite.Long
		}
	}
	return s
}

func (s selection) has(test suite.Test, stage string) bool {
	if test.Tier == suite.NeverBuilt || test.Tier > s.tier || s.run != nil && !s.run.MatchString(test.Name) || s.skip != nil && s.skip.MatchString(test.Name) {
		return false
	}
	return stage != "" && s.stage == stage || slices.ContainsFunc(s.packages, func(p string) bool {
		parent, below := strings.CutSuffix(p, "...")
		return p == test.Dir || below && strings.HasPrefix(test.Dir+"/", parent)
	})
}

// TestEveryTestHasAPlace: each test runs once in the gate, in one part of the sweep, or in a long
// target. With -v it prints each test's place.
func TestEveryTestHasAPlace(t *testing.T) {
	tests, rules := readSuite(t)
	gate, long, parts := selectionsOf(t, "test", "test-integration"), selectionsOf(t, "long"), map[string][]selection{}
	for n := 1; n <= 8; n++ {
		parts[fmt.Sprint("make sweep PART=", n)] = selectionsOf(t, "sweep", fmt.Sprint("PART=", n))
	}
	var table []string
	for _, test := range tests {
		stage := rules.For(test).Stage
		var places []string
		search := func(place string, in []selection) {
			for _, s := range in {
				if s.has(test, stage) {
					places = append(places, place)
				}
			}
		}
		if search(".ci/run", gate); rules.InGate(test) != (places != nil) {
			t.Errorf("%s, of stage %q: the gate must run exactly the tests without a build tag, and the stages named test-*", test, stage)
			continue
		}
		if places == nil {
			for place, in := range parts {
				search(place, in)
			}
		}
		// The outside suites take too long for a part.
		if places == nil && (test.Tier == suite.Long || strings.HasPrefix(test.Dir, "test/conformance/")) {
			search("make long", long)
			places = slices.Compact(places)
		}
		if table = append(table, fmt.Sprint(test, " ", places)); len(places) != 1 {
			t.Errorf("%s runs in %q, want one place: check its build tags, %s and the Makefile", test, places, suite.StagesFile)
		}
	}
	if !t.Failed() {
		t.Logf("\n%s", strings.Join(table, "\n"))
	}
}

// TestStagesNameTests: a test that is renamed does not leave the gate unnoticed.
func TestStagesNameTests(t *testing.T) {
	tests, rules := readSuite(t)
	used := map[suite.Rule]bool{}
	for _, test := range tests {
		used[rules.For(test)] = true
	}
	for _, r := range rules {
		if !used[r] {
			t.Errorf("%s: %s gives no test to %s: no file tagged integration has one, or an earlier line takes it", suite.StagesFile, r.Pattern, r.Stage)
		}
	}
}
