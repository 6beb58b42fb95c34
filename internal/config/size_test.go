package config

import (
	"slices"
	"strings"
	"testing"
)

// TestSizeGiven: the default counts as given wherever it is set, and reaches the file for another machine.
func TestSizeGiven(t *testing.T) {
	check := func(name string, want bool, args ...string) {
		t.Helper()
		c := parsed(t, args...)
		text, err := c.YAML()
		if err != nil || c.Size != 3 || c.SizeGiven() != want || strings.Contains(string(text), "size: 3") != want {
			t.Errorf("%s: size %s, given %t, file %q, %v", name, c.Size, c.SizeGiven(), text, err)
		}
	}
	check("nowhere", false, "--config="+file(t, "#size: 3\ncluster: a\n"))
	check("a flag", true, "--size=3")
	check("the file", true, "--config="+file(t, "size: 3\n"))
	t.Setenv("QUORATE_SIZE", "3")
	check("a variable", true)
}

// TestReloadOfDefaultSize: writing the default into the file is a change. Losing it again is none.
func TestReloadOfDefaultSize(t *testing.T) {
	path := file(t, "log-level: info\n")
	c := must(t, good(t, "--config="+path)...)
	for _, step := range []struct {
		text    string
		changed []string
	}{{"size: 3\n", []string{"size"}}, {"size: 3\n", nil}, {"log-level: info\n", nil}, {"log-level: debug\n", []string{"log-level"}}} {
		write(t, path, step.text)
		next, changed, err := c.Reload()
		if err != nil || !slices.Equal(changed, step.changed) || !next.SizeGiven() {
			t.Fatalf("after %q: changed %q, given %t, %v", step.text, changed, next.SizeGiven(), err)
		}
		c = next
	}
}
