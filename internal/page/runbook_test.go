package page

import (
	"cmp"
	"encoding/json"
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/control"
)

var update = flag.Bool("update", false, "rewrite runbook.json")

var (
	link     = regexp.MustCompile(`\[([^\]]+)\]\(([^)]+)\)`)
	codeSpan = regexp.MustCompile("`(\\w+)`")
)

// extract takes the advice from the runbook's tables.
func extract(text string) advice {
	a := advice{Status: map[control.Code]step{}, Nodes: map[string]string{}}
	plain := func(s string) string { return strings.Join(strings.Fields(link.ReplaceAllString(s, "$1")), " ") }
	intros := map[string]step{}
	for _, section := range strings.Split(text, "\n## ")[1:] {
		blocks := strings.Split(section, "\n\n")
		var s step
		if !strings.HasPrefix(blocks[1], "|") {
			s.Detail = plain(blocks[1])
		}
		if strings.HasSuffix(s.Detail, ":") {
			s.Commands = strings.TrimSuffix(strings.TrimPrefix(blocks[2], "```sh\n"), "\n```")
		}
		intros["#"+strings.ReplaceAll(strings.ToLower(blocks[0]), " ", "-")] = s
	}
	advises := false // the current table's last column is advice
	for line := range strings.Lines(text) {
		advises = strings.HasSuffix(line, "| what to do |\n") || advises && strings.HasPrefix(line, "|")
		if !advises || !strings.HasPrefix(line, "| `") {
			continue
		}
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		for _, code := range codeSpan.FindAllStringSubmatch(cells[0], -1) {
			if len(cells) == 2 {
				a.Nodes[code[1]] = plain(cells[1])
				continue
			}
			target := "#status-codes"
			var s step
			if m := link.FindStringSubmatch(cells[2]); m != nil {
				target, s = m[2], intros[m[2]]
			}
			file, anchor, _ := strings.Cut(target, "#")
			s.Action, s.Source = plain(cells[2]), strings.TrimSuffix("docs/"+cmp.Or(file, "runbook.md")+"#"+anchor, "#")
			a.Status[control.Code(code[1])] = s
		}
	}
	return a
}

// TestRunbook: the page's advice is the runbook's, and covers every status code.
func TestRunbook(t *testing.T) {
	text, err := os.ReadFile("../../docs/runbook.md")
	must(t, err)
	a := extract(string(text))
	want, err := json.MarshalIndent(a, "", "  ")
	must(t, err)
	if want = append(want, '\n'); *update {
		must(t, os.WriteFile("runbook.json", want, 0o644))
	} else if string(want) != string(runbookJSON) {
		t.Error("runbook.json is out of date; run: go test ./internal/page -run TestRunbook -update")
	}
	source, err := os.ReadFile("../control/codes.go")
	must(t, err)
	codes := regexp.MustCompile(`Code = "(\w+)"`).FindAllStringSubmatch(string(source), -1)
	if len(codes) == 0 {
		t.Fatal("found no status codes")
	}
	for _, code := range codes {
		if a.Status[control.Code(code[1])].Action == "" {
			t.Errorf("no next step for %s", code[1])
		}
	}
	if s := a.Status[control.CodeStoreFailing]; !strings.HasPrefix(s.Commands, "quorate doctor") || s.Source != "docs/runbook.md#backups-are-failing" {
		t.Errorf("store_failing: %+v", s)
	}
	if s := a.Status[control.CodeTooFewVoters]; s.Source != "docs/runbook.md#replace-the-machines" {
		t.Errorf("too_few_voters: %+v", s)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
