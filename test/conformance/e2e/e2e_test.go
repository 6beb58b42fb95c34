//go:build integration

// Package e2e runs etcd's e2e and common tests, with the built-in etcd behind its gate as their binary.
package e2e

import (
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testutil/apt"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/netns"
	"github.com/quorate/quorate/test/conformance/rig"
)

//go:embed allowed.txt
var allowed string

const (
	suitesModule = "go.etcd.io/etcd/tests/v3"
	// suitesVariable passes the directory of the compiled suites to the isolated test processes.
	suitesVariable = "CONFORMANCE_SUITES"
)

// gated starts the built-in etcd as an agent does. Each process gets a socket of its own.
const gated = `#!/bin/sh
mkdir -p '%[1]s'/gates/$$
QUORATE_GATE='%[1]s'/gates/$$/gate.sock exec '%[2]s' etcd "$@"
`

func TestMain(m *testing.M) { rig.Main(m) }

// TestSuites runs each allowed test in a network of its own, which has no default route.
func TestSuites(t *testing.T) {
	if !netns.Isolated() {
		require.NoError(t, os.Setenv(suitesVariable, buildSuites(t)))
	}
	for line := range strings.Lines(allowed) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			suite, test, _ := strings.Cut(line, ".")
			netns.Isolate(t, func(_ *netns.Network, dir string) { run(t, suite, test, dir) })
		})
	}
}

// buildSuites returns a directory with the test binaries, the programs that they run and their fixtures.
func buildSuites(t *testing.T) string {
	apt.Need(t, "/usr/bin/curl", "curl")
	dir := t.TempDir()
	goCommand(t, "test", "-c", "-vet=off", "-tags=e2e", "-o", dir, suitesModule+"/e2e", suitesModule+"/common")
	links := map[string]string{
		"fixtures": filepath.Join(goCommand(t, "list", "-m", "-f", "{{.Dir}}", suitesModule), "fixtures"),
		"etcdctl":  etcdbin.Etcdctl(t, etcdbin.V37),
		"etcdutl":  etcdbin.Etcdutl(t, etcdbin.V37),
		"etcd":     etcdbin.Etcd(t, etcdbin.V37),
	}
	for name, target := range links {
		require.NoError(t, os.Symlink(target, filepath.Join(dir, name)))
	}
	return dir
}

func goCommand(t *testing.T, args ...string) string {
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Stderr = "test/conformance", os.Stderr
	out, err := cmd.Output()
	require.NoError(t, err, "%s", cmd)
	return strings.TrimSpace(string(out))
}

// run fails also if the test is skipped, or no longer exists.
func run(t *testing.T, suite, test, dir string) {
	built := os.Getenv(suitesVariable)
	cmd := exec.Command(filepath.Join(built, suite+".test"), "-test.v", "-test.timeout=10m", "-test.run=^"+test+"$", "-bin-dir", dir)
	cmd.Dir, cmd.Env = filepath.Join(dir, suite), append(rig.Environment(dir), "E2E_TEST_MINIMAL=true")
	require.NoError(t, os.Mkdir(cmd.Dir, 0o700))
	for _, name := range []string{"fixtures", "etcdctl", "etcdutl", "etcd"} {
		if name == "etcd" && !rig.Plain() {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), fmt.Appendf(nil, gated, dir, rig.Program()), 0o700))
		} else {
			require.NoError(t, os.Symlink(filepath.Join(built, name), filepath.Join(dir, name)))
		}
	}
	if out, err := cmd.CombinedOutput(); err != nil || !passed(string(out), test) {
		t.Fatalf("it did not pass (exit error: %v); the whole output is in %s\n%s", err, save(t, out), rig.Tail(out))
	}
	if sockets, _ := filepath.Glob(filepath.Join(dir, "gates/*/gate.sock")); len(sockets) == 0 && !rig.Plain() {
		t.Error("no etcd ran behind its gate")
	}
}

// passed reports that the test has passed, and so has one of its subtests if any was skipped. Some
// skip every subtest if their first request fails.
func passed(output, test string) bool {
	return strings.Contains(output, "--- PASS: "+test+" ") &&
		(strings.Contains(output, "--- PASS: "+test+"/") || !strings.Contains(output, "--- SKIP: "+test+"/"))
}

func TestSkippedIsNotPassed(t *testing.T) {
	for output, want := range map[string]bool{
		"--- PASS: TestA (1s)": true,
		"--- SKIP: TestA (1s)": false,
		"PASS":                 false,
		"--- PASS: TestA (1s)\n--- SKIP: TestA/b (1s)":                         false,
		"--- PASS: TestA (1s)\n--- SKIP: TestA/b (1s)\n--- PASS: TestA/c (1s)": true,
	} {
		require.Equal(t, want, passed(output, "TestA"), output)
	}
}

func save(t *testing.T, output []byte) string {
	f, err := os.CreateTemp("", "quorate-conformance-*.log")
	require.NoError(t, err)
	defer f.Close()
	_, err = f.Write(output)
	require.NoError(t, err)
	return f.Name()
}
