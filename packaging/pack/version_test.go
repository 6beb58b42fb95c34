package main

import (
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/Masterminds/semver/v3"
)

func TestPackageVersion(t *testing.T) {
	for described, want := range map[string]string{
		"v1.2.3":                       "1.2.3",
		"1.2.3":                        "1.2.3",
		"v1.2.3-dirty":                 "1.2.3+dirty",
		"v1.2.3-4-g628f637":            "1.2.3+4.g628f637",
		"v1.2.3-rc.1":                  "1.2.3~rc.1",
		"v1.2.3-rc-1-4-g628f637-dirty": "1.2.3~rc.1+4.g628f637.dirty",
		"0.1.0+g628f637":               "0.1.0+20260102030405.g628f637",
		"0.1.0+g628f637.dirty":         "0.1.0+20260102030405.g628f637.dirty",
		"0.2.0-rc.1+g628f637":          "0.2.0~rc.1+20260102030405.g628f637",
		"0.1.0+x/y":                    "",
		"628f637":                      "0.0.0+20260102030405.628f637",
		"628f637-dirty":                "0.0.0+20260102030405.628f637.dirty",
		"dev":                          "0.0.0+20260102030405.dev",
		"":                             "",
		"v1.2":                         "",
		"v1.2.3/../x":                  "",
	} {
		got, err := packageVersion(described, time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", described, got, err, want)
		}
	}
}

// TestVersionsSort asks dpkg, and the library that Helm uses. The hashes fall while the commits' times rise.
func TestVersionsSort(t *testing.T) {
	label := regexp.MustCompile(`^[0-9A-Za-z][\w.-]{0,61}[0-9A-Za-z]$`) // a Kubernetes label's value, which is also a valid tag
	var earlier release
	for i, described := range []string{"0.1.0", "0.1.0+gffffffffffff", "0.1.0+g999999999999.dirty", "0.1.0+g000000000001", "0.1.1-rc.1",
		"0.1.1-rc.1+gbbbbbbbbbbbb", "0.1.1-rc.1+gaaaaaaaaaaaa", "0.1.1-rc.2", "0.1.1", "0.1.9+gaaaaaaaaaaaa", "0.1.10",
		"0.2.0-dev+gbbbbbbbbbbbb", "0.2.0-dev+gaaaaaaaaaaaa.dirty", "0.2.0-rc.1", "0.2.0"} {
		version, err := packageVersion(described, time.Date(2026, 1, 1+i, 0, 0, 0, 0, time.UTC))
		if err != nil {
			t.Fatal(err)
		}
		r := release{version: version}
		chart, err := semver.StrictNewVersion(r.chartVersion())
		if err != nil {
			t.Fatalf("chart version %s: %v", r.chartVersion(), err)
		}
		if !label.MatchString(r.imageTag()) {
			t.Errorf("%s is not a valid image tag and label", r.imageTag())
		}
		if i > 0 {
			if out, err := exec.Command("dpkg", "--compare-versions", earlier.version, "lt", version).CombinedOutput(); err != nil || len(out) > 0 {
				t.Errorf("dpkg does not sort %s before %s: %v %s", earlier.version, version, err, out)
			}
			if !semver.MustParse(earlier.chartVersion()).LessThan(chart) {
				t.Errorf("Helm does not sort %s before %s", earlier.chartVersion(), chart)
			}
		}
		earlier = r
	}
}
