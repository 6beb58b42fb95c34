// Package released holds the names on which other programs may rely: those that a release's manual
// shows, those that are stored, and those that released agents and commands read from each other.
// Each release adds its new names; see RELEASING.md.
// Each list in lists/ has one name a line. To remove a line breaks a promise of docs/compatibility.md.
package released

import (
	"embed"
	"slices"
	"strings"
	"testing"
)

//go:embed lists
var lists embed.FS

// List returns the lines of a list.
func List(t testing.TB, list string) []string {
	t.Helper()
	raw, err := lists.ReadFile("lists/" + list + ".txt")
	if err != nil || len(raw) == 0 {
		t.Fatalf("list %s is missing or empty: %v", list, err)
	}
	return strings.FieldsFunc(string(raw), func(r rune) bool { return r == '\n' })
}

// Check fails the test for each line of the list that is not in current.
func Check(t testing.TB, list string, current []string) {
	t.Helper()
	for _, name := range List(t, list) {
		if !slices.Contains(current, name) {
			t.Errorf("%q was released and is gone; programs that use it would break", name)
		}
	}
}
