package cli

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/dev"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/testutil/statustest"
)

// This file checks that the commands which the program prints work as pasted on a protected cluster.

var (
	inBackticks   = regexp.MustCompile("`((?:sudo )?(?:quorate|etcdctl|etcdutl|curl) [^`\n]+)`")
	onItsOwnLine  = regexp.MustCompile(`(?m)^ {6}(\S.*)$`)
	withoutSecret = regexp.MustCompile(`^(sudo )?(etcdctl|etcdutl|curl .*http://)`)
	// isIncomplete matches the error for a command or a flag that a sentence names without its argument.
	isIncomplete = regexp.MustCompile(`^expected |^missing (flags|positional)|: missing value|: want a value that does not begin`)
)

// commandChecker parses command lines as the program does. It remembers its verdicts, because etcdctl's take a process.
type commandChecker struct {
	parser *kong.Kong
	known  map[string]error
}

func newCommandChecker(t *testing.T) commandChecker {
	p, err := newParser()
	must(t, err)
	return commandChecker{p, map[string]error{}}
}

// arguments returns those of quorate, up to a pipe.
func arguments(line string) []string {
	line, _, _ = strings.Cut(strings.TrimPrefix(line, "sudo "), " | ")
	words := regexp.MustCompile(`(?:[^\s"']|"[^"]*"|'[^']*')+`).FindAllString(line, -1)
	for i := range words {
		words[i] = strings.NewReplacer(`"`, "", "'", "").Replace(words[i])
	}
	return words[1:]
}

// check rejects a program that has no certificate, and a command line that quorate or its etcdctl would.
func (c commandChecker) check(line string) error {
	switch {
	case withoutSecret.MatchString(line):
		return errors.New("it has no certificate, and may not be installed")
	case !strings.HasPrefix(strings.TrimPrefix(line, "sudo "), "quorate "):
		return nil
	}
	args := arguments(line)
	if args[0] != "etcdctl" {
		_, err := parse(func() (*kong.Kong, error) { return c.parser, nil }, args)
		return err
	}
	_, rest := ownFlags(args[1:])
	key := strings.Join(rest, " ")
	if _, isKnown := c.known[key]; !isKnown {
		c.known[key] = etcdctlRejects(rest)
	}
	return c.known[key]
}

// etcdctlRejects asks for the command's help, which connects to nothing.
func etcdctlRejects(args []string) error {
	self, _ := os.Executable()
	out, err := exec.Command(self, slices.Concat([]string{"etcdctl", "--config="}, args, []string{"--help"})...).CombinedOutput()
	if err != nil || regexp.MustCompile(`etcdctl( \w+)? (\[command\]|<subcommand>)`).Match(out) {
		return fmt.Errorf("etcdctl has no such command or flag: %.80s", out)
	}
	return nil
}

func TestWrongCommandsAreFound(t *testing.T) {
	c := newCommandChecker(t)
	for _, line := range []string{"etcdctl alarm disarm", "sudo etcdutl defrag", "curl -s http://localhost:2378/readyz", "quorate heal", "sudo quorate status --lost b",
		"quorate etcdctl alarm disarm --config=/etc/node.yaml", "quorate etcdctl alarm clear", "quorate etcdctl heal"} {
		if c.check(line) == nil {
			t.Errorf("%q passes", line)
		}
	}
}

// everyStatus has the scenes, and an outage and a degraded cluster with each decision.
func everyStatus() (all []control.Status) {
	for _, scene := range statustest.Scenes() {
		all = append(all, statustest.Status(scene.Change))
	}
	for _, code := range plan.Codes() {
		decides := func(c *statustest.Cluster) { c.N1.Code, c.N1.Reason = string(code), "wait: "+code.Text() }
		all = append(all, statustest.Status(statustest.MajorityLost, decides), statustest.Status(statustest.VoterDown, decides))
	}
	return all
}

// pasteOf is how `quorate status` with those flags completes commands.
func pasteOf(t *testing.T, flags ...string) func(control.Status) paste {
	build := func() (*kong.Kong, error) { return newParser() }
	k, err := parse(build, append([]string{"status"}, flags...))
	must(t, err)
	args, _ := expandKeys(k, k.Args)
	k, err = parse(build, args)
	must(t, err)
	c, _ := selected[*statusCmd](k)
	if c.ConfigFile != "" {
		c.inherited = map[string]bool{}
	}
	return func(s control.Status) paste { return pasteFor(k, c.nodeFile, s) }
}

