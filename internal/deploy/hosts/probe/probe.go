// Package probe measures the host that it runs on, before a cluster is
// deployed there: the disk, free space, and whether each host reaches each
// other's ports. It is the binary that is to be deployed that runs it, so that
// it shows too that the binary runs there. It leaves nothing behind.
package probe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/volume"
)

// Ready is what the probe prints once it listens, and Go what it then waits
// for: that all the others listen too.
type (
	Ready struct {
		Ready bool `json:"ready"`
	}
	Go struct {
		Go bool `json:"go"`
	}
)

// limit ends a probe whose caller has gone without a word.
const limit = 2 * time.Minute

// Run is the whole probe: it reads a hosts.Task from in, measures, prints Ready,
// waits for Go, calls the others, prints hosts.Measured, and listens on until in
// ends, as the others may be calling still. What cannot be measured is in
// Measured; only a caller that breaks the protocol makes an error.
func Run(ctx context.Context, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	lines, answer := json.NewDecoder(in), json.NewEncoder(out)
	var task hosts.Task
	if err := lines.Decode(&task); err != nil {
		return fmt.Errorf("reading the task: %w", err)
	}
	var m hosts.Measured
	disk(task, &m)
	for _, ln := range listen(task, &m) {
		defer ln.Close()
	}
	if err := answer.Encode(Ready{true}); err != nil {
		return err
	}
	read := func() (any, error) { return nil, lines.Decode(new(Go)) } // it ends with the process
	if _, err := async.Await(ctx, read); err != nil {
		return fmt.Errorf("waiting for the others: %w", err)
	}
	m.Calls = call(ctx, task)
	if err := answer.Encode(m); err != nil {
		return err
	}
	_, _ = async.Await(ctx, read) // the end of in
	return nil
}

// disk measures where the data will be: the nearest directory that is there.
func disk(task hosts.Task, m *hosts.Measured) {
	at := volume.Nearest(task.DataDir)
	free, err := volume.Free(at)
	if err != nil {
		m.Errors = append(m.Errors, fmt.Sprintf("free space of %s: %v", at, err))
	}
	m.Free = free
	if _, err := os.Stat(filepath.Join(task.DataDir, "etcd", "member")); err == nil {
		m.Data = true
	}
	if task.Busy {
		return
	}
	latency, err := Fsync(at)
	if err != nil {
		m.Errors = append(m.Errors, fmt.Sprintf("writing to %s: %v", at, err))
	}
	m.Fsync = latency
}

// listen takes the ports, as etcd and the agent will, and greets who calls.
func listen(task hosts.Task, m *hosts.Measured) (open []net.Listener) {
	m.Here = true
	for _, p := range task.Ports {
		ln, err := net.Listen("tcp", net.JoinHostPort(task.Listen, strconv.Itoa(p.Number)))
		switch {
		case errors.Is(err, unix.EADDRNOTAVAIL):
			m.Here = false
		case errors.Is(err, unix.EADDRINUSE):
			m.Taken = append(m.Taken, hosts.Taken{Port: p, Holder: Holder(task.Listen, p.Number)})
		case err != nil:
			m.Errors = append(m.Errors, fmt.Sprintf("listening on port %d: %v", p.Number, err))
		default:
			open = append(open, ln)
			go greet(ln, task)
		}
	}
	return open
}

// greet tells each caller who is here. It ends with its listener.
func greet(ln net.Listener, task hosts.Task) {
	for {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		_ = conn.SetDeadline(time.Now().Add(callLimit))
		fmt.Fprintf(conn, "%s%s\n", greeting(task.Nonce), task.Name)
		conn.Close()
	}
}

func greeting(nonce string) string { return "quorate-probe " + nonce + " " }
