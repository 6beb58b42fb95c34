package docs

import (
	"regexp"
	"slices"
	"strings"
)

// codesPage has a heading for each code that status and explain print.
const codesPage = "reference/codes.md"

// Search returns the sections whose headings have the query's words or, if none has, those whose
// text has them. The best come first, and equals are in the manual's order. A code finds only itself.
func (m *Manual) Search(query string) []Section {
	for _, s := range m.pages[codesPage] {
		if strings.EqualFold(strings.Trim(s.Heading, "`"), query) && s.level > 1 {
			return []Section{s}
		}
	}
	asked := wordsOf(query)
	if len(asked) == 0 {
		return nil
	}
	found := map[match][]Section{}
	for _, e := range m.Contents {
		for _, s := range m.pages[e.Page] {
			if s.level > 0 {
				how := matchOf(asked, e, s)
				found[how] = append(found[how], m.pageIfTitle(s))
			}
		}
	}
	if headings := slices.Concat(found[isHeading], found[inHeading], found[inHeadingAndPage]); len(headings) > 0 {
		return headings
	}
	return slices.Concat(found[phraseInText], found[inText])
}

func (m *Manual) pageIfTitle(s Section) Section {
	if s.level == 1 {
		return m.pages[s.Page][0]
	}
	return s
}

// match says how a section has the words of a query.
type match int

const (
	noMatch          match = iota
	isHeading              // the heading has no other words, or is the page's title
	inHeading              // it has them all
	inHeadingAndPage       // it has some, and the page's name has the rest; or the contents describe the page with them
	phraseInText           // next to each other
	inText
)

func matchOf(asked words, e Entry, s Section) match {
	heading, page, text := wordsOf(s.Heading), wordsOf(strings.TrimSuffix(e.Page, ".md")+" "+e.Title), wordsOf(s.own)
	switch {
	case heading.hasAll(asked) && (len(heading) == len(asked) || s.level == 1):
		return isHeading
	case heading.hasAll(asked):
		return inHeading
	case slices.ContainsFunc(asked, heading.has) && slices.Concat(heading, page).hasAll(asked) && !page.hasAll(asked):
		return inHeadingAndPage
	case s.level == 1 && slices.Concat(page, wordsOf(e.Summary)).hasAll(asked):
		return inHeadingAndPage
	case strings.Contains(text.String(), asked.String()):
		return phraseInText
	case text.hasAll(asked):
		return inText
	}
	return noMatch
}

// words are in lower case, and without the s of a plural.
type words []string

var (
	word       = regexp.MustCompile(`[\pL\pN]+`)
	linkTarget = regexp.MustCompile(`\]\([^)]*\)|<a id=.*`)
)

func wordsOf(markdown string) words {
	all := word.FindAllString(strings.ToLower(linkTarget.ReplaceAllString(markdown, " ")), -1)
	for i, w := range all {
		if len(w) > 3 {
			all[i] = strings.TrimSuffix(w, "s")
		}
	}
	return all
}

func (ws words) String() string { return " " + strings.Join(ws, " ") + " " }

// has also takes a word's beginning, unless that is short: "encrypt" finds "encryption", but "no" not "node".
func (ws words) has(asked string) bool {
	return slices.ContainsFunc(ws, func(w string) bool { return w == asked || len(asked) > 3 && strings.HasPrefix(w, asked) })
}

func (ws words) hasAll(asked words) bool {
	return !slices.ContainsFunc(asked, func(w string) bool { return !ws.has(w) })
}
