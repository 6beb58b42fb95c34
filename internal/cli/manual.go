package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/quorate/quorate/docs"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/sys/input"
)

// manualCmd prints the embedded manual.
type manualCmd struct {
	Words []string `arg:"" optional:"" name:"word" help:"A page, such as runbook; a section as alerts name it, such as docs/runbook.md#no-quorum; a code; or words to search for. Default: list the pages."`
}

func (c *manualCmd) Run(out io.Writer) error {
	text, err := lookUp(docs.Embedded(), strings.TrimSpace(strings.Join(c.Words, " ")))
	if err != nil {
		return input.Bad(err)
	}
	_, err = io.WriteString(out, text)
	return err
}

// lookUp returns what `quorate manual` prints for a query.
func lookUp(manual *docs.Manual, query string) (string, error) {
	if query == "" {
		return listPages(manual.Contents), nil
	}
	page, anchor, hasAnchor := strings.Cut(query, "#")
	section, err := manual.Resolve(query)
	routine := status.Routine(strings.ToLower(strings.Trim(cmp.Or(anchor, query), docs.CodeMarks)))
	switch {
	case err == nil:
		return section.Text, nil
	case routine != "":
		return routine, nil
	case errors.Is(err, docs.ErrNoSection):
		return "", fmt.Errorf("page: %s has no section %q; `quorate manual %[1]s` prints the whole page", page, anchor)
	case hasAnchor, strings.HasSuffix(page, ".md"), strings.HasPrefix(page, "../"): // meant as an address
		return "", fmt.Errorf("page: there is no page %q; `quorate manual` lists them", page)
	}
	switch found := manual.Search(query); len(found) {
	case 0:
		return "", fmt.Errorf("page: no page is named %q or mentions it; `quorate manual` lists them. If something is wrong, run `quorate status`, or read `quorate manual runbook`", query)
	case 1:
		return fmt.Sprintf("From %s (%s):\n\n%s", pageTitle(manual, found[0]), typedAs(docs.Address{Page: found[0].Page}), found[0].Text), nil
	default:
		return listMatches(manual, found), nil
	}
}

func pageTitle(manual *docs.Manual, s docs.Section) string {
	return manual.Sections(s.Page)[0].Heading
}

// typedAs returns an address in the short form that the command takes.
func typedAs(a docs.Address) string { return strings.Replace(a.String(), ".md", "", 1) }

func listPages(contents []docs.Entry) string {
	var b strings.Builder
	var last string
	for _, e := range contents {
		if heading := strings.TrimSuffix(e.Part+": "+e.Group, ": "); heading != last {
			fmt.Fprintf(&b, "\n%s\n", heading)
			last = heading
		}
		fmt.Fprintf(&b, "  %-32s %s\n", strings.TrimSuffix(e.Page, ".md"), e.Title)
	}
	return strings.TrimPrefix(b.String(), "\n") + "\n`quorate manual PAGE` prints a page. `quorate manual WORD...` searches them all.\n"
}

// maxMatches keeps the best match on the screen.
const maxMatches = 12

// listMatches gives each section's name, and the command that prints it.
func listMatches(manual *docs.Manual, found []docs.Section) string {
	var b strings.Builder
	for _, s := range found[:min(len(found), maxMatches)] {
		name := pageTitle(manual, s)
		if s.Anchor != "" {
			name += ": " + s.Heading
		}
		fmt.Fprintf(&b, "%s\n    quorate manual %s\n", name, typedAs(s.Address))
	}
	if len(found) > maxMatches {
		fmt.Fprintf(&b, "These are the best %d of %d. Add a word to find fewer.\n", maxMatches, len(found))
	}
	return b.String()
}
