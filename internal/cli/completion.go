package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/quorate/quorate/internal/sys/slice"
)

// completeCommand is the hidden command that the scripts call with the words typed so far.
const completeCommand = "__complete"

// completionScripts fall back to file names when there is no candidate.
var completionScripts = map[string]string{
	"bash": `_quorate() {
	local IFS=$'\n'
	COMPREPLY=($("${COMP_WORDS[0]}" __complete "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
}
complete -o default -F _quorate quorate
`,
	"zsh": `#compdef quorate
_quorate() {
	local -a candidates
	candidates=(${(f)"$(${words[1]} __complete "${(@)words[2,CURRENT]}" 2>/dev/null)"})
	if (( $#candidates )); then compadd -a candidates; else _files; fi
}
if [[ $funcstack[1] == _quorate ]]; then _quorate "$@"; else compdef _quorate quorate; fi
`,
	"fish": `function __quorate
	set -l typed (commandline -opc)
	set -l current (commandline -ct)
	set -e typed[1]
	quorate __complete $typed "$current" 2>/dev/null | string match -r '.+'; or __fish_complete_path "$current"
end
complete -c quorate -f -a '(__quorate)'
`,
}

type completionCmd struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"bash, zsh or fish. To try it: source <(quorate completion bash)."`
}

func (c *completionCmd) Run(out io.Writer) error {
	_, err := io.WriteString(out, completionScripts[c.Shell])
	return err
}

// complete prints the commands, flags or values that the last word could become.
func complete(out io.Writer, words []string) error {
	parser, err := newParser()
	if err != nil || len(words) == 0 {
		return err
	}
	before, last := words[:len(words)-1], words[len(words)-1]
	node := parser.Model.Node
	for _, word := range before {
		if i := slices.IndexFunc(node.Children, func(n *kong.Node) bool { return n.Name == word }); i >= 0 && word != "help" {
			node = node.Children[i]
		}
	}
	for _, word := range candidates(node, before, last) {
		if word != "" && strings.HasPrefix(word, last) {
			fmt.Fprintln(out, word)
		}
	}
	return nil
}

func candidates(node *kong.Node, before []string, last string) (words []string) {
	flags := slices.Concat(node.AllFlags(true)...)
	if node.DefaultCmd != nil {
		flags = slices.Concat(node.DefaultCmd.AllFlags(true)...)
	}
	for _, f := range flags {
		if n := len(before); n > 0 && !f.IsBool() && (before[n-1] == "--"+f.Name || before[n-1] == "-"+string(f.Short)) {
			return f.EnumSlice()
		}
		if strings.HasPrefix(last, "-") {
			words = append(words, "--"+f.Name)
		}
	}
	words = append(words, slice.Pick(node.Children, func(child *kong.Node) (string, bool) { return child.Name, !child.Hidden })...)
	return append(words, slices.Concat(slice.Map(node.Positional, (*kong.Value).EnumSlice)...)...)
}
