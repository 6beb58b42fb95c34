//go:build integration

package dist

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"github.com/quorate/quorate/internal/testutil/loopback"
)

const (
	version  = "v1.2.3-rc.1"
	packaged = "1.2.3~rc.1"
	// isolated is set once the test binary runs in its own namespaces.
	isolated = "QUORATE_TEST_ISOLATED"
)

var (
	distDir string // the output of `make dist`
	network int    // this process's share of the loopback addresses
)

func TestMain(m *testing.M) {
	run := isolate
	if os.Getenv(isolated) != "" {
		run = func() (int, error) { return withDist(m) }
	}
	code, err := run()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// isolate runs this binary again in new mount and PID namespaces, so that no mount
// and no process outlives the tests.
func isolate() (int, error) {
	runtime.LockOSThread() // Pdeathsig follows the thread
	cmd := exec.Command("unshare", append([]string{"--pid", "--fork", "--kill-child", "--mount-proc", "--"}, os.Args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), isolated+"=1"), os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); cmd.ProcessState == nil {
		return 0, err
	}
	return cmd.ProcessState.ExitCode(), nil
}

// withDist runs the tests on release files for this machine. It builds with the other
// tests' flags, to share their build cache, and does not compress.
func withDist(m *testing.M) (int, error) {
	n, held, err := loopback.Take("rigs", 156)
	if err != nil {
		return 0, err
	}
	defer held.Close()
	network = 100 + n
	if distDir, err = os.MkdirTemp("", "quorate-dist"); err != nil {
		return 0, err
	}
	defer os.RemoveAll(distDir)
	build := makeDist(distDir)
	if out, err := exec.Command(build[0], build[1:]...).CombinedOutput(); err != nil {
		return 0, fmt.Errorf("make dist: %w\n%s", err, out)
	}
	return m.Run(), nil
}

func makeDist(dir string) []string {
	return []string{"make", "-C", "../..", "dist", "DIST=" + dir, "VERSION=" + version, "PLATFORMS=linux/" + runtime.GOARCH, "DIST_FLAGS=", "DIST_GZIP=0"}
}

// artifact is the path of the release file with that suffix.
func artifact(suffix string) string {
	return fmt.Sprintf("%s/quorate_%s_linux_%s%s", distDir, packaged, runtime.GOARCH, suffix)
}
