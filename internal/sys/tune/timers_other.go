//go:build !linux

package tune

import "os/exec"

// RelaxTimers needs Linux.
func RelaxTimers() {}

// StartUnrelaxed is cmd.Start.
func StartUnrelaxed(cmd *exec.Cmd) error { return cmd.Start() }
