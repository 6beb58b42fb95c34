package cli

import (
	"strings"
	"testing"
)

func TestManual(t *testing.T) {
	for _, c := range []struct{ page, want, not string }{
		{"", "runbook                   Runbook\n", "docs.go"},
		{"runbook", "## Status codes", "# Concepts"},
		{"reference/cli.md", "## quorate run", "# Runbook"},
		{"docs/runbook.md#no-quorum", "quorate recover --lost b,c", "## Every disk is lost"},
		{"runbook#every-disk-is-lost", "### The ledger is lost", "## No quorum"},
	} {
		if out, errOut, err := quorate("manual", c.page); err != nil || !strings.Contains(out, c.want) || strings.Contains(out, c.not) {
			t.Errorf("%q: want %q and not %q in\n%s%s", c.page, c.want, c.not, out, errOut)
		}
	}
	for page, want := range map[string]string{"runbok": "`quorate manual` lists them", "../README": "no page", "runbook#none": `no section "none"`} {
		if _, errOut, err := quorate("manual", page); exitCode(err) != 2 || !strings.Contains(errOut, want) {
			t.Errorf("%q: %s", page, errOut)
		}
	}
	if got := section("# A\n```sh\n# B\n```\ntext\n# C\n", "a"); got != "# A\n```sh\n# B\n```\ntext\n" {
		t.Errorf("a comment in code ends the section: %q", got)
	}
}
