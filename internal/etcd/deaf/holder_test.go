package deaf

import (
	"errors"
	"io"
	"os/exec"
	"strings"
	"testing"
)

// systemd kills a process with SIGSYS for a system call that its unit forbids.
func TestKilledByAFilter(t *testing.T) {
	for signal, refused := range map[string]bool{"SYS": true, "KILL": false} {
		h := &Holder{cmd: exec.Command("sh", "-c", "ulimit -c 0; kill -"+signal+" $$"), ended: make(chan struct{})}
		_ = h.cmd.Run() // ProcessState has the signal
		close(h.ended)
		if err := h.died(io.EOF); errors.Is(err, ErrRefused) != refused || strings.Contains(err.Error(), "SystemCallFilter") != refused {
			t.Errorf("SIG%s: %v", signal, err)
		}
	}
}
