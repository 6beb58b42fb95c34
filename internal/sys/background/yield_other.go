//go:build !linux

package background

import (
	"os/exec"
	"time"
)

type lifeline struct{ holds bool }

func start(cmd *exec.Cmd) (lifeline, error) { return lifeline{}, cmd.Start() }

func (lifeline) close() {}

type governor struct{}

func govern(terms) governor { return governor{} }

func (governor) watch(int, bool, <-chan struct{}) time.Duration { return 0 }
