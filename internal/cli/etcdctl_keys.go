package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"

	"github.com/quorate/quorate/internal/sys/pki"
)

// runEtcdctlWithKeys runs etcdctl with a certificate from dir, and with nothing of this node's.
// As for other commands, a directory with the CA's key gives a temporary one.
func runEtcdctlWithKeys(dir string, args []string, errOut io.Writer) int {
	with := func(issued string) []string {
		files := pki.Issued(issued)
		return slices.Concat([]string{"--config=", "--cacert=" + files.CA, "--cert=" + files.Cert, "--key=" + files.Key}, args)
	}
	if pki.CheckIssued(dir) == nil {
		return runEtcdctl(with(dir), errOut)
	}
	signals := make(chan os.Signal, 1)
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP} {
		if !signal.Ignored(s) { // as under nohup
			signal.Notify(signals, s)
		}
	}
	issued, err := os.MkdirTemp("", "quorate-tls-")
	if err == nil {
		defer os.RemoveAll(issued)
		err = pki.IssueTemporary(dir, issued, operator(), pki.Operator)
	}
	if err != nil {
		fmt.Fprintln(errOut, "quorate: keys: issuing a temporary certificate:", err)
		return 2
	}
	code, err := runEtcdctlAsChild(with(issued), signals)
	if err != nil {
		fmt.Fprintln(errOut, "quorate: starting etcdctl:", err)
		return 2
	}
	return code
}

// runEtcdctlAsChild lets its caller clean up, which etcdctl's own exit would not. It passes on the signals.
func runEtcdctlAsChild(args []string, signals <-chan os.Signal) (code int, _ error) {
	self, err := os.Executable()
	child := exec.Command(self, append([]string{"etcdctl"}, args...)...)
	child.Stdin, child.Stdout, child.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := cmp.Or(err, child.Start()); err != nil {
		return 0, err
	}
	go func() {
		for s := range signals {
			_ = child.Process.Signal(s) // it may have exited
		}
	}()
	_ = child.Wait() // the status says it
	if status := child.ProcessState.Sys().(syscall.WaitStatus); status.Signaled() {
		return 128 + int(status.Signal()), nil
	}
	return child.ProcessState.ExitCode(), nil
}