// TestStatusCommandsWorkAsPasted: however status was asked, each command that it prints parses, and gets the cluster's keys.
func TestStatusCommandsWorkAsPasted(t *testing.T) {
	t.Setenv("SUDO_USER", "")
	c, statuses := newCommandChecker(t), everyStatus()
	const worksOnNode = `^sudo quorate (etcdctl|doctor|journal|set-password|restore --in-place)\b`
	for name, way := range map[string]struct {
		paste   func(control.Status) paste
		hasKeys string
	}{
		"with sudo on a node":  {pasteOnHost, `^sudo `},
		"with a node's file":   {pasteOf(t, "--config=/etc/node.yaml"), ` --config=/etc/node.yaml\b`},
		"from another machine": {pasteOf(t, "--agent=10.0.0.1", "--keys=/keys"), `^quorate (.* --agent=\S+ --tls-dir=/keys|.* --store=.* --keys=/keys)|` + worksOnNode},
		"with a certificate":   {pasteOf(t, "--agent=10.0.0.1", "--tls-dir=/me"), `^quorate (.* --agent=\S+ --tls-dir=/me|.* --store=.* --backup-identity-file=)|` + worksOnNode},
		"beside a dev cluster": {func(control.Status) paste { return pasteForDev(dev.State{Dir: "/dev-dir", TLS: true}) }, `/dev-dir|^quorate (doctor|journal|set-password)\b`},
	} {
		printed := map[string]bool{} // true: on a line of its own, so it must be complete
		for _, s := range statuses {
			s.IdentityFile = "/etc/quorate/keys/identity.txt"
			var out strings.Builder
			printStatus(&out, s, way.paste(s))
			for _, m := range slices.Concat(inBackticks.FindAllStringSubmatch(out.String(), -1), onItsOwnLine.FindAllStringSubmatch(out.String(), -1)) {
				printed[m[1]] = printed[m[1]] || m[0][0] != '`'
			}
		}
		if len(printed) < 25 {
			t.Errorf("%s: found only %v", name, printed)
		}
		// The manual needs no keys. The text around the others says on which machine to run them, as root.
		hasKeys := regexp.MustCompile(way.hasKeys + `|^quorate (manual .*|leave( --undo)?)$|^sudo systemctl `)
		for _, line := range slices.Sorted(maps.Keys(printed)) {
			if err := c.check(line); err != nil && (printed[line] || !isIncomplete.MatchString(err.Error())) {
				t.Errorf("%s: %s: %v", name, line, err)
			} else if !hasKeys.MatchString(line) {
				t.Errorf("%s: %s: it does not get the cluster's keys", name, line)
			}
		}
	}
}

// TestNodeCommandsSayWhere: a status may be read on any machine, and these commands work only on a node.
func TestNodeCommandsSayWhere(t *testing.T) {
	onNode, saysWhere := regexp.MustCompile(`etcdctl|set-password|--in-place|systemctl`), regexp.MustCompile(`\b[Oo]n (n\d|a node|one member|the leader)`)
	for _, s := range everyStatus() {
		for _, f := range status.Explain(s) {
			i := slices.IndexFunc(f.Next.Actions, func(a status.Action) bool { return onNode.MatchString(a.Command) })
			if i >= 0 && !saysWhere.MatchString(f.Next.Actions[i].Text) {
				t.Errorf("%s does not say where to run its command: %+v", f.Code, f.Next.Actions[i])
			}
		}
	}
}

// TestQuotedCommandsParse covers the commands in backticks in every error, hint, decision and check of doctor.
func TestQuotedCommandsParse(t *testing.T) {
	c, checked := newCommandChecker(t), 0
	format := regexp.MustCompile(`%(\[\d\])?[sdqv]`)
	for place, text := range productTexts(t) {
		for _, m := range inBackticks.FindAllStringSubmatch(text, -1) {
			line := format.ReplaceAllString(m[1], "1")
			if line == "quorate 1" || line == "quorate --help" || strings.HasPrefix(line, "quorate [^") {
				continue
			}
			checked++
			if err := c.check(line); err != nil && !isIncomplete.MatchString(err.Error()) {
				t.Errorf("%s: %s: %v", place, m[1], err)
			}
		}
	}
	if checked < 200 {
		t.Errorf("found only %d commands", checked)
	}
}

// productTexts returns the advice for decisions, and the product's string literals, by their place.
func productTexts(t *testing.T) map[string]string {
	advice, err := os.ReadFile("../status/decisions.yaml")
	must(t, err)
	all, files := map[string]string{"decisions.yaml": string(advice)}, token.NewFileSet()
	must(t, filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/testutil/") {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		for node := range ast.Preorder(file) {
			if literal, is := node.(*ast.BasicLit); is && literal.Kind == token.STRING {
				all[files.Position(literal.Pos()).String()], _ = strconv.Unquote(literal.Value)
			}
		}
		return err
	}))
	return all
}
