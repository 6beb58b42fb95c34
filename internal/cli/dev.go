package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/dev"
	"github.com/quorate/quorate/internal/sys/input"
)

// devCmd runs a whole cluster on this machine: one real agent process a node,
// each with its own data, a peers file and a directory store.
type devCmd struct {
	Up     devUp     `cmd:"" default:"withargs" help:"Start or resume a cluster on this machine. Ctrl-C stops it and keeps the data."`
	Kill   devKill   `cmd:"" help:"Kill a node's etcd with SIGKILL; its agent restarts it."`
	Lose   devLose   `cmd:"" help:"Simulate the permanent loss of a machine and its disk."`
	Wipe   devWipe   `cmd:"" help:"Erase a node's disk; it rejoins as a new member."`
	Add    devAdd    `cmd:"" help:"Add a new machine."`
	Status devStatus `cmd:"" help:"Show the dev cluster. Exit code: 0 healthy, 1 degraded, 2 no quorum or stopped."`
	Down   devDown   `cmd:"" help:"Stop the dev cluster and keep its data."`
}

// devDir is where a dev cluster lives.
type devDir struct {
	Dir string `default:"quorate-dev" type:"path" help:"Directory of the dev cluster (default ${default})." env:"QUORATE_DEV_DIR"`
}

type devUp struct {
	devDir
	Size     *int `help:"Number of voters, and of machines at the first start. Default: 3, or the previous value when resuming."`
	BasePort *int `help:"Client port of the first node. Its peer port is one higher, its agent port one lower, and each further node adds ten. Default: 2379, or the previous value when resuming."`
	TLS      bool `name:"tls" help:"Use mutual TLS on every port, with new CAs and an operator's certificate in the directory. A cluster keeps this choice when it resumes."`
}

// mostNodes is how many nodes `quorate dev` begins with at most.
const mostNodes = 50

// given are the numbers that the user gave, 0 for none.
func (c *devUp) given() (size, basePort int, err error) {
	var problems []error
	if c.Size != nil {
		if size = *c.Size; size < 1 || size > mostNodes {
			problems = append(problems, fmt.Errorf("size: %d: want 1 to %d, preferably odd", size, mostNodes))
		}
	}
	if c.BasePort != nil {
		if basePort = *c.BasePort; basePort < 2 || basePort > 65000 {
			problems = append(problems, fmt.Errorf("base-port: %d: want 2 to 65000", basePort))
		}
	}
	return size, basePort, errors.Join(problems...)
}

// Run supervises the agents until ctx ends, or the terminal or the reader of
// what it prints goes away: nobody could stop the agents after that.
func (c *devUp) Run(ctx context.Context, out io.Writer) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	size, basePort, err := c.given()
	if err != nil {
		return input.Bad(err)
	}
	var table devTable
	return dev.Up(ctx, c.Dir, size, basePort, c.TLS, out, table.show)
}

type devNodeArg struct {
	devDir
	Node string `arg:"" help:"Name of the node."`
}

type devKill struct{ devNodeArg }

func (c *devKill) Run(out io.Writer) error { return dev.Kill(c.Dir, c.Node, out) }

type devLose struct{ devNodeArg }

func (c *devLose) Run(out io.Writer) error { return dev.Lose(c.Dir, c.Node, out) }

type devWipe struct{ devNodeArg }

func (c *devWipe) Run(out io.Writer) error { return dev.Wipe(c.Dir, c.Node, out) }

type devAdd struct{ devNodeArg }

func (c *devAdd) Run(out io.Writer) error { return dev.Add(c.Dir, c.Node, out) }

type devStatus struct {
	devDir
	report
}

func (c *devStatus) Run(ctx context.Context, out io.Writer) error {
	s, err := dev.Read(c.Dir)
	if err != nil {
		return err
	}
	if !s.Running() {
		return noQuorum{fmt.Errorf("the dev cluster in %s is stopped; `quorate dev` resumes it", c.Dir)}
	}
	status := statusCmd{Target: config.Target{Peers: s.PeersURL(), TLSDir: s.OperatorDir(), AgentPort: 2378, Timeout: 5 * time.Second}, Output: c.Output}
	return status.show(ctx, out, func(control.Status) paste { return pasteForDev(s) })
}

type devDown struct{ devDir }

func (c *devDown) Run(ctx context.Context, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	return dev.Down(ctx, c.Dir, out)
}
