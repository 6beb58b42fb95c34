package app

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/kinds"
	"github.com/quorate/quorate/internal/sys/child"
)

// A job is work that the agent gives to a child process, so that it can run at a lower priority
// and cannot crash the agent. The child reads the job from its standard input, which other
// users cannot see, and prints its result. Both are JSON. It stops when its input ends.
// If it fails, it prints the kind of its error instead, and the text goes to its standard error.

// Job returns the main function of the child process with that subcommand, or nil.
func Job(subcommand string) func(ctx context.Context, in io.Reader, out io.Writer) error {
	switch subcommand {
	case TakeSubcommand:
		return serveJob(takeBackup)
	case restoreTestSubcommand, rereadSubcommand:
		return serveJob(verifyBackups)
	case extractSubcommand:
		return serveJob(withHistory(extractPrefix))
	case lastStateSubcommand:
		return serveJob(withHistory(readLastState))
	case findSubcommand:
		return serveJob(withHistory(findDeleted))
	case foreseeSubcommand:
		return serveJob(withHistory(foresee))
	}
	return nil
}

func serveJob[J, R any](do func(context.Context, J) (R, error)) func(context.Context, io.Reader, io.Writer) error {
	return func(ctx context.Context, in io.Reader, out io.Writer) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		var job J
		if err := json.NewDecoder(in).Decode(&job); err != nil {
			return fmt.Errorf("reading the job: %w", err)
		}
		go func() { // ends with the process
			_, _ = io.Copy(io.Discard, in)
			cancel(errors.New("the agent has exited"))
		}()
		result, err := do(ctx, job)
		if err != nil {
			return errors.Join(err, json.NewEncoder(out).Encode(kinds.Of(err)))
		}
		return json.NewEncoder(out).Encode(result)
	}
}

// runJob has run start and wait for the child process. When ctx ends, the child gets SIGTERM,
// and is killed after grace.
func runJob[R any](ctx context.Context, subcommand string, job any, grace time.Duration, run func(*exec.Cmd) error) (result R, err error) {
	request, err := json.Marshal(job)
	if err != nil {
		return result, err
	}
	in, hold, err := os.Pipe()
	if err != nil {
		return result, err
	}
	defer in.Close()
	defer hold.Close()
	cmd := child.Self(ctx, subcommand)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = grace
	var out, errOut bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = in, &out, &errOut
	go hold.Write(append(request, '\n')) // ends with hold's Close at the latest
	if err := awaitChild(ctx, grace+killWait, func() error { return run(cmd) }); errors.Is(err, errChildStuck) {
		return result, err // its output is still being written
	} else if err != nil {
		var kind cluster.FailureKind
		_ = json.Unmarshal(out.Bytes(), &kind) // a child that crashed has printed none
		return result, kinds.Mark(fmt.Errorf("%w: %s", errors.Join(context.Cause(ctx), err), ends(strings.TrimSpace(errOut.String()))), kind)
	}
	return result, json.Unmarshal(out.Bytes(), &result)
}

// killWait is how long a killed child gets to exit. One that reads from a hung mount never does.
const killWait = 5 * time.Second

var errChildStuck = errors.New("the child process was killed, but has not exited; a mount may be hanging")

// awaitChild returns the result of run, or errChildStuck if run outlasts ctx by limit.
func awaitChild(ctx context.Context, limit time.Duration, run func() error) error {
	done := make(chan error, 1)
	go func() { done <- run() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(limit):
		return errors.Join(context.Cause(ctx), errChildStuck)
	}
}

// ends leaves out the middle of a long output, such as a panic's.
func ends(output string) string {
	const each = 1000
	if len(output) <= 2*each {
		return output
	}
	return output[:each] + " … " + output[len(output)-each:]
}

// storedOf is the part of the configuration that a job needs to open the backups.
func storedOf(c config.Config) config.Stored {
	return config.Stored{Place: config.Place{Store: c.Store, Cluster: c.Cluster}, Sealing: c.Sealing}
}
