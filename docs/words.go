package docs

import (
	"regexp"
	"slices"
	"strings"
)

// words are in lower case, and without their endings, so that "upgrade" finds "upgrading".
type words []string

var (
	word       = regexp.MustCompile(`[\pL\pN]+`)
	linkTarget = regexp.MustCompile(`\]\(([^)]*)\)`)
)

func wordsOf(markdown string) words {
	all := word.FindAllString(strings.ToLower(linkTarget.ReplaceAllString(markdown, " ")), -1)
	for i, w := range all {
		all[i] = stem(w)
	}
	return all
}

func stem(word string) string {
	for _, ending := range []string{"ing", "ed", "es", "e", "s"} {
		if rest, ok := strings.CutSuffix(word, ending); ok && (len(rest) > 3 || len(rest) == 3 && ending == "s") {
			return rest
		}
	}
	return word
}

func (ws words) String() string { return " " + strings.Join(ws, " ") + " " }

// fillers are the words of a question that say nothing about its topic.
var fillers = wordsOf("a an the my i how do does can to of is it")

func (ws words) withoutFillers() words {
	return slices.DeleteFunc(ws, func(w string) bool { return slices.Contains(fillers, w) })
}

// has also takes a word's beginning, unless that is short: "encrypt" finds "encryption", but "no" not "node".
func (ws words) has(asked string) bool {
	return slices.ContainsFunc(ws, func(w string) bool {
		return w == asked || len(asked) > 3 && strings.HasPrefix(w, asked)
	})
}

func (ws words) hasAll(asked words) bool {
	return !slices.ContainsFunc(asked, func(w string) bool { return !ws.has(w) })
}

// messageWords are those of an error message without its IDs and numbers.
func messageWords(text string) string {
	return slices.DeleteFunc(wordsOf(text), func(w string) bool { return strings.ContainsAny(w, "0123456789") }).String()
}
