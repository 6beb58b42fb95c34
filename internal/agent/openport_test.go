package agent

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestManualNamesBackupOnlyOrders checks the manual's list of them.
func TestManualNamesBackupOnlyOrders(t *testing.T) {
	page, err := os.ReadFile("../../docs/configure/security.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "## With backup-only\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var named []string
	for _, m := range regexp.MustCompile("`POST (/[^`]+)`").FindAllStringSubmatch(section, -1) {
		named = append(named, m[1])
	}
	if slices.Sort(named); !slices.Equal(named, slices.Sorted(slices.Values(backupOrders))) {
		t.Errorf("security.md names %q, want %q", named, backupOrders)
	}
}
