package docs

import (
	"errors"
	"io/fs"
	"os"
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
		"design/rare.md": "# Rare\n",
	})
	for address, want := range map[string]string{
		"runbook":                     "runbook.md",
		"./docs/Runbook.md#No quorum": "runbook.md#no-quorum",
		"runbook#then-1":              "runbook.md#then-1",
		"../run/tls.md#renew":         "run/tls.md#renew",
		"rare":                        "design/rare.md",
		"tls":                         "run/tls.md",
		"docs/tls.md#renew":           "run/tls.md#renew",
	} {
		if got, err := m.Resolve(address); err != nil || got.Address.String() != want {
			t.Errorf("%s leads to %s, want %s: %v", address, got.Address, want, err)
		}
	}
	for address, want := range map[string]error{
		"": docs.ErrNoPage, "runbok": docs.ErrNoPage, "README": docs.ErrNoPage,
		"runbook#comment": docs.ErrNoSection, "tls#none": docs.ErrNoSection,
	} {
		if _, err := m.Resolve(address); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", address, err, want)
		}
	}
	if got, _ := m.Resolve("runbook#no-quorum"); got.Text != "## No quorum\n```sh\n# comment\n```\n### Then\n" {
		t.Errorf("the section's text is %q", got.Text)
	}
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
