package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// sample is a test file. In its tests, try() counts the runs of the calling test.
const sample = `package p

import (
	"os"
	"os/exec"
	"testing"
)

func start() { exec.Command("true").Run() }

func try(t *testing.T) int {
	%s
	before, _ := os.ReadFile(t.Name())
	os.WriteFile(t.Name(), append(before, '.'), 0o600)
	return len(before) + 1
}

`

// once is a test that does something only in its first run.
func once(name, statement string) string {
	return fmt.Sprintf("func %s(t *testing.T) { if try(t) == 1 { %s } }\n", name, statement)
}

func realProcess(tests ...string) string {
	return fmt.Sprintf(sample, "start()") + strings.Join(tests, "")
}

func project(t *testing.T, files map[string]string) (root string) {
	root, files["go.mod"] = t.TempDir(), "module "+strings.TrimSuffix(module, "/")+"\n\ngo 1.27\n"
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func runIn(root string, args ...string) (output string, err error) {
	var out strings.Builder
	err = (&runner{root: root, results: root, goCommand: "go", out: &out}).run(append(args, "-vet=off", "-count=1"))
	return out.String(), err
}

func runsOf(root, test string) int {
	dots, _ := os.ReadFile(filepath.Join(root, "p", test)) // absent if it never ran
	return len(dots)
}

const timesOut = `t.Error("no leader in time")`

func TestWhatIsTriedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		source string
		runs   int
		fails  string
	}{
		"a pass":              {realProcess(once("TestA", "")), 1, ""},
		"a flaky subtest":     {realProcess(once("TestA", `t.Run("x", func(t *testing.T) { `+timesOut+` })`)), 3, ""},
		"one pass of two":     {realProcess(`func TestA(t *testing.T) { if try(t) != 2 { t.Fail() } }`), 3, "alone either"},
		"a skip is no pass":   {realProcess(`func TestA(t *testing.T) { if try(t) == 1 { t.Fail() } else { t.Skip() } }`), 2, "alone either"},
		"no real process":     {fmt.Sprintf(sample, "") + once("TestA", timesOut), 1, "no real process"},
		"a broken promise":    {realProcess(once("TestA", `t.Error("3 of 9 acknowledged writes are lost")`)), 1, "writes are lost"},
		"a crash":             {realProcess(once("TestA", `panic(1)`)), 1, "panic"},
		"a later test exits":  {realProcess(once("TestA", timesOut), once("TestB", "os.Exit(1)")), 1, "crashed"},
		"TestMain finds more": {realProcess(once("TestA", timesOut), `func TestMain(m *testing.M) { m.Run(); println("WARNING: DATA RACE") }`), 1, "outside its tests"},
		"a syntax error":      {realProcess("func TestA("), 0, "does not build"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := project(t, map[string]string{"p/p_test.go": c.source})
			out, err := runIn(root, "./p")
			if runs := runsOf(root, "TestA"); runs != c.runs || (err == nil) != (c.fails == "") || !strings.Contains(fmt.Sprint(err), c.fails) {
				t.Errorf("%d runs and the error %v, want %d and %q:\n%s", runs, err, c.runs, c.fails, out)
			}
			if _, first, _ := strings.Cut(out, flakyPrefix+"p.TestA"); strings.Contains(first, "no leader in time") != (c.runs > 1 && c.fails == "") {
				t.Errorf("want only a flaky test printed with its first output:\n%s", out)
			}
		})
	}
}

func TestStagesCountFlakyTestsTogether(t *testing.T) {
	t.Parallel()
	root := project(t, map[string]string{
		"p/p_test.go":     "//go:build integration\n\n" + realProcess(once("TestA", timesOut), once("TestB", timesOut), once("TestC", timesOut)),
		"p/p.go":          "package p",
		"test/stages.txt": "first: # a comment\r\n  p.Test[A-B]\r\nrest:\n  p.*\n",
	})
	if out, err := runIn(root, "first", "-tags=integration"); err != nil || runsOf(root, "TestB") != 3 || runsOf(root, "TestC") != 0 {
		t.Errorf("two flaky tests: %v\n%s", err, out)
	}
	for want, args := range map[string][]string{
		"p.TestC is flaky test 3":  {"rest", "-tags=integration"},
		"p.TestA did not run":      {"first", "-tags=forgotten"},
		`no test to the stage "x"`: {"x"},
	} {
		if out, err := runIn(root, args...); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v: got %v, want %q\n%s", args, err, want, out)
		}
	}
}

func TestFindings(t *testing.T) {
	for output, want := range map[string]bool{
		"2 of 7 acknowledged writes that the survivor held are lost":    true,
		"a write that was acknowledged 1.20 s before the loss is gone":  true,
		"h1 lacks the acknowledged key k7":                              true,
		`not within 1m20s: get k: lost write: k is [], want "v"`:        true,
		"two clusters: a is of 1, b of 2":                               true,
		"there is a second epoch (<nil>)":                               true,
		"WARNING: DATA RACE":                                            true,
		"        panic: runtime error: index out of range":              true,
		`{"level":"panic","msg":"tocommit(9) is out of range"}`:         true,
		"goroutine 71 [select]:":                                        true,
		"not within 2m0s: voters [a b c]: a sees 3 voters, 2 healthy":   false,
		"not within 1m20s: get k: context deadline exceeded":            false,
		`level=INFO msg="all disks are lost" code=all_disks_lost key=x`: false,
	} {
		if found := finding(output); (found != "") != want {
			t.Errorf("found %q in %q", found, output)
		}
	}
}
