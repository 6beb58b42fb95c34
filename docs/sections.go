package docs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/parser"
	mdtext "github.com/yuin/goldmark/v2/text"
)

// Section is a heading and what stands below it.
type Section struct {
	Address
	Heading string // in Markdown, without its marks
	Text    string // from the heading on, with the subsections

	level int    // the number of the heading's marks; 0 for a whole page
	own   string // Text without the subsections
}

// Sections returns a page as a whole, under its title, and then each of its sections.
// It returns nil if there is no page of exactly that name.
func (m *Manual) Sections(page string) []Section { return slices.Clone(m.pages[page]) }

func parseSections(page, text string) []Section {
	all := []Section{{Address: Address{Page: page}, own: text}}
	anchors, source := Anchors{}, []byte(text)
	for n := parser.New().Parse(source).FirstChild(); n != nil; n = n.NextSibling() {
		if h, ok := n.(*ast.Heading); ok {
			heading, rest := mdtext.NewLines(h.Source()).Str(source), text[h.Pos():]
			all[len(all)-1].own = strings.TrimSuffix(all[len(all)-1].own, rest)
			all = append(all, Section{Address: Address{page, anchors.Next(heading)}, Heading: heading, level: h.Level, own: rest})
		}
	}
	for i := range all {
		all[i].Text = withSubsections(all[i:])
	}
	if len(all) > 1 {
		all[0].Heading = all[1].Heading
	}
	return all
}

// withSubsections returns the text of the first section, and of the deeper ones that follow it.
func withSubsections(sections []Section) string {
	parts := []string{sections[0].own}
	for _, s := range sections[1:] {
		if s.level <= sections[0].level {
			break
		}
		parts = append(parts, s.own)
	}
	return strings.Join(parts, "")
}

// Anchors counts the anchors of one page.
type Anchors map[string]int

// Next returns the anchor of the page's next heading. As on GitHub, a repeated one gets a number.
func (seen Anchors) Next(heading string) string {
	anchor := Anchor(heading)
	earlier := seen[anchor]
	seen[anchor]++
	if earlier > 0 {
		return fmt.Sprintf("%s-%d", anchor, earlier)
	}
	return anchor
}
