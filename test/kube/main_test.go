//go:build integration

package kube

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/internal/testutil/kubebin"
	"github.com/quorate/quorate/internal/testutil/quoratebin"
)

const (
	version = "1.2.3"
	// workVariable is set once the test binary is confined. It names a directory with dist/ and node/.
	workVariable = "QUORATE_TEST_KUBE"
	// releasedVariable names the binary of lastRelease, which is 0.5.0.
	releasedVariable = "QUORATE_TEST_RELEASED"
	lastRelease      = "5d07c52"
)

var (
	work = os.Getenv(workVariable)
	dist = filepath.Join(work, "dist") // the output of `make dist`
	dir  = filepath.Join(work, "node") // the only writable place
	// repository is found before the tests change to dir.
	repository, _ = filepath.Abs("../..")
)

func TestMain(m *testing.M) {
	if work == "" {
		os.Exit(report(confine()))
	}
	if err := startKubernetes(); err != nil {
		os.Exit(report(1, fmt.Errorf("starting Kubernetes: %w\n%s", err, daemonLogs())))
	}
	os.Exit(m.Run())
}

func report(code int, err error) int {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

// confine builds the release files, and runs this binary again in namespaces of its own.
func confine() (int, error) {
	tools, err := kubebin.Dir()
	if err == nil {
		_, err = os.Stat(filepath.Join(tools, "installed"))
	}
	if err != nil {
		return 1, fmt.Errorf("%w: run `make test-deps` to install Kubernetes", err)
	}
	released, err := quoratebin.Released(lastRelease)
	if err != nil {
		return 1, err
	}
	work, err := os.MkdirTemp("", "kube")
	if err != nil {
		return 1, err
	}
	defer os.RemoveAll(work)
	node := filepath.Join(work, "node")
	if err := cmp.Or(os.Chmod(work, 0o755), os.Mkdir(node, 0o755)); err != nil {
		return 1, err
	}
	if _, err := run("make", "-C", "../..", "dist", "DIST="+work+"/dist", "VERSION="+version, "PLATFORMS=linux/"+runtime.GOARCH, "DIST_FLAGS=", "DIST_GZIP=0"); err != nil {
		return 1, err
	}
	// go test's log of opened files would be on a read-only mount.
	args := slices.DeleteFunc(slices.Clone(os.Args), func(a string) bool { return strings.HasPrefix(a, "-test.testlogfile=") })
	runtime.LockOSThread() // Pdeathsig follows the thread
	cmd := exec.Command("unshare", append([]string{"--net", "--pid", "--mount", "--uts", "--ipc", "--cgroup", "--fork", "--kill-child",
		"--propagation=private", "--mount-proc", "testdata/confine.sh", node}, args...)...)
	cmd.Env = []string{workVariable + "=" + work, releasedVariable + "=" + released, "TOOLS=" + tools, "HOME=" + node, "TMPDIR=" + node + "/tmp", "KUBECONFIG=" + node + "/kubeconfig",
		"PATH=" + tools + "/conda/bin:" + tools + "/deb/usr/bin:/usr/sbin:/usr/bin:/sbin:/bin", "AWS_EC2_METADATA_DISABLED=true"}
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); cmd.ProcessState == nil {
		return 1, err
	}
	return cmd.ProcessState.ExitCode(), nil
}

// run returns a command's standard output. An error holds all its output.
func run(command ...string) (string, error) {
	out, err := exec.Command(command[0], command[1:]...).Output()
	if exit, ok := err.(*exec.ExitError); ok {
		err = fmt.Errorf("%q: %w\n%s%s", command, err, out, exit.Stderr)
	}
	return string(out), err
}
