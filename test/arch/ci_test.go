package arch

import (
	"go/build/constraint"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const longOnlyList = "test/long-only.txt"

// A tier is the first of the test targets whose build tags include a test.
type tier int

const (
	tierQuick tier = iota + 1
	tierIntegration
	tierLong
)

// suite is every test, named as directory.TestName.
type suite struct {
	tiers   map[string]tier
	keepers map[string][]string // for each test of longOnlyList, those that keep its rule in CI
}

func readSuite(t *testing.T) suite {
	s := suite{map[string]tier{}, map[string][]string{}}
	declaration := regexp.MustCompile(`(?m)^func (Test\w+)`)
	for file := range sources(t, true) {
		if !strings.HasSuffix(file, "_test.go") {
			continue
		}
		source := read(t, file)
		for _, test := range declaration.FindAllStringSubmatch(source, -1) {
			s.tiers[path.Dir(file)+"."+test[1]] = tierOf(source)
		}
	}
	for line := range strings.Lines(read(t, longOnlyList)) {
		if names := strings.Fields(line); len(names) > 0 && !strings.HasPrefix(line, "#") {
			s.keepers[names[0]] = names[1:]
		}
	}
	return s
}

func tierOf(source string) tier {
	first, _, _ := strings.Cut(source, "\n")
	needs, err := constraint.Parse(first)
	switch {
	case err != nil, needs.Eval(func(tag string) bool { return tag != "integration" && tag != "long" }):
		return tierQuick
	case needs.Eval(func(tag string) bool { return tag != "long" }):
		return tierIntegration
	}
	return tierLong
}

func (s suite) inCI(test string) bool {
	_, listed := s.keepers[test]
	return !listed && (s.tiers[test] == tierQuick || s.tiers[test] == tierIntegration)
}

func read(t *testing.T, file string) string {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

// TestLongOnly: each test that CI leaves out names tests that CI runs.
func TestLongOnly(t *testing.T) {
	// CI selects the tests of these with test/integration.sh, and long.mk runs them all.
	packages := regexp.MustCompile(`^(internal/.*|test/(e2e|fleet|chaos))\.`)
	s := readSuite(t)
	for test, keepers := range s.keepers {
		if s.tiers[test] != tierIntegration || !packages.MatchString(test) {
			t.Errorf("%s lists %s: want a test in a file tagged integration that matches %s", longOnlyList, test, packages)
		}
		if len(keepers) == 0 {
			t.Errorf("%s names no test that keeps the rule of %s", longOnlyList, test)
		}
		for _, keeper := range keepers {
			if !s.inCI(keeper) {
				t.Errorf("%s relies on %s, which CI does not run", test, keeper)
			}
		}
	}
}

// TestInvariantsRunInCI: each row of ARCHITECTURE.md's invariants names a test that CI runs.
func TestInvariantsRunInCI(t *testing.T) {
	s, runs := readSuite(t), map[string]bool{}
	for test := range s.tiers {
		if _, name, _ := strings.Cut(test, "."); s.inCI(test) {
			runs[name] = true
		}
	}
	_, section, _ := strings.Cut(read(t, "ARCHITECTURE.md"), "\n## Invariants\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := regexp.MustCompile(`(?m)^\| (.*) \| .* \| (.*) \|$`).FindAllStringSubmatch(section, -1)
	if len(rows) < 2 {
		t.Fatal("ARCHITECTURE.md has no table of invariants")
	}
	for _, row := range rows[1:] {
		if !slices.ContainsFunc(strings.Split(row[2], "`"), func(name string) bool { return runs[name] }) {
			t.Errorf("CI runs no test of the invariant %q", row[1])
		}
	}
}

// TestRealScenesRunInCI: a model can share a wrong belief with the product, so each of these
// subjects keeps a test on real processes. So does every promise of compatibility.
func TestRealScenesRunInCI(t *testing.T) {
	s := readSuite(t)
	for subject, test := range map[string]string{
		"TLS":           "test/e2e.TestTLS",
		"held requests": "test/e2e.TestNoRequestFails",
		"upgrades":      "test/e2e.TestUpgradeInPlace",
		"backups":       "test/e2e.TestBackupCommands",
		"total loss":    "test/e2e.TestTotalLoss",
		"takeovers":     "test/e2e.TestTakeover",
		"systemd":       "test/hosts.TestDeb",
		"the chart":     "test/kube.TestChart",
		"the AWS stack": "test/fleet.TestFleet",
	} {
		if !s.inCI(test) {
			t.Errorf("CI does not run %s, its real scene of %s", test, subject)
		}
	}
	for test := range s.keepers {
		if strings.Contains(test, "Released") {
			t.Errorf("%s lists the compatibility test %s", longOnlyList, test)
		}
	}
}
