// Package docs checks the documentation: its links, its command lines and its reason codes.
package docs

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/docs"
)

const root = "../.."

func read(t *testing.T, name string) string {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

// pages returns the Markdown files, relative to the repository's root.
func pages(t *testing.T) []string {
	t.Helper()
	repo := os.DirFS(root)
	names, err := fs.Glob(repo, "*.md")
	if err != nil || !slices.Contains(names, "README.md") {
		t.Fatalf("pages %v: %v", names, err)
	}
	for _, dir := range []string{"docs", "internal", "charts", "packaging", "test"} {
		err := fs.WalkDir(repo, dir, func(name string, _ fs.DirEntry, err error) error {
			if strings.HasSuffix(name, ".md") {
				names = append(names, name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return names
}

// find returns the first group of each match.
func find(pattern, text string) (found []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	return found
}

var fenced = regexp.MustCompile("(?s)```.*?```")

// anchors returns the anchors that GitHub gives to a page's headings.
func anchors(page string) (all []string) {
	seen := docs.Anchors{}
	for _, heading := range find(`(?m)^#+ (.+)`, fenced.ReplaceAllString(page, "")) {
		all = append(all, seen.Next(heading))
	}
	return all
}

// TestLinks: every relative link leads to a file, and to a heading if it names one.
func TestLinks(t *testing.T) {
	for _, page := range pages(t) {
		for _, link := range find(`\]\(([^):]+)\)`, fenced.ReplaceAllString(read(t, page), "")) {
			file, anchor, _ := strings.Cut(link, "#")
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}
			if _, err := os.Stat(filepath.Join(root, target)); err != nil {
				t.Errorf("%s links to %s: no such file", page, link)
			} else if anchor != "" && !slices.Contains(anchors(read(t, target)), anchor) {
				t.Errorf("%s links to %s: no such heading", page, link)
			}
		}
	}
}

// commands maps each command to its flags, without dashes.
type commands map[string][]string

// reference reads the commands from docs/reference. Package cli generates those pages
// and tests that they are current, so this test need not link the program.
func reference(t *testing.T) commands {
	t.Helper()
	flags := func(text string) (names []string) {
		for _, item := range find("(?m)^- (`-[^`]*)", text) {
			names = append(names, find("[` ]--?([a-z][a-z0-9-]*)", item)...)
		}
		names = append(names, find("\\[`--([a-z-]+)`\\]", text)...)     // described elsewhere
		return append(names, find(`(?m)^  --?([a-z][a-z-]*)`, text)...) // elastic-etcd's are in plain text
	}
	page := read(t, "docs/reference/cli.md")
	all := commands{}
	shared := map[string][]string{"Agent flags": flags(read(t, "docs/reference/configuration.md"))} // by heading; these sections come first
	short := map[string][]string{}                                                                  // of the common flags
	for _, section := range strings.Split(page, "\n## ")[1:] {
		heading, text, _ := strings.Cut(section, "\n")
		if heading == "Common flags" {
			for _, long := range flags(text) {
				short[long] = find("`-([a-z]), --"+long, text)
			}
		}
		name, isCommand := strings.CutPrefix(heading, "quorate ")
		if !isCommand {
			shared[heading] = append(shared[heading], flags(text)...)
			continue
		}
		all[name] = append(flags(text), "help", "help-all")
		for _, set := range find(`\[(\w+ flags)\]`, text) {
			all[name] = append(all[name], shared[set]...)
		}
		for _, long := range find("`--([a-z-]+)`\\]\\(#common-flags", text) {
			all[name] = append(all[name], short[long]...)
		}
		for _, parent := range find("`quorate ([a-z]+)` runs this command", text) {
			all[parent] = all[name]
		}
	}
	return all
}

// check reports what is wrong with the words that follow "quorate".
func (c commands) check(line string) error {
	words := strings.Fields(line)
	name := words[0]
	group := slices.ContainsFunc(slices.Collect(maps.Keys(c)), func(other string) bool { return strings.HasPrefix(other, name+" ") })
	if group && len(words) == 1 {
		return nil
	}
	if group && !strings.HasPrefix(words[1], "-") {
		name += " " + words[1]
	}
	flags, ok := c[name]
	if !ok {
		return fmt.Errorf("there is no command %q", name)
	}
	for _, word := range words {
		if word == "--" || name == "etcd" || name == "etcdctl" { // the rest is for etcd
			break
		}
		flag, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if word[0] == '-' && !slices.Contains(flags, flag) && !slices.Contains(flags, strings.TrimPrefix(flag, "no-")) {
			return fmt.Errorf("%s has no flag %s", name, word)
		}
	}
	return nil
}

// commandLines returns what follows "quorate" in a page's shell blocks and inline code.
func commandLines(page string) (lines []string) {
	code := find("(?s)```(?:sh|ini)\n(.*?)```", page)
	prose := fenced.ReplaceAllString(page, "")
	code = append(code, find(`(?m)^    (\S.*)`, prose)...)
	for _, span := range find("`([^`]+)`", prose) {
		code = append(code, strings.ReplaceAll(span, "\n", " "))
	}
	quoted := regexp.MustCompile(`'[^'\n]*'|"[^"\n]*"`)
	for _, text := range code {
		text = quoted.ReplaceAllString(strings.ReplaceAll(text, "\\\n", " "), "TEXT")
		lines = append(lines, find(`(?m)(?:^ *|\$\(|&& +|sudo |bin/)quorate ([a-z][^\n|&;)#>]*)`, text)...)
	}
	return lines
}

// TestCommandLines: each quorate command in the pages for users exists and has the flags shown.
func TestCommandLines(t *testing.T) {
	all, checked := reference(t), 0
	for _, page := range pages(t) {
		if page != "README.md" && page != "CHANGELOG.md" && !strings.HasPrefix(page, "docs/") || strings.HasPrefix(read(t, page), "<!-- Generated") {
			continue
		}
		for _, line := range commandLines(read(t, page)) {
			checked++
			if err := all.check(line); err != nil {
				t.Errorf("%s: quorate %s: %v", page, line, err)
			}
		}
	}
	if checked < 100 {
		t.Errorf("found only %d command lines", checked)
	}
}

func TestWrongCommandLinesAreFound(t *testing.T) {
	all := reference(t)
	for _, page := range []string{
		"Run `quorate heal`.",
		"Run `quorate backup shred`.",
		"Run `quorate status -y`.",
		"Run `quorate status\n--lost b`.",
		"```sh\nquorate run --name a \\\n    --wrong\n```",
		"```sh\nargs=$(quorate journal -x) && echo\n```",
	} {
		if lines := commandLines(page); len(lines) != 1 || all.check(lines[0]) == nil {
			t.Errorf("%q passed as %q", page, lines)
		}
	}
}

// TestPagesDescribeTheProduct: a page for users names no test and no earlier release.
func TestPagesDescribeTheProduct(t *testing.T) {
	for _, page := range pages(t) {
		if page != "README.md" && !strings.HasPrefix(page, "docs/") {
			continue
		}
		if tests := find(`(?m)^(?:[^<\n].*)?\b(Test[A-Z]\w+)`, read(t, page)); len(tests) > 0 { // not in the "Generated by" comment
			t.Errorf("%s names %v: say what holds instead", page, tests)
		}
		if commits := find(`\b(628f637|2dc5007|e291b4b[0-9a-f]*|beaeed2[0-9a-f]*|3756414[0-9a-f]*|94e4d89[0-9a-f]*|5d07c52[0-9a-f]*)\b`, read(t, page)); len(commits) > 0 {
			t.Errorf("%s names %v: move that to CHANGELOG.md", page, commits)
		}
		text := read(t, page)
		if releases := find(`(?:^|[^.\d])(0\.[0-5]\.[\dx])(?:[^.\d]|\.\s)`, text); len(releases) > 0 && !strings.HasPrefix(text, "<!-- Generated") {
			t.Errorf("%s names the releases %v: move that to CHANGELOG.md", page, releases)
		}
	}
}
