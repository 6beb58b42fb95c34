package cli

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/alecthomas/kong"
)

// help returns what a command line prints on a terminal of 80 columns.
func help(t *testing.T, line string) string {
	t.Helper()
	t.Setenv("COLUMNS", "80")
	out, errOut, err := quorate(strings.Fields(line)...)
	if err != nil || strings.Count(out, "Usage: ") != 1 {
		t.Fatalf("%s: %s%s", line, out, errOut)
	}
	return out
}

func fits(t *testing.T, text string, lines int) {
	t.Helper()
	if n := strings.Count(text, "\n"); n > lines {
		t.Errorf("%d lines, want at most %d:\n%s", n, lines, text)
	}
	for line := range strings.SplitSeq(text, "\n") {
		if utf8.RuneCountInString(line) > 80 {
			t.Errorf("wider than 80 columns: %s", line)
		}
	}
}

func TestOverview(t *testing.T) {
	short, all := help(t, "--help"), help(t, "--help-all")
	fits(t, short, 43)
	for _, n := range commands(t) {
		top, _, _ := strings.Cut(n.Path(), " ")
		if _, also, _ := strings.Cut(short, "\nAlso:"); !strings.Contains(short, "\n  "+top+" ") && !strings.Contains(also, " "+top) {
			t.Errorf("--help lacks %s", top)
		}
		if !strings.Contains(all, "\n  "+n.Path()+" ") {
			t.Errorf("--help-all lacks %s", n.Path())
		}
	}
}

func TestRunHelpIsShort(t *testing.T) {
	short := help(t, "run --help")
	fits(t, short, 69)
	for name := range usualSettings {
		if !strings.Contains(short, "  --"+name+"=") && !strings.Contains(short, "  --"+name+" ") {
			t.Errorf("run --help lacks --%s:\n%s", name, short)
		}
	}
	if got := help(t, "help run --help-all"); got != help(t, "run --help-all") {
		t.Errorf("help run --help-all:\n%s", got)
	}
}

// TestHelpAllHasEveryFlag: --help shows a flag, or points to --help-all, which shows them all.
func TestHelpAllHasEveryFlag(t *testing.T) {
	for _, n := range commands(t) {
		if n.Passthrough {
			continue
		}
		short, all := help(t, n.Path()+" --help"), help(t, n.Path()+" --help-all")
		for _, f := range n.Flags {
			shows := func(text string) bool {
				return strings.Contains(text, "  "+f.String()) || strings.Contains(text, "  --[no-]"+f.Name)
			}
			if !f.Hidden && (!shows(all) || !shows(short) && !strings.Contains(short, "quorate "+n.Path()+" --help-all")) {
				t.Errorf("%s: the help does not lead to %s", n.Path(), f)
			}
		}
		if first, _, _ := strings.Cut(strings.Join(examplesOf(n), "\n"), "\n"); !strings.Contains(short, first) {
			t.Errorf("%s: no example in\n%s", n.Path(), short)
		}
	}
}

// TestExamples: every command has an example. bash splits it, and it parses as that command.
func TestExamples(t *testing.T) {
	all := commands(t)
	for path := range examples {
		if !slices.ContainsFunc(all, func(n *kong.Node) bool { return n.Path() == path }) {
			t.Errorf("%s has examples, but is no command", path)
		}
	}
	for _, n := range all {
		if len(examples[n.Path()]) == 0 {
			t.Errorf("%s has no example", n.Path())
		}
		for _, example := range examples[n.Path()] {
			fits(t, "    "+strings.ReplaceAll(example, "\n", "\n    "), 3)
			sh := exec.Command("bash", "-c", `exec 3>&1; quorate() { printf '%s\0' "$@" >&3; }; sudo() { "$@"; }; SHA256=0; `+example)
			sh.Dir = t.TempDir()
			out, err := sh.Output()
			must(t, err)
			args := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
			want := n.Path()
			if isElastic(args) {
				want = "explain"
				args, err = fromElastic(args, func(string) (string, bool) { return "", false })
				must(t, err)
			}
			if k, err := parse(func() (*kong.Kong, error) { return newParser() }, args); err != nil || k.Selected().Path() != want {
				t.Errorf("%s: does not parse as %s: %v", example, want, err)
			}
		}
	}
}

func TestSpellings(t *testing.T) {
	for line, want := range map[string]string{
		"status --cacert x": "trusted-ca-file", "status --cert x": "cert-file", "run --key x": "key-file",
		"proxy --trusted-ca-file x": "cacert", "backup import f --cert-file x": "cert", "discovery new --endpoints e --key-file x": "key",
		"backup prune --backup-keep 1": "keep-last", "backup prune --backup-keep-monthly 1": "keep-monthly", "run --keep-last 1": "backup-keep",
		"roll --dry-run": "plan", "upgrade --check": "plan", "ssh deploy --hosts a --dry-run": "check", "restore --plan": "dry-run",
		"aws status --stack s --watch": "follow", "status --follow": "watch",
		"data log --key-file x": "", "leave --dry-run": "",
	} {
		parser, err := newParser()
		must(t, err)
		k, err := parser.Parse(strings.Fields(line))
		if want == "" && err == nil || want != "" && (err != nil || !onCommandLine(k, want)) {
			t.Errorf("%s: want the flag %q: %v", line, want, err)
		}
	}
}

func TestWaysToTheHelp(t *testing.T) {
	for line, want := range map[string]string{
		"backup": "`quorate backup --help` lists", "backup shred": "`quorate backup --help` lists",
		"heal": "`quorate --help` lists", "help heal": "`quorate --help` lists", "elastic-etcd --help-all": elasticHelp,
	} {
		if out, errOut, _ := quorate(strings.Fields(line)...); !strings.Contains(out+errOut, want) {
			t.Errorf("%s: want %q in\n%s%s", line, want, out, errOut)
		}
	}
}
