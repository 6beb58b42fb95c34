package docs

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// codesPage has a heading for each code that may need an operator.
const codesPage = "reference/codes.md"

// messageIndex has tables with error messages in their first column.
const messageIndex = "runbook.md#find-by-message"

// Search returns the sections whose headings have the query's words or, if none has, those whose
// text has them. The best come first, and equals are in the manual's order. A code finds only itself,
// and a pasted error finds its row in the index of messages.
func (m *Manual) Search(query string) []Section {
	if s, ok := m.findCode(query); ok {
		return []Section{s}
	}
	if s, ok := m.findMessage(query); ok {
		return []Section{s}
	}
	asked := wordsOf(query).withoutFillers()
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
	return slices.Concat(found[inHeadingAndText], found[phraseInText], found[inText])
}

// CodeMarks may surround a pasted code: the brackets that status prints, or quotes.
const CodeMarks = "`[]()'\""

func (m *Manual) findCode(query string) (Section, bool) {
	for _, s := range m.pages[codesPage] {
		if s.level > 1 && strings.EqualFold(strings.Trim(s.Heading, CodeMarks), strings.Trim(query, CodeMarks)) {
			return s, true
		}
	}
	return Section{}, false
}

var (
	messageRow = regexp.MustCompile("(?m)^\\| (`.+?) \\| (.+) \\|$")
	codeSpan   = regexp.MustCompile("`([^`]+)`")
)

// findMessage returns what the index says about the longest message that the query contains, followed by the section that it links to.
func (m *Manual) findMessage(query string) (Section, bool) {
	index, _ := m.Resolve(messageIndex) // without one, there are no messages
	var longest, meaning string
	for _, row := range messageRow.FindAllStringSubmatch(index.Text, -1) {
		for _, message := range codeSpan.FindAllStringSubmatch(row[1], -1) {
			text := message[1][strings.Index(message[1], ":")+1:] // people leave out a prefix such as "etcdserver:"
			if len(message[1]) > len(longest) && strings.Contains(messageWords(query), messageWords(text)) {
				longest, meaning = message[1], row[2]
			}
		}
	}
	index.Text = "`" + longest + "`: " + meaning + "\n"
	if link := linkTarget.FindStringSubmatch(meaning); link != nil {
		to := parseAddress(link[1])
		linked, _ := m.Resolve(Address{cmp.Or(to.Page, index.Page), to.Anchor}.String())
		index.Text += "\n" + linked.Text
	}
	return index, longest != ""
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
	inHeadingAndText       // it has some, and the text has the rest
	phraseInText           // next to each other
	inText
)

func matchOf(asked words, e Entry, s Section) match {
	heading, text := wordsOf(s.Heading).withoutFillers(), wordsOf(s.own).withoutFillers()
	page := wordsOf(strings.TrimSuffix(e.Page, ".md") + " " + e.Title)
	switch {
	case heading.hasAll(asked) && (len(heading) == len(asked) || s.level == 1):
		return isHeading
	case heading.hasAll(asked):
		return inHeading
	case slices.ContainsFunc(asked, heading.has) && slices.Concat(heading, page).hasAll(asked) && !page.hasAll(asked):
		return inHeadingAndPage
	case s.level == 1 && slices.Concat(page, wordsOf(e.Summary)).hasAll(asked):
		return inHeadingAndPage
	case slices.ContainsFunc(asked, heading.has) && text.hasAll(asked):
		return inHeadingAndText
	case strings.Contains(text.String(), asked.String()):
		return phraseInText
	case text.hasAll(asked):
		return inText
	}
	return noMatch
}
