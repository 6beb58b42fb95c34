package deaf

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/child"
)

const (
	// lateBy is how much later than it must a process may let go before it is
	// taken for hung, and another one does it.
	lateBy = 500 * time.Millisecond
	// answerLimit is for one answer, the process's start included.
	answerLimit = 10 * time.Second
	tryPause    = 100 * time.Millisecond
)

// Holder is a process that holds an etcd's clients, seen from its starter. It
// takes one order after the other: who has another one waits until all hear again.
// Safe for concurrent use.
type Holder struct {
	turn    chan struct{} // guards in, out and answers
	cmd     *exec.Cmd
	in, out *os.File
	answers *json.Decoder
	ended   chan struct{}
	holds   int // so far
}

// Start starts the process. It does not die with this one, as others do: it has
// to let go.
func Start() (*Holder, error) {
	in, orders, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	answers, out, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, orders.Close())
	}
	defer out.Close()
	h := &Holder{turn: make(chan struct{}, 1), cmd: child.Self(context.Background(), Subcommand), in: orders, out: answers, answers: json.NewDecoder(answers), ended: make(chan struct{})}
	h.cmd.Stdin, h.cmd.Stdout = in, out
	h.cmd.SysProcAttr = &unix.SysProcAttr{Setsid: true}
	if err := h.cmd.Start(); err != nil {
		return nil, errors.Join(err, orders.Close(), answers.Close())
	}
	go func() {
		_ = h.cmd.Wait() // ProcessState says it
		close(h.ended)
	}()
	return h, nil
}

// Close ends the process, which lets go of what it holds.
func (h *Holder) Close() {
	h.in.Close()
	h.out.Close()
}

// Ended says that the process is gone: another one must be started.
func (h *Holder) Ended() bool { return async.Closed(h.ended) }

// PID is the process's.
func (h *Holder) PID() int { return h.cmd.Process.Pid }

// Hold makes the clients of the etcd that listens on the port deaf, but for this
// process's own connections, and returns when they are. They hear again after
// limit, or when release is called, which waits for that; whatever becomes of the
// process, somebody sees to it.
func (h *Holder) Hold(ctx context.Context, pid int, port uint16, limit time.Duration) (release func(), err error) {
	number, err := h.begin(ctx, order{PID: pid, Port: port, Hold: limit})
	if err != nil {
		return nil, err
	}
	open := make(chan struct{})
	go func() {
		defer func() { <-h.turn; close(open) }()
		if _, err := h.answer(time.Now().Add(limit + lateBy)); err != nil {
			h.abandon(pid, port)
		}
	}()
	return sync.OnceFunc(func() {
		_ = json.NewEncoder(h.in).Encode(order{Ends: number}) // of no use to one that has ended: then the other way is taken
		<-open
	}), nil
}

// LetGo has every client of the etcd be heard, whoever has made it deaf, and says
// how many were not, and on which other ports the etcd listens. It fails with
// ErrRefused where none can be held, either.
func (h *Holder) LetGo(ctx context.Context, pid int, port uint16) (deaf int, others []uint16, err error) {
	if err := h.take(ctx); err != nil {
		return 0, nil, err
	}
	defer func() { <-h.turn }()
	a, err := h.ask(ctx, order{PID: pid, Port: port})
	return a.Deaf, a.Ports, err
}

// begin numbers the order and has it carried out. Unless that fails, the caller holds the turn.
func (h *Holder) begin(ctx context.Context, o order) (number int, err error) {
	if err := h.take(ctx); err != nil {
		return 0, err
	}
	h.holds++
	o.Number, o.Spared = h.holds, ownTo(o.Port)
	if _, err := h.ask(ctx, o); err != nil {
		if !errors.Is(err, ErrRefused) {
			h.abandon(o.PID, o.Port)
		}
		<-h.turn
		return 0, err
	}
	return o.Number, nil
}

// SeeOff keeps the etcd, which is to be told to stop as soon as SeeOff has returned,
// from hearing each client until that has understood, for limit at most: told waits for
// it, and says how many have not. Then end must be called: it closes the connections of
// the others, or does nothing.
func (h *Holder) SeeOff(ctx context.Context, pid int, port uint16, secure bool, limit time.Duration) (told func() (left int, err error), end func(closes bool), err error) {
	number, err := h.begin(ctx, order{PID: pid, Port: port, Hold: limit, Stops: true, Secure: secure})
	if err != nil {
		return nil, nil, err
	}
	told = func() (int, error) {
		a, err := h.answer(time.Now().Add(limit + lateBy))
		if err != nil {
			h.abandon(pid, port)
		}
		return a.Deaf, err
	}
	end = func(closes bool) {
		defer func() { <-h.turn }()
		if err := json.NewEncoder(h.in).Encode(order{Ends: number, End: closes}); err == nil && closes {
			_, _ = h.answer(time.Now().Add(lateBy)) // etcd's own limit is behind it
		}
	}
	return told, end, nil
}

func (h *Holder) take(ctx context.Context) error {
	select {
	case h.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (h *Holder) ask(ctx context.Context, o order) (answer, error) {
	if err := json.NewEncoder(h.in).Encode(o); err != nil {
		return answer{}, h.died(err)
	}
	over := time.Now().Add(answerLimit)
	if d, ok := ctx.Deadline(); ok && d.Before(over) {
		over = d
	}
	return h.answer(over)
}

func (h *Holder) answer(over time.Time) (a answer, err error) {
	if err := h.out.SetReadDeadline(over); err != nil {
		return a, err
	}
	if err := h.answers.Decode(&a); err != nil {
		return a, h.died(err)
	}
	return a, a.err()
}

// died says why there is no answer; a process that still might give one has to end, for
// it would be taken for the next one's. A service's filter of system calls kills who
// makes one that it does not list.
func (h *Holder) died(err error) error {
	h.finish()
	if s, ok := h.cmd.ProcessState.Sys().(syscall.WaitStatus); ok && s.Signaled() && s.Signal() == unix.SIGSYS {
		return fmt.Errorf("%w: the service's SystemCallFilter lacks pidfd_getfd", ErrRefused)
	}
	return fmt.Errorf("pausing client requests: %w: the helper process exited: %s", err, h.cmd.ProcessState)
}

// finish returns when the process has ended. One that is only slow lets go first: killed,
// it would leave clients deaf.
func (h *Holder) finish() {
	h.in.Close()
	if !async.Within(h.ended, lateBy) {
		_ = h.cmd.Process.Kill()
		<-h.ended
	}
}

// abandon ends the process, and has others let go of its sockets until one has, or the
// etcd has ended.
func (h *Holder) abandon(pid int, port uint16) {
	h.finish()
	h.Close()
	LetGoSurely(pid, port)
}

// LetGoSurely starts processes until one has let go of every client of the etcd, or
// that has ended.
func LetGoSurely(pid int, port uint16) {
	for letGo(context.Background(), pid, port) != nil && unix.Kill(pid, 0) != unix.ESRCH {
		time.Sleep(tryPause)
	}
}

func letGo(ctx context.Context, pid int, port uint16) error {
	h, err := Start()
	if err != nil {
		return err
	}
	defer h.Close()
	_, _, err = h.LetGo(ctx, pid, port)
	if errors.Is(err, ErrRefused) {
		return nil // who may not let go could not hold, either
	}
	return err
}
