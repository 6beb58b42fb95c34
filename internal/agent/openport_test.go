package agent

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestManualNamesBackupOnlyOrders checks the last column of the manual's table of orders.
func TestManualNamesBackupOnlyOrders(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/access.md")
	if err != nil {
		t.Fatal(err)
	}
	var named []string
	order := regexp.MustCompile("`POST (/[^`]+)`")
	for row := range strings.Lines(string(page)) {
		for _, m := range order.FindAllStringSubmatch(row, -1) {
			if !strings.HasSuffix(row, "| no |\n") {
				named = append(named, m[1])
			}
		}
	}
	if slices.Sort(named); !slices.Equal(named, slices.Sorted(slices.Values(backupOrders))) {
		t.Errorf("access.md names %q, want %q", named, backupOrders)
	}
}
