package page

import (
	"bytes"
	_ "embed"
	"regexp"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/internal/control"
)

// codesYAML explains every code. Its first lines describe its fields.
//
//go:embed codes.yaml
var codesYAML []byte

// codesPage is the manual's page that is made of codesYAML. Each code is an anchor there.
const codesPage = "docs/reference/codes.md"

// codeGroup is a part of codesPage. Its texts and those of its entries are Markdown.
type codeGroup struct {
	Title, Intro, See string
	Status, Decisions []codeEntry
}

type codeEntry struct{ Code, Meaning, Advice, Follow, Stop string }

func codeGroups() (all []codeGroup) {
	decoder := yaml.NewDecoder(bytes.NewReader(codesYAML))
	decoder.KnownFields(true)
	if err := decoder.Decode(&all); err != nil {
		panic(err)
	}
	return all
}

// advice is what status takes from the codes' entries.
type advice struct {
	Sections map[control.Code]string // the page and heading to read on in
	Nodes    map[string]string       // what to do, by decision code; backticks mark code
}

var link = regexp.MustCompile(`\[([^\]]+)\]\(([^)]+)\)`)

var runbook = sync.OnceValue(func() advice {
	a := advice{map[control.Code]string{}, map[string]string{}}
	for _, g := range codeGroups() {
		for _, e := range g.Status {
			section := codesPage + "#" + e.Code
			if m := link.FindStringSubmatch(e.Advice); m != nil {
				section = "docs/" + m[2]
			}
			a.Sections[control.Code(e.Code)] = section
		}
		for _, e := range g.Decisions {
			if e.Advice != "" {
				a.Nodes[e.Code] = link.ReplaceAllString(e.Advice, "$1")
			}
		}
	}
	return a
})
