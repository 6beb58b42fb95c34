package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/test/suite"
)

const (
	// A failed test is flaky if it then passes so often, alone.
	passesAlone = 2
	// mostFlaky is how many flaky tests a whole run may have.
	mostFlaky = 2

	// flakyFile is in the directory of results. It has each flaky test with its first output.
	flakyFile   = "flaky"
	flakyPrefix = "== FLAKY: "
)

// These match what counts even if it happens only once. The logs that a failed test prints can
// match too, which only makes the run stricter.
var (
	crash = regexp.MustCompile(`(?i)data race|\bpanic(:|"|ked| serving)|fatal error:|\bgoroutine \d+ .*\[`)
	// A test that finds a broken promise must say so in such words.
	brokenPromise = regexp.MustCompile(`(?i)two clusters|second (cluster|epoch)|\blost[ _]write|\b(writes?|keys?|leases?)\b[^"\n]{0,60}\b(lost|gone|missing)\b|` +
		`\b(lost|loses|lacks|missing)\b[^"\n]{0,30}\backnowledged\b`)
)

// finding returns the words by which the output reports a crash or a broken promise, or "".
func finding(output string) string {
	return cmp.Or(crash.FindString(output), brokenPromise.FindString(output))
}

// judge returns an error for each failed test that is not flaky, and one for too many flaky tests.
func (r *runner) judge(first *report) (all error) {
	flaky, err := r.earlierFlaky()
	if err != nil {
		return err
	}
	tried := 0
	for _, failed := range first.all {
		if failed.name == "" || failed.action != "fail" {
			continue
		}
		if why := r.whyFinal(first, failed, tried); why != "" {
			all = errors.Join(all, fmt.Errorf("%s; it is not tried again, because %s", failed, why))
			continue
		}
		tried++
		if err := r.tryAlone(failed); err != nil {
			all = errors.Join(all, err)
			continue
		}
		all = errors.Join(all, r.noteFlaky(failed))
		if flaky++; flaky > mostFlaky {
			all = errors.Join(all, fmt.Errorf("%s is flaky test %d of this run, which may have %d", failed, flaky, mostFlaky))
		}
	}
	return all
}

// whyFinal says why a failure stands without another try, or returns "".
func (r *runner) whyFinal(first *report, failed *result, tried int) string {
	switch found := finding(failed.output()); {
	case found != "":
		return fmt.Sprintf("its output says %q", found)
	case !slices.ContainsFunc(r.tests, func(t suite.Test) bool { return t.RealProcess && t.String() == failed.String() }):
		return "it starts no real process"
	case failed.dir == "test/chaos":
		return "random faults do not repeat"
	case first.isBroken(failed.dir), slices.Contains(r.flags, "-failfast"):
		return "its package did not run to the end"
	case tried > mostFlaky:
		return "too many tests have failed"
	}
	return ""
}

func (r *runner) tryAlone(failed *result) error {
	for try := range passesAlone {
		fmt.Fprintf(r.out, "== trying %s alone, %d of %d\n", failed, try+1, passesAlone)
		again, err := r.goTest(append([]string{"-count=1"}, selectTests(suite.Test{Dir: failed.dir, Name: failed.name})...), r.out)
		if err != nil {
			return fmt.Errorf("%s; trying it alone: %w", failed, err)
		}
		if again.of(failed.dir, failed.name).action != "pass" || again.of(failed.dir, "").action != "pass" {
			return fmt.Errorf("%s; it does not pass alone either", failed)
		}
	}
	return nil
}

// earlierFlaky counts the flaky tests of the run's earlier stages.
func (r *runner) earlierFlaky() (int, error) {
	if r.results == "" {
		return 0, nil
	}
	text, err := os.ReadFile(filepath.Join(r.results, flakyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	return strings.Count("\n"+string(text), "\n"+flakyPrefix), err
}

// noteFlaky prints a flaky test, and keeps it for the end of the run.
func (r *runner) noteFlaky(failed *result) error {
	text := fmt.Sprintf("%s%s failed, and then passed %d times alone. Its first output:\n%s", flakyPrefix, failed, passesAlone, failed.output())
	if fmt.Fprint(r.out, text); r.results == "" {
		return nil
	}
	file, err := os.OpenFile(filepath.Join(r.results, flakyFile), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Close())
}
