package cli

import (
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/quorate/quorate/docs"
	"github.com/quorate/quorate/internal/sys/input"
)

// manualCmd prints the embedded manual.
type manualCmd struct {
	Page string `arg:"" optional:"" help:"A page, such as runbook, or a section as alerts name it: docs/runbook.md#no-quorum. Default: list the pages."`
}

func (*manualCmd) needs() need { return needNothing }

func (c *manualCmd) Run(out io.Writer) error {
	if c.Page == "" {
		return listPages(out)
	}
	name, anchor, _ := strings.Cut(c.Page, "#")
	raw, err := docs.Files.ReadFile(docs.Find(strings.ToLower(path.Base(name)))) // the pages' own links are relative
	if err != nil {
		return input.Bad(fmt.Errorf("page: there is no page %q; `quorate manual` lists them", name))
	}
	text := string(raw)
	if anchor != "" {
		if text = section(text, docs.Anchor(anchor)); text == "" {
			return input.Bad(fmt.Errorf("page: %s has no section %q", name, anchor))
		}
	}
	_, err = io.WriteString(out, text)
	return err
}

func listPages(out io.Writer) error {
	for _, name := range docs.Pages() {
		raw, _ := docs.Files.ReadFile(name) // embedded
		_, title, _ := strings.Cut(string(raw), "# ")
		title, _, _ = strings.Cut(title, "\n")
		if _, err := fmt.Fprintf(out, "%-26s %s\n", strings.TrimSuffix(name, ".md"), title); err != nil {
			return err
		}
	}
	return nil
}

// section returns a heading and the text below it, with its subsections.
func section(page, anchor string) string {
	var b strings.Builder
	level, inCode := 0, false
	for line := range strings.Lines(page) {
		if strings.HasPrefix(line, "```") {
			inCode = !inCode
		}
		heading := strings.TrimLeft(line, "#")
		switch marks := len(line) - len(heading); {
		case inCode || marks == 0:
		case marks <= level:
			return b.String()
		case level == 0 && docs.Anchor(heading) == anchor:
			level = marks
		}
		if level > 0 {
			b.WriteString(line)
		}
	}
	return b.String()
}
