//go:build integration

// Package netns gives a test a private network of hosts that can be partitioned, frozen
// and powered off. It needs root, util-linux and iproute2.
package netns

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// dirVariable passes the scratch directory to the isolated process.
const dirVariable = "NETNS_TEST_DIR"

// initScript runs as PID 1. The shell stays, because it reaps orphaned processes.
const initScript = `mount -t tmpfs -o mode=0700 tmpfs "$` + dirVariable + `" && "$@"; exit $?`

// Isolate runs test in a new process with its own network, PID and mount namespaces.
// The network has no default route, and dir is an empty tmpfs. The kernel removes every
// process, interface and file when that process or this one exits.
//
// The new process runs the test function again from its start, with this environment.
func Isolate(t *testing.T, test func(n *Network, dir string)) {
	if Isolated() {
		dir := os.Getenv(dirVariable)
		test(newNetwork(t, dir), dir)
		return
	}
	dir, err := os.MkdirTemp("", "netns") // shorter than t.TempDir: it holds Unix sockets
	if err != nil {
		t.Fatal(err)
	}
	defer os.Remove(dir)
	cmd := exec.Command("unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", initScript, "sh",
		os.Args[0], "-test.v", "-test.run="+only(t), "-test.timeout="+flag.Lookup("test.timeout").Value.String())
	cmd.Env = append(os.Environ(), dirVariable+"="+dir)
	// A session has its own share of the CPU, so other tests and compilers cannot starve it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setsid: true}
	out, err := cmd.CombinedOutput()
	t.Logf("\n%s", framing.ReplaceAll(out, nil))
	if err != nil || !bytes.Contains(out, []byte("--- PASS: "+t.Name()+" ")) {
		t.Errorf("the isolated test did not pass (exit error: %v)", err)
	}
}

// Isolated reports whether Isolate started this process.
func Isolated() bool { return os.Getenv(dirVariable) != "" }

// framing matches the lines of `go test -v` that this process prints itself.
var framing = regexp.MustCompile(`(?m)^ *(=== [A-Z]+ .*|--- (PASS|FAIL): .*|PASS|FAIL)\n`)

// only returns a -test.run pattern that matches only t.
func only(t *testing.T) string {
	parts := strings.Split(t.Name(), "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	return strings.Join(parts, "/")
}
