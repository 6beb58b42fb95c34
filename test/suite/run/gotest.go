package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/quorate/quorate/test/suite"
)

const module = "github.com/quorate/quorate/"

// slowSeconds is the duration from which a passed test is printed, to show progress.
const slowSeconds = 10

// event is a line of `go test -json`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// result is that of a top-level test. Without a name it is that of a package, apart from its tests.
type result struct {
	dir, name string
	action    string  // pass, fail or skip; empty if it has not ended
	lines     []event // without those of passed subtests
}

func (r *result) String() string { return strings.TrimSuffix(r.dir+"."+r.name, ".") }

func (r *result) output() string {
	var text strings.Builder
	for _, e := range r.lines {
		if !strings.HasPrefix(e.Output, "=== ") && e.Output != "PASS\n" {
			text.WriteString(e.Output)
		}
	}
	return text.String()
}

// report is what one go test has found.
type report struct {
	all    []*result
	byName map[[2]string]*result
}

func (rep *report) of(dir, name string) *result {
	key := [2]string{dir, name}
	if rep.byName[key] == nil {
		rep.byName[key] = &result{dir: dir, name: name}
		rep.all = append(rep.all, rep.byName[key])
	}
	return rep.byName[key]
}

// goTest runs go test, and prints its failures as they come. Failed tests are no error.
func (r *runner) goTest(selection []string, out io.Writer) (*report, error) {
	cmd := exec.Command(r.goCommand, slices.Concat([]string{"test", "-json"}, r.flags, selection)...)
	cmd.Dir, cmd.Stderr = r.root, os.Stderr
	var events io.Reader
	events, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if r.results != "" {
		saved, err := os.CreateTemp(r.results, "*.json")
		if err != nil {
			return nil, err
		}
		defer saved.Close()
		events = io.TeeReader(events, saved)
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	rep, err := readEvents(events, out, slices.Contains(r.flags, "-v"))
	if err != nil {
		return nil, errors.Join(err, cmd.Process.Kill(), cmd.Wait())
	}
	err = cmd.Wait()
	if explained := cmd.ProcessState.ExitCode() == 1 && slices.ContainsFunc(rep.all, func(r *result) bool { return r.action == "fail" }); err != nil && !explained {
		return nil, fmt.Errorf("go test: %w", err)
	}
	return rep, nil
}

func readEvents(events io.Reader, out io.Writer, verbose bool) (*report, error) {
	rep, lines := &report{byName: map[[2]string]*result{}}, bufio.NewScanner(events)
	for lines.Buffer(nil, 64<<20); lines.Scan(); {
		var e event
		switch {
		case json.Unmarshal(lines.Bytes(), &e) != nil:
			fmt.Fprintln(out, lines.Text())
		case e.Package == "": // the compiler's
			fmt.Fprint(out, e.Output)
		case verbose:
			rep.add(e)
			fmt.Fprint(out, e.Output)
		default:
			fmt.Fprint(out, rep.add(e))
		}
	}
	for _, r := range rep.all {
		if r.action == "" && !verbose {
			fmt.Fprint(out, r.output())
		}
	}
	return rep, lines.Err()
}

// add takes in an event, and returns the text to print for it.
func (rep *report) add(e event) string {
	name, _, isSubtest := strings.Cut(e.Test, "/")
	r := rep.of(strings.TrimPrefix(e.Package, module), name)
	switch {
	case e.Action == "output":
		r.lines = append(r.lines, e)
	case e.Action == "pass" && isSubtest:
		if r.action != "fail" && !slices.ContainsFunc(r.lines, func(l event) bool { return l.Test == e.Test && crash.MatchString(l.Output) }) {
			r.lines = slices.DeleteFunc(r.lines, func(l event) bool { return l.Test == e.Test })
		}
	case isSubtest, r.action == "fail": // with -count, a later pass does not undo a failure
	case e.Action == "fail", e.Action == "pass" && name == "", e.Action == "skip" && name != "":
		r.action = e.Action
		return r.output()
	case e.Action == "pass", e.Action == "skip":
		if r.action = e.Action; e.Elapsed >= slowSeconds {
			return fmt.Sprintf("passed in %3.0f s: %s\n", e.Elapsed, r)
		}
	}
	return ""
}

// isBroken reports that a package has failed for more than its failed tests: it does not
// compile, its process has died, or its TestMain has found something.
func (rep *report) isBroken(dir string) bool {
	has := func(action string) bool {
		return slices.ContainsFunc(rep.all, func(r *result) bool { return r.dir == dir && r.name != "" && r.action == action })
	}
	p := rep.of(dir, "")
	ranToItsEnd := slices.ContainsFunc(p.lines, func(e event) bool { return e.Output == "FAIL\n" })
	return p.action == "" || p.action == "fail" && (!has("fail") || has("") || !ranToItsEnd || finding(p.output()) != "")
}

func (rep *report) brokenPackages() (err error) {
	for _, r := range rep.all {
		if r.name == "" && rep.isBroken(r.dir) {
			err = errors.Join(err, fmt.Errorf("%s: the package does not build, has crashed, or fails outside its tests", r))
		}
	}
	return err
}

// lacks returns an error for each of these tests that did not run in a working package.
func (rep *report) lacks(wanted []suite.Test) (err error) {
	for _, t := range wanted {
		if p := rep.byName[[2]string{t.Dir}]; rep.byName[[2]string{t.Dir, t.Name}] == nil && (p == nil || !rep.isBroken(t.Dir)) {
			err = errors.Join(err, fmt.Errorf("%s did not run", t))
		}
	}
	return err
}
