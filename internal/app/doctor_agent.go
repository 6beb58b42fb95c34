package app

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/sys/child"
)

// InAgentVar tells `quorate doctor` that an agent has started it, so it already has the service's user and limits.
const InAgentVar = "QUORATE_DOCTOR_IN_AGENT"

// ownDoctor runs `quorate doctor` with this agent's command line, one at a time. It is a child process,
// because a check may hang on the disk.
func ownDoctor() func(context.Context) (json.RawMessage, error) {
	var running sync.Mutex
	return func(ctx context.Context) (json.RawMessage, error) {
		command := slices.Index(os.Args, "run")
		if command < 0 || !running.TryLock() {
			return nil, fmt.Errorf("%w: this agent is already checking its machine; try again in a minute", control.ErrRefused)
		}
		defer running.Unlock()
		cmd := child.Self(ctx, append([]string{"doctor", "--json"}, os.Args[command+1:]...)...)
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // it deletes its test objects
		var out, errOut bytes.Buffer
		cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = append(os.Environ(), InAgentVar+"=1"), &out, &errOut, takeGrace
		if err := asOthers(cmd); !json.Valid(out.Bytes()) { // a no-go is an exit code too
			return nil, fmt.Errorf("%s (running the checks: %v)", ends(strings.TrimSpace(errOut.String())), err)
		}
		return out.Bytes(), nil
	}
}
