package docs

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/quorate/quorate/docs"
)

func manualOf(files map[string]string) *docs.Manual {
	all := fstest.MapFS{}
	for name, text := range files {
		all[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return docs.Read(all)
}

func TestResolve(t *testing.T) {
	m := manualOf(map[string]string{
		"README.md":      "# Contents\n",
		"runbook.md":     "# Runbook\n## No quorum\n```sh\n# comment\n```\n### Then\n## Slow\n### Then\n",
		"run/tls.md":     "# TLS\n## Renew\n",
		"design/rare.md": "# Rare\n## Split\n## Stups\n",
		"tls.md":         "Moved to [run/tls.md](run/tls.md).\n",
		"run/stups.md":   "Moved to [Stups](../design/rare.md#stups).\n",
		"moved.txt": `# comment line
			runbook.md#two-clusters run/tls.md#twins
			run/tls.md#twins design/rare.md#split
			tls.md#rotate run/tls.md#renew
			gone.md runbook.md
			runbook.md#ping runbook.md#pong
			runbook.md#pong runbook.md#ping`,
	})
	for address, want := range map[string]string{
		"runbook":                     "runbook.md",
		"./docs/Runbook.md#No quorum": "runbook.md#no-quorum",
		"runbook#then-1":              "runbook.md#then-1",
		"../run/tls.md#renew":         "run/tls.md#renew",
		"rare":                        "design/rare.md",
		"tls":                         "run/tls.md",
		"docs/tls.md#renew":           "run/tls.md#renew",
		"tls#rotate":                  "run/tls.md#renew",
		"tls#twins":                   "design/rare.md#split",
		"runbook#two-clusters":        "design/rare.md#split",
		"stups":                       "design/rare.md#stups",
		"gone#slow":                   "runbook.md#slow",
	} {
		if got, err := m.Resolve(address); err != nil || got.Address.String() != want {
			t.Errorf("%s leads to %s, want %s: %v", address, got.Address, want, err)
		}
	}
	for address, want := range map[string]error{
		"": docs.ErrNoPage, "runbok": docs.ErrNoPage, "README": docs.ErrNoPage,
		"runbook#comment": docs.ErrNoSection, "tls#none": docs.ErrNoSection, "runbook#ping": docs.ErrNoSection,
	} {
		if _, err := m.Resolve(address); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", address, err, want)
		}
	}
	if got, _ := m.Resolve("runbook#no-quorum"); got.Text != "## No quorum\n```sh\n# comment\n```\n### Then\n" {
		t.Errorf("the section's text is %q", got.Text)
	}
}

// TestMovesLeadToText: each line of moved.txt ends at a section, and each anchor that a page keeps
// for GitHub leads to the same place as the link behind it.
func TestMovesLeadToText(t *testing.T) {
	m := docs.Embedded()
	for _, old := range m.Moved() {
		if _, err := m.Resolve(old.String()); err != nil {
			t.Errorf("docs/moved.txt: %s: %v", old, err)
		}
	}
	for _, page := range docs.Pages() {
		for _, kept := range find(`(?m)(<a id=".*)`, read(t, "docs/"+page)) {
			anchor, links := find(`<a id="([^"]*)"`, kept)[0], find(`\]\(([^)]+)\)`, kept)
			got, err := m.Resolve(page + "#" + anchor)
			if err != nil || len(links) == 0 {
				t.Errorf("docs/%s keeps the anchor %s: it needs a link behind it, and a line in docs/moved.txt", page, anchor)
			} else if want, _ := m.Resolve(linkFrom(page, links[0])); got.Address != want.Address {
				t.Errorf("docs/%s sends the anchor %s to %s, and docs/moved.txt to %s", page, anchor, links[0], got.Address)
			}
		}
	}
}

func linkFrom(page, link string) string {
	if strings.HasPrefix(link, "#") {
		return page + link
	}
	return path.Join(path.Dir(page), link)
}

// TestPrintedAddresses: each address that the program, the chart, the examples or the packages give leads to its text.
func TestPrintedAddresses(t *testing.T) {
	const name, anchor = `[a-z][a-z0-9/-]*`, `(?:#[\w-]+)?`
	checked := 0
	for _, file := range productFiles(t) {
		text := read(t, file)
		for _, address := range slices.Concat(find(`\b(docs/`+name+`\.md`+anchor+`)`, text), find(`quorate manual (`+name+anchor+`)`, text)) {
			checked++
			if _, err := docs.Embedded().Resolve(address); err != nil {
				t.Errorf("%s gives %s: %v", file, address, err)
			}
		}
	}
	if checked < 50 {
		t.Errorf("found only %d addresses", checked)
	}
}

// productFiles leaves out the examples of --help, which also show searches. Package cli runs those.
func productFiles(t *testing.T) (names []string) {
	for _, dir := range []string{"cmd", "internal", "charts", "examples", "packaging"} {
		err := fs.WalkDir(os.DirFS(root), dir, func(name string, d fs.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() && !strings.Contains(name, "test") && name != "internal/cli/examples.go" {
				names = append(names, name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return names
}
