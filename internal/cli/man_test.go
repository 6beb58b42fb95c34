package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestManPagesHaveEveryCommandAndFlag(t *testing.T) {
	dir := t.TempDir()
	must(t, writeManPages([]string{dir, "86400"}))
	index, err := os.ReadFile(filepath.Join(dir, "quorate.1"))
	must(t, err)
	for _, n := range commands(t) {
		name := "quorate-" + strings.ReplaceAll(n.Path(), " ", "-")
		if !strings.Contains(string(index), roffText(name+"(1)")) {
			t.Errorf("quorate.1 does not list %s", name)
		}
		page, err := os.ReadFile(filepath.Join(dir, name+".1"))
		must(t, err)
		want := append([]string{roffText(n.Help), " 1970-01-02 "}, roffText(examplesOf(n)[0]))
		for _, f := range n.Flags {
			if !f.Hidden {
				want = append(want, roffText(f.String()), roffText(f.Help))
			}
		}
		for _, text := range want {
			if !strings.Contains(string(page), text) {
				t.Errorf("%s.1 lacks %q", name, text)
			}
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "quorate-ssh-probe.1")); err == nil {
		t.Error("a hidden command has a page")
	}
}

func TestRoffText(t *testing.T) {
	for text, want := range map[string]string{
		`--at "1h ago" \`:   `\-\-at \(dq1h ago\(dq \e`,
		".env\n.ssh a.b":    "\\&.env\n\\&.ssh a.b",
		"'quoted' HOST,… ~": `\(aqquoted\(aq HOST,\[u2026] \(ti`,
	} {
		if got := roffText(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
