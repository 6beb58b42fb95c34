package docs

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	conceptsPage  = "docs/start/concepts.md"
	moreTermsPage = "docs/reference/terms.md"
	maxTerms      = 15
)

// firstPages are the pages that a new user reads.
var firstPages = []string{"README.md", conceptsPage, "docs/production.md", "docs/runbook.md"}

// jargon are the code's names that have no everyday meaning in a manual, and irregular forms of other terms.
var jargon = []string{"ailment", "chain", "charter", "claimant", "fence", "fencing", "founder", "founding", "histories", "hop", "housekeeping", "joiner",
	"keeper", "lapse", "newcomer", "safety wait", "seed", "shipped", "shipping", "stamp", "takes over", "verdict", "witness"}

// terms returns those that a page's table defines.
func terms(t *testing.T, page string) (all []string) {
	t.Helper()
	_, table, _ := strings.Cut(read(t, page), "| term | meaning |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	for _, cell := range find(`(?m)^\| ([^|]+) \|`, table) {
		all = append(all, strings.Split(cell, ", ")...)
	}
	if len(all) == 0 {
		t.Fatalf("%s defines no terms", page)
	}
	return all
}

var codeOrTarget = regexp.MustCompile("`[^`]+`|\\]\\([^)]+\\)")

// usedTerms returns the terms that a page's prose uses. Commands, their output and link targets are not prose.
func usedTerms(page string, terms []string) []string {
	prose := codeOrTarget.ReplaceAllString(fenced.ReplaceAllString(page, ""), "")
	return find(`(?i)\b(`+strings.Join(terms, "|")+`)(?:s|e?d|ing)?\b`, strings.Join(strings.Fields(prose), " "))
}

// TestFirstPagesNeedFewTerms: the first pages use only the terms of Concepts, and no term is defined twice.
func TestFirstPagesNeedFewTerms(t *testing.T) {
	basic, more := terms(t, conceptsPage), terms(t, moreTermsPage)
	if len(basic) > maxTerms {
		t.Errorf("%s defines %d terms: want at most %d, and the rest in %s", conceptsPage, len(basic), maxTerms, moreTermsPage)
	}
	all := slices.Concat(basic, more)
	for i, term := range all {
		if slices.Contains(all[:i], term) {
			t.Errorf("%q is defined twice", term)
		}
	}
	for _, page := range firstPages {
		if used := usedTerms(read(t, page), slices.Concat(more, jargon)); len(used) > 0 {
			t.Errorf("%s uses %q: say it in etcd's terms, or in those of %s", page, used, conceptsPage)
		}
	}
}

func TestTermsAreFoundInProseOnly(t *testing.T) {
	const page = "[Claims](a.md#claim) stop log\nshipping. Reclaim `claim`.\n```\nclaim\n```\n"
	if used := usedTerms(page, []string{"claim", "log shipping"}); !slices.Equal(used, []string{"Claim", "log shipping"}) {
		t.Errorf("found %q", used)
	}
}
