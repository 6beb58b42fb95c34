package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
)

// printFindings prints each finding in three parts: what happened, what that means, and the next step.
func printFindings(out io.Writer, s control.Status, all status.Findings, p paste) {
	if since := status.Since(s); since != "" && s.State != status.Healthy {
		fmt.Fprintf(out, "\n%s %s\n", s.State, since)
	}
	for i, f := range all {
		fmt.Fprintf(out, "\nFinding %d of %d [%s]\nWhat happened: %s\n", i+1, len(all), f.Code, f.Summary)
		for _, detail := range f.Details { // not wrapped, so that an error can be searched for
			fmt.Fprintf(out, "    %s\n", p.inText(detail))
		}
		fmt.Fprint(out, wrapped("What it means:", f.Effect))
		printNextStep(out, f.Next, p)
	}
}

func printNextStep(out io.Writer, next status.NextStep, p paste) {
	fmt.Fprintln(out, "Next step:")
	for _, a := range next.Actions {
		fmt.Fprint(out, wrapped("  -", p.inText(a.Text)))
		if a.Error != "" {
			fmt.Fprintf(out, "    %s\n", p.inText(a.Error))
		}
		if a.Agent != "" {
			fmt.Fprintf(out, "      %s\n", p.atAgent(a.Command, a.Agent))
		} else if a.Command != "" {
			fmt.Fprintf(out, "      %s\n", p.command(a.Command))
		}
	}
	if p.where != "" && slices.ContainsFunc(next.Actions, func(a status.Action) bool { return a.Command != "" }) {
		fmt.Fprintf(out, "  Run the commands %s.\n", p.where)
	}
	fmt.Fprintf(out, "Runbook: quorate manual %s\n", next.Page())
}

// wrapped wraps the text after its label at 100 columns, but never inside backticks: a command stays on one line.
func wrapped(label, text string) string {
	var b strings.Builder
	line, inCode := label, false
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
