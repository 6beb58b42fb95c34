package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/page"
)

// printNextStep prints the code, its age and what to do, unless the cluster is healthy.
func printNextStep(out io.Writer, s control.Status, p paste) {
	next := page.Next(s)
	if next == nil {
		return
	}
	head := string(s.State)
	if s.Code != "" {
		head += " [" + string(s.Code) + "]"
	}
	fmt.Fprintf(out, "\n%s\n", strings.TrimSpace(head+" "+page.Since(s)))
	fmt.Fprintln(out, "Next step:")
	commands := false
	for _, a := range next.Actions {
		fmt.Fprint(out, bullet(p.inText(a.Text)))
		switch {
		case a.Command == "":
		case a.Agent != "":
			commands = true
			fmt.Fprintf(out, "      %s\n", p.atAgent(a.Command, a.Agent))
		case a.Local:
			fmt.Fprintf(out, "      %s\n", p.onNode(a.Command))
		default:
			commands = true
			fmt.Fprintf(out, "      %s\n", p.command(a.Command))
		}
	}
	if commands && p.where != "" {
		fmt.Fprintf(out, "  Run the commands %s.\n", p.where)
	}
	fmt.Fprintf(out, "Runbook: quorate manual %s\n", next.Page())
}

// bullet wraps a list item at 100 columns, but never inside backticks: a command stays on one line.
func bullet(text string) string {
	var b strings.Builder
	line, inCode := "  -", false
	for word := range strings.FieldsSeq(text) {
		if len(line)+len(word) >= 100 && !inCode {
			b.WriteString(line + "\n")
			line = "   "
		}
		line += " " + word
		inCode = inCode != (strings.Count(word, "`")%2 == 1)
	}
	return b.String() + line + "\n"
}
