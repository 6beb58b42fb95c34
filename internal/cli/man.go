package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/slice"
)

// manCommand is the hidden command with which `make dist` writes the manual pages.
const manCommand = "__man"

// writeManPages takes a directory and the pages' date in Unix time. It writes quorate.1 and a page for each command.
func writeManPages(args []string) error {
	var seconds int64
	if len(args) != 2 {
		return input.Bad(errors.New("usage: quorate " + manCommand + " DIR UNIXTIME"))
	} else if _, err := fmt.Sscanln(args[1], &seconds); err != nil {
		return input.Bad(fmt.Errorf("date %q: want a Unix time", args[1]))
	}
	parser, err := newParser()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(args[0], 0o755); err != nil {
		return err
	}
	for _, n := range withDescendants(parser.Model.Node) {
		if err := os.WriteFile(filepath.Join(args[0], manName(n)+".1"), []byte(manPage(n, time.Unix(seconds, 0))), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// withDescendants returns a command and all commands below it that the help shows.
func withDescendants(n *kong.Node) []*kong.Node {
	all := []*kong.Node{n}
	for _, child := range n.Children {
		if !child.Hidden {
			all = append(all, withDescendants(child)...)
		}
	}
	return all
}

func manName(n *kong.Node) string { return strings.ReplaceAll(n.FullPath(), " ", "-") }

func manPage(n *kong.Node, date time.Time) string {
	var p roff
	p.WriteString(".ds AD l\n") // groff 1.23 resets .ad to this at each paragraph
	fmt.Fprintf(&p, ".TH %s 1 %s \"quorate %s\" \"quorate manual\"\n.nh\n.ad l\n", roffText(strings.ToUpper(manName(n))), date.UTC().Format(time.DateOnly), roffText(version))
	purpose, _, _ := strings.Cut(n.Help, ". ")
	p.text(".SH NAME", manName(n)+" - "+strings.TrimSuffix(purpose, "."))
	p.text(".SH SYNOPSIS\n.B quorate", strings.TrimSpace(n.Summary()))
	p.text(".SH DESCRIPTION", n.Help)
	if n.DefaultCmd != nil {
		p.text(".PP", "Without a command, it runs "+n.DefaultCmd.FullPath()+".")
	}
	p.commands(withDescendants(n)[1:])
	if n.Name == "elastic-etcd" { // it parses its own flags
		p.verbatim(".SH OPTIONS", elasticHelp)
	} else {
		p.options(n)
	}
	if n.Parent == nil {
		p.text(`.SH "EXIT STATUS"`, "Unless a command says otherwise: 0 on success, 1 on failure and 2 on bad input.")
		p.text(`.SH "SEE ALSO"`, `"quorate manual" lists the pages of the full manual, which is built in.`)
		return p.String()
	}
	p.verbatim(".SH EXAMPLES", strings.Join(examplesOf(n), "\n"))
	p.WriteString(".SH \"SEE ALSO\"\n")
	for parent := n.Parent; parent.Parent != nil; parent = parent.Parent {
		fmt.Fprintf(&p, ".BR %s (1),\n", roffText(manName(parent)))
	}
	p.WriteString(".BR quorate (1)\n")
	return p.String()
}

// roff is a page in the format of man(7). Its methods take macros as they are, and escape all other text.
type roff struct{ strings.Builder }

func (p *roff) text(macros, text string) { fmt.Fprintf(p, "%s\n%s\n", macros, roffText(text)) }

func (p *roff) verbatim(macros, text string) {
	p.text(macros+"\n.nf", strings.TrimSuffix(text, "\n"))
	p.WriteString(".fi\n")
}

func (p *roff) item(term, text string) { p.text(".TP\n\\fB"+roffText(term)+`\fR`, text) }

func (p *roff) commands(all []*kong.Node) {
	if len(all) > 0 {
		p.WriteString(".SH COMMANDS\n")
	}
	var group string
	for _, n := range all {
		if n.Parent.Parent == nil && n.Group != nil && n.Group.Title != group {
			group = n.Group.Title
			p.text(".SS", group)
		}
		p.item(manName(n)+"(1)", n.Help)
	}
}

// options lists what --help-all does: arguments, flags without a group, then each group.
func (p *roff) options(n *kong.Node) {
	p.WriteString(".SH OPTIONS\n")
	for _, argument := range n.Positional {
		p.item(argument.Summary(), argument.Help)
	}
	// The first flag is --help, which has no group.
	titleOf := func(f *kong.Flag) string { return cmp.Or(f.Group, new(kong.Group)).Title }
	for title, flags := range slice.Groups(slices.Concat(n.AllFlags(true)...), titleOf) {
		if title != "" {
			p.text(".SS", title)
		}
		for _, f := range flags {
			p.item(f.String(), manFlagHelp(f))
		}
	}
}

func manFlagHelp(f *kong.Flag) string {
	help := f.Help
	if f.Required {
		help += " Required."
	}
	if len(f.Aliases) > 0 {
		help += " Also spelled --" + strings.Join(f.Aliases, " or --") + "."
	}
	if len(f.Envs) > 0 {
		help += " Variable: " + strings.Join(f.Envs, ", ") + "."
	}
	return help
}

// roffEscapes keep the characters that groff would typeset as others, so that a command can be copied from a page.
var roffEscapes = map[rune]string{'\\': `\e`, '-': `\-`, '\'': `\(aq`, '"': `\(dq`, '`': `\(ga`, '^': `\(ha`, '~': `\(ti`}

func roffText(text string) string {
	var b strings.Builder
	for i, r := range text {
		switch {
		case roffEscapes[r] != "":
			b.WriteString(roffEscapes[r])
		case r > unicode.MaxASCII:
			fmt.Fprintf(&b, `\[u%04X]`, r)
		case r == '.' && (i == 0 || text[i-1] == '\n'): // or the line would be a request
			b.WriteString(`\&.`)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}
