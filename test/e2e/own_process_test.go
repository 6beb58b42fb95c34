//go:build integration

package e2e

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// ranInOwnProcess lets a test that needs global state run in parallel with the others.
// It runs the test again in a new process and network namespace, and returns true.
// In that process it returns false, and the test goes on.
func ranInOwnProcess(t *testing.T) bool {
	t.Helper()
	if os.Getenv("QUORATE_TEST_PROGRAM") != "" {
		ip(t, "link set lo up")
		return false
	}
	t.Parallel()
	run := "^" + t.Name() + "$"
	if _, subtests, ok := strings.Cut(flag.Lookup("test.run").Value.String(), "/"); ok {
		run += "/" + subtests
	}
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run="+run, "-test.timeout="+flag.Lookup("test.timeout").Value.String())
	cmd.Env = append(os.Environ(), "QUORATE_TEST_PROGRAM="+program)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	t.Logf("\n%s", out)
	if err != nil || !bytes.Contains(out, []byte("--- PASS: "+t.Name()+" ")) {
		t.Errorf("in its own process (needs root and iproute2): %v", err)
	}
	return true
}

// benchedInOwnProcess is ranInOwnProcess for a benchmark.
func benchedInOwnProcess(b *testing.B) bool {
	b.Helper()
	if os.Getenv("QUORATE_TEST_PROGRAM") != "" {
		ip(b, "link set lo up")
		return false
	}
	for b.Loop() {
		cmd := exec.Command(os.Args[0], "-test.v", "-test.run=^$", "-test.bench=^"+b.Name()+"$", "-test.benchtime=1x")
		cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "QUORATE_TEST_PROGRAM="+program), os.Stdout, os.Stderr
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
		if err := cmd.Run(); err != nil {
			b.Errorf("in its own process (needs root and iproute2): %v", err)
		}
	}
	return true
}

func ip(t testing.TB, line string) {
	t.Helper()
	if out, err := exec.Command("ip", strings.Fields(line)...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v: %s", line, err, out)
	}
}
