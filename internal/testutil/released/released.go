// Package released holds the names that released versions of quorate offer to other
// programs: commands, flags, variables, routes, JSON fields, metrics, the chart's values and the manual's addresses.
// Each list in lists/ has one name a line. Lines may be added, and never changed or removed.
package released

import (
	"embed"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

//go:embed lists
var lists embed.FS

// Recording reports whether QUORATE_RECORD is set: tests then write lists and fixtures.
func Recording() bool { return os.Getenv("QUORATE_RECORD") != "" }

// List returns the lines of a list.
func List(t testing.TB, list string) []string {
	t.Helper()
	raw, err := lists.ReadFile("lists/" + list + ".txt")
	if err != nil || len(raw) == 0 && !Recording() {
		t.Fatalf("list %s is missing or empty: %v", list, err)
	}
	return strings.FieldsFunc(string(raw), func(r rune) bool { return r == '\n' })
}

// Check fails the test for each line of the list that is not in current. While
// recording, it also adds the new names to the list.
func Check(t testing.TB, list string, current []string) {
	t.Helper()
	recorded := List(t, list)
	for _, name := range recorded {
		if !slices.Contains(current, name) {
			t.Errorf("%q was released and is gone; programs that use it would break", name)
		}
	}
	if !Recording() {
		return
	}
	_, source, _, _ := runtime.Caller(0)
	all := slices.Compact(slices.Sorted(slices.Values(append(recorded, current...))))
	if err := os.WriteFile(filepath.Join(filepath.Dir(source), "lists", list+".txt"), []byte(strings.Join(all, "\n")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}
