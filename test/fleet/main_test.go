//go:build integration

package fleet

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/loopback"
	"github.com/quorate/quorate/internal/testutil/quoratebin"
)

// program is the real binary, built once for all tests of this package.
var program string

// networks are two fleets', of loopback addresses: each its first region's; the
// next three are for further regions. No other process has them.
var networks [2]string

// held keeps them: the agents inherit it.
var held []*os.File

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	for i := range networks {
		n, file, err := loopback.Take("fleet", 64)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer file.Close()
		held = append(held, file)
		networks[i] = fmt.Sprintf("127.%d.%d.0/24", loopback.Fleets, 4*n)
	}
	if program = os.Getenv(programVariable); program != "" {
		return m.Run()
	}
	return quoratebin.With(func(path string) int {
		program = path
		return m.Run()
	})
}

// programVariable passes the binary to a test that runs in its own process.
const programVariable = "QUORATE_TEST_PROGRAM"

// inOwnProcess runs a test beside the others, because a fleet mostly waits. It takes a
// process, because moto and the proxy set environment variables.
func inOwnProcess(t *testing.T, test func(*testing.T)) {
	if os.Getenv(programVariable) == "" {
		t.Parallel()
	}
	aloneInOwnProcess(t, test)
}

// aloneInOwnProcess is for a fleet that keeps moto so busy that another one would starve.
func aloneInOwnProcess(t *testing.T, test func(*testing.T)) {
	if os.Getenv(programVariable) != "" {
		test(t)
		return
	}
	parts := strings.SplitN(flag.Lookup("test.run").Value.String(), "/", 2)
	parts[0] = "^" + t.Name() + "$"
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run="+strings.Join(parts, "/"), "-test.timeout="+flag.Lookup("test.timeout").Value.String())
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), programVariable+"="+program), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	t.Logf("\n%s", out)
	if err != nil || !bytes.Contains(out, []byte("--- PASS: "+t.Name())) {
		t.Errorf("in its own process: %v", err)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// slack is how much longer than its limit a condition may take: the limits are
// of an idle machine, and what a fleet waits for most is one Python process that
// is its cloud. No limit here is a promise of quorate's.
const slack = 3

// eventually waits for a condition; its last error says what was missing.
func eventually(t testing.TB, limit time.Duration, what string, ok func() error) time.Duration {
	t.Helper()
	began := time.Now()
	for {
		err := ok()
		if err == nil {
			return time.Since(began)
		}
		if time.Since(began) > slack*limit {
			t.Fatalf("not within %s: %s: %v", slack*limit, what, err)
		}
		time.Sleep(100 * time.Millisecond) // between two looks at the condition
	}
}
