package node

import (
	"context"
	"time"
)

// Process is an etcd that runs or has run. etcd.Process documents the methods.
type Process interface {
	PID() int
	Ours() bool
	Unrecorded() error
	Started() time.Time
	Paused() bool
	Stop(context.Context) error
	Done() <-chan struct{}

	// These say how it ended.
	Crashed() bool
	Exit() string
	ExitedWithStatus() bool
	LastError(dir string) (line, log string)
}
