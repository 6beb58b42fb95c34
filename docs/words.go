package docs

import (
	"regexp"
	"slices"
	"strings"
)

// words are in lower case, and without the s of a plural.
type words []string

var (
	word       = regexp.MustCompile(`[\pL\pN]+`)
	linkTarget = regexp.MustCompile(`\]\([^)]*\)`)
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
