package arch

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/suite"
)

func readSuite(t *testing.T) ([]suite.Test, suite.Rules) {
	t.Helper()
	tests, err := suite.Tests(root)
	if err != nil {
		t.Fatal(err)
	}
	rules, err := suite.ReadRules(root)
	if err != nil {
		t.Fatal(err)
	}
	return tests, rules
}

func gateTests(t *testing.T) []suite.Test {
	tests, rules := readSuite(t)
	return slices.DeleteFunc(tests, func(test suite.Test) bool { return !rules.InGate(test) })
}

func read(t *testing.T, file string) string {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

// TestGateStaysShort: a test on real clusters enters the gate only by its name.
func TestGateStaysShort(t *testing.T) {
	const most = 50
	tests, rules := readSuite(t)
	clusters := 0
	for _, test := range tests {
		if test.Dir != "test/e2e" || test.Tier != suite.Integration || !rules.InGate(test) {
			continue
		}
		if clusters++; rules.For(test).Pattern != test.String() {
			t.Errorf("%s puts %s in the gate: name each test instead", rules.For(test).Pattern, test)
		}
	}
	if clusters > most {
		t.Errorf("the gate has %d integration tests of test/e2e, want at most %d: leave one to the sweep", clusters, most)
	}
}

// TestInvariantsRunInCI: each row of ARCHITECTURE.md's invariants names a test that CI runs.
func TestInvariantsRunInCI(t *testing.T) {
	runs := map[string]bool{}
	for _, test := range gateTests(t) {
		runs[test.Name] = true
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
// subjects keeps a test on real processes.
func TestRealScenesRunInCI(t *testing.T) {
	gate := gateTests(t)
	for subject, test := range map[string]string{
		"TLS":              "test/e2e.TestTLS",
		"held requests":    "test/e2e.TestNoRequestFails",
		"upgrades":         "test/e2e.TestUpgradeInPlace",
		"backups":          "test/e2e.TestBackupCommands",
		"--backup-only":    "test/e2e.TestBackupOnly",
		"released data":    "test/e2e.TestReleasedFixtures",
		"the last release": "test/e2e.TestUpgradeFromReleased",
		"total loss":       "test/e2e.TestTotalLoss",
		"takeovers":        "test/e2e.TestTakeover",
		"systemd":          "test/hosts.TestDeb",
		"the chart":        "test/kube.TestChart",
		"the AWS stack":    "test/fleet.TestFleetShort",
	} {
		if !slices.ContainsFunc(gate, func(in suite.Test) bool { return in.String() == test }) {
			t.Errorf("CI does not run %s, its real scene of %s", test, subject)
		}
	}
}
