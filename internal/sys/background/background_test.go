package background

import (
	"io"
	"os/exec"
	"testing"
	"time"
)

// TestRunSaysWhatIsWrong: a process that does not begin, and one that fails.
func TestRunSaysWhatIsWrong(t *testing.T) {
	if _, err := Run(exec.Command("/nonexistent/quorate"), time.Hour); err == nil {
		t.Error("a program that is not there has run")
	}
	cmd := exec.Command("sh", "-c", "exit 3")
	cmd.Stdout = io.Discard
	if _, err := Run(cmd, time.Hour); cmd.ProcessState.ExitCode() != 3 || err == nil {
		t.Errorf("exit code %d, error %v", cmd.ProcessState.ExitCode(), err)
	}
}
