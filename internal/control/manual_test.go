package control

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/sys/pki"
)

// TestManualNamesEveryOrder: the manual lists each route that needs more than a viewer's role.
func TestManualNamesEveryOrder(t *testing.T) {
	page, err := os.ReadFile("../../docs/configure/security.md")
	if err != nil {
		t.Fatal(err)
	}
	want, named := map[string]bool{}, map[string]bool{}
	for route, r := range routes(&warden{}) {
		if r.role != pki.Viewer {
			want[route] = true
		}
	}
	for _, route := range regexp.MustCompile("`(GET|POST) /[^`]+`").FindAllString(string(page), -1) {
		named[strings.Trim(route, "`")] = true
	}
	if !maps.Equal(named, want) {
		t.Errorf("security.md names\n%q, want\n%q", slices.Sorted(maps.Keys(named)), slices.Sorted(maps.Keys(want)))
	}
}
