package cli

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/kubedata"
)

// objectWords are the arguments of undelete and rewind, with each -n that stands among them. kong would keep
// only the last -n, and take no name after it.
type objectWords []string

const namespaceFlag = "-n"

// Decode implements kong.MapperValue.
func (w *objectWords) Decode(ctx *kong.DecodeContext) error {
	for token := ctx.Scan.Peek(); !token.IsEOL(); token = ctx.Scan.Peek() {
		word := token.String()
		switch {
		case token.IsValue() && isPasted(word):
			*w = append(*w, strings.Fields(word)...)
		case token.IsValue():
			*w = append(*w, word)
		case word == namespaceFlag || word == "--namespace":
			*w = append(*w, namespaceFlag)
		case strings.HasPrefix(word, "--namespace="):
			*w = append(*w, namespaceFlag, strings.TrimPrefix(word, "--namespace="))
		case strings.HasPrefix(word, namespaceFlag):
			*w = append(*w, namespaceFlag, strings.TrimPrefix(word[len(namespaceFlag):], "="))
		default:
			return nil
		}
		ctx.Scan.Pop()
	}
	return nil
}

// isPasted tells quoted lines of the listing from a name with spaces, which a Role may have.
func isPasted(text string) bool {
	return strings.Contains(text, " -n ") || strings.Contains(text, " history=") || strings.Contains(text, "  with ") || strings.ContainsAny(text, "\r\n")
}

// listingRemark matches a word that the listing prints beside an object.
var listingRemark = regexp.MustCompile(`^(DELETED|AT|OBJECT|\d{4}-\d\d-\d\dT[\d:]+Z|\d+|with|objects?|still|under|way|exists|again|cancelled|routine),?$`)

// split returns the runs of words around each -n, and the namespaces between those runs.
func (w objectWords) split() (runs [][]string, namespaces []string, _ error) {
	for {
		i := slices.Index(w, namespaceFlag)
		switch {
		case i < 0:
			return append(runs, w), namespaces, nil
		case i == len(w)-1:
			return nil, nil, errors.New("-n needs a namespace")
		}
		runs, namespaces, w = append(runs, w[:i]), append(namespaces, w[i+1]), w[i+2:]
	}
}

// targets gives each name the -n that follows it, as the listing prints them, or else the last one.
// If the words begin with -n and end with a name, each -n stands before its names instead.
func (w objectWords) targets() (all []kubedata.Target, _ error) {
	runs, namespaces, err := w.split()
	if err != nil {
		return nil, err
	}
	isLeading := len(runs[0]) == 0 && len(runs[len(runs)-1]) > 0
	words, kind, at := slices.Concat(runs...), "", ""
	if len(words) > 1 && !strings.Contains(words[0], "/") && !listingRemark.MatchString(words[0]) {
		kind = words[0] + "/"
		first := slices.IndexFunc(runs, func(run []string) bool { return len(run) > 0 })
		runs[first] = runs[first][1:]
	}
	for i, run := range runs {
		for _, word := range run {
			if kind == "" && strings.HasPrefix(word, "history=") {
				at = word
				continue
			} else if kind == "" && listingRemark.MatchString(word) {
				continue
			}
			t := kubedata.Target{Object: kind + word, At: at}
			if parts := strings.Split(t.Object, "/"); len(parts) != 2 || slices.Contains(parts, "") {
				return nil, notAnObject(t.Object)
			}
			if isLeading {
				t.Namespace = namespaces[i-1]
			} else {
				t.Namespace = namespaceAfter(i, runs, namespaces)
			}
			kinds, name, _ := strings.Cut(t.Object, "/")
			for kind := range strings.SplitSeq(kinds, ",") {
				t.Object = kind + "/" + name
				all = append(all, t)
			}
			at = ""
		}
	}
	if at != "" || len(all) == 0 && len(words) > 0 {
		return nil, notAnObject(cmp.Or(at, words[0]))
	}
	return all, nil
}

// namespaceAfter lets the last of several -n in a row count, as for any other flag.
func namespaceAfter(run int, runs [][]string, namespaces []string) string {
	if len(namespaces) == 0 {
		return ""
	}
	for run+1 < len(namespaces) && len(runs[run+1]) == 0 {
		run++
	}
	return namespaces[min(run, len(namespaces)-1)]
}

func notAnObject(text string) error {
	return fmt.Errorf("object: %q: want KIND/NAME, such as namespace/shop or deployment/web -n shop; `quorate undelete` lists what was deleted", text)
}

// with returns the arguments with each -n that kong has taken, before or after them.
func (w objectWords) with(k *kong.Context, namespaces []string) (all objectWords) {
	for _, step := range k.Path {
		switch {
		case step.Positional != nil:
			all = append(all, w...)
		case step.Flag != nil && step.Flag.Name == "namespace" && len(namespaces) > 0:
			all, namespaces = append(all, namespaceFlag, namespaces[0]), namespaces[1:]
		}
	}
	return all
}

func (c *undeleteCmd) query(k *kong.Context) (q kubedata.Query, err error) {
	q = kubedata.Query{Version: kubedata.Version, Prefix: c.EtcdPrefix, All: c.All, Routine: c.Routine, Replace: c.Replace, AllowOldKey: c.AllowOldKey}
	if q.At, q.Until, err = c.span(); err != nil {
		return q, err
	}
	if len(c.Namespace) > 0 {
		q.Namespace = c.Namespace[len(c.Namespace)-1]
	}
	words := c.Objects.with(k, c.Namespace)
	hasNames := slices.ContainsFunc(words, func(word string) bool { return strings.Contains(word, "/") })
	if c.All && !hasNames {
		q.Kinds, q.Namespace, err = words.kinds()
		return q, cmp.Or(err, q.Check())
	}
	q.Targets, err = words.targets()
	return q, cmp.Or(err, q.Check())
}

// kinds reads the words beside --all.
func (w objectWords) kinds() (kinds []string, namespace string, _ error) {
	runs, namespaces, err := w.split()
	if namespaces = slices.Compact(namespaces); len(namespaces) > 1 {
		err = errors.New("--all takes one -n; run it once for each namespace, or without -n for all of them")
	}
	for _, word := range slices.Concat(runs...) {
		kinds = append(kinds, strings.FieldsFunc(word, func(r rune) bool { return r == ',' })...)
	}
	return kinds, cmp.Or(namespaces...), err
}

// span checks --at and --until.
func (c *undeleteCmd) span() (at, until string, _ error) {
	start, err := target("at", c.At)
	if c.At != nil {
		at = string(*c.At)
	}
	if err != nil || c.Until == nil {
		return at, "", err
	}
	end, err := replay.ParseCut(string(*c.Until))
	if err != nil {
		return "", "", fmt.Errorf("until: %w", err)
	}
	earlierTime := !end.Time.IsZero() && end.Time.Before(start.Time)
	earlierRevision := end.In == start.In && end.Revision > 0 && end.Revision < start.Revision
	if earlierTime || earlierRevision {
		err = errors.New("--until is before --at")
	}
	return at, string(*c.Until), err
}
