package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/format"
	"github.com/quorate/quorate/internal/sys/tune"
	"github.com/quorate/quorate/internal/sys/volume"
)

const (
	pidFile = "etcd.pid.json"
	logFile = "etcd.log"

	// logLimit is the size above which a new log is begun; one old is kept.
	logLimit = 64 << 20

	// killWait bounds the wait for a killed process: one that sleeps in the
	// kernel on a dead disk may outlast it.
	killWait = 10 * time.Second
)

// Process is an etcd that runs or has run, started by this agent or adopted
// from an earlier one. It is in a session of its own and does not end with the
// agent. Safe for concurrent use.
type Process struct {
	id     identity
	handle *os.Process // holds a pidfd: a signal never reaches a later process
	done   chan struct{}
	exit   string // how it ended; written before done is closed
	status bool   // it exited with a status; likewise

	stopped atomic.Bool // Stop was called

	recorded   bool  // it was found by its pid file
	unrecorded error // why it has no pid file
	logStart   int64 // where its output begins in the log file
}

// Launch starts etcd and writes its pid file into dir durably. Crash windows:
// between the start and the pid file, Adopt finds it by its --data-dir. So it does
// when there is no room for the file: an etcd is not ended for that.
func Launch(dir string, bin Binary, args, env []string) (*Process, error) {
	out, err := openLog(dir)
	if err != nil && volume.Writable(dir) != nil { // status names the directory
		out, err = os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	}
	if err != nil {
		return nil, fmt.Errorf("starting etcd: %w", err)
	}
	defer out.Close()
	cmd := bin.command(context.Background(), args...)
	cmd.Env = env
	logStart, _ := out.Seek(0, io.SeekEnd) // fails for the journal
	if sharesOutput() {
		copied := filepath.Join(dir, errorsFile)
		_ = os.Remove(copied) // of the last run
		cmd.Env = append(slices.Clip(env), ErrorsVar+"="+copied)
	}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &unix.SysProcAttr{Setsid: true}
	if err := tune.StartUnrelaxed(cmd); err != nil {
		return nil, fmt.Errorf("starting etcd: %w", err)
	}
	// Until Wait the child keeps its pid and its entry in /proc, dead or not.
	_, start, statErr := procStat(cmd.Process.Pid)
	boot, bootErr := bootID()
	p := &Process{
		id:       identity{PID: cmd.Process.Pid, Start: start, Boot: boot, Ours: true},
		handle:   cmd.Process,
		logStart: logStart,
		done:     make(chan struct{}),
	}
	go p.wait(cmd)
	if err := errors.Join(statErr, bootErr); err != nil {
		return nil, errors.Join(fmt.Errorf("starting etcd: identifying it: %w", err), p.kill())
	}
	p.unrecorded = writePID(dir, p.id)
	return p, nil
}

// wait reaps our own child; it ends with it.
func (p *Process) wait(cmd *exec.Cmd) {
	err := cmd.Wait()
	switch {
	case cmd.ProcessState != nil:
		p.exit, p.status = cmd.ProcessState.String(), cmd.ProcessState.Exited()
	case err != nil:
		p.exit = err.Error()
	}
	close(p.done)
}

// PID is the process id.
func (p *Process) PID() int { return p.id.PID }

// Ours says that an agent is known to have started it; where it has no pid file, nobody
// knows.
func (p *Process) Ours() bool { return p.id.Ours }

// Unrecorded says why there is no pid file of it; nil: there is one.
func (p *Process) Unrecorded() error { return p.unrecorded }

// Done is closed when the process has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Crashed says that the process has exited, and not because of Stop.
func (p *Process) Crashed() bool { return p.ended() && !p.stopped.Load() }

// Exit says how it ended, for people; call it after Done. Of an adopted
// process nobody but init knows.
func (p *Process) Exit() string {
	<-p.done
	return p.exit
}

// ExitedWithStatus reports that the process is known to have exited by itself, and not by a
// signal. Call it after Done.
func (p *Process) ExitedWithStatus() bool {
	<-p.done
	return p.status
}

// Started is when the process started, to about a second.
func (p *Process) Started() time.Time { return startTime(p.id.Start) }

// Stop ends etcd and returns when it has ended: SIGTERM, on which etcd hands
// its leadership over and closes its files; when ctx ends, SIGKILL to its
// group. An error means that it may still run.
func (p *Process) Stop(ctx context.Context) error {
	p.stopped.Store(true)
	if err := p.handle.Signal(unix.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stopping etcd, pid %d: %w", p.PID(), err)
	}
	select {
	case <-p.done:
		return nil
	case <-ctx.Done():
		return p.kill()
	}
}

// kill ends the process and what it has started, which is nothing in etcd and
// may be something in a binary that the operator put in its place.
func (p *Process) kill() error {
	if pgid, err := unix.Getpgid(p.PID()); err == nil && pgid == p.PID() && !p.ended() {
		_ = unix.Kill(-pgid, unix.SIGKILL) // the one below is the one that counts
	}
	if err := p.handle.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("killing etcd, pid %d: %w", p.PID(), err)
	}
	if !async.Within(p.done, killWait) {
		return fmt.Errorf("killing etcd, pid %d: it is still running after %s", p.PID(), killWait)
	}
	return nil
}

// Paused says that the process is stopped by a signal, and goes on at SIGCONT.
func (p *Process) Paused() bool {
	state, start, err := procStat(p.PID())
	return err == nil && start == p.id.Start && (state == "T" || state == "t")
}

func (p *Process) ended() bool { return async.Closed(p.done) }

func writePID(dir string, id identity) (err error) {
	defer failure.During(&err, "recording etcd's pid")
	return format.WriteFile(filepath.Join(dir, pidFile), id, 0o600)
}

// openLog is where etcd's output goes: our standard error if that is the journal or a
// pod's log, else a file. Any other pipe might close with the agent, and end etcd.
func openLog(dir string) (*os.File, error) {
	if sharesOutput() {
		fd, err := unix.FcntlInt(os.Stderr.Fd(), unix.F_DUPFD_CLOEXEC, 0)
		if err != nil {
			return nil, fmt.Errorf("connecting etcd's output to the agent's: %w", err)
		}
		return os.NewFile(uintptr(fd), "journal"), nil
	}
	path := filepath.Join(dir, logFile)
	switch info, err := os.Stat(path); {
	case err == nil && info.Size() > logLimit:
		if err := os.Rename(path, path+".1"); err != nil {
			return nil, fmt.Errorf("rotating the log: %w", err)
		}
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	return os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640)
}

// TrimLog begins a new log, once the one in dir is too long, while etcd goes on
// writing to it. That holds the file open and may outlive its agent, so the log is
// copied and cut: etcd appends, and goes on at the new beginning. What it writes
// in between is lost.
func TrimLog(dir string) error {
	path := filepath.Join(dir, logFile)
	info, err := os.Stat(path)
	if err != nil || info.Size() <= logLimit { // none: it is in the journal
		return nil
	}
	if err = errors.Join(keepLog(path, info.Size()), os.Truncate(path, 0)); err != nil {
		return fmt.Errorf("rotating etcd's log file: %w", err)
	}
	return nil
}

// keepLog copies the log, unless that might take the room that etcd needs.
func keepLog(path string, size int64) error {
	if err := errors.Join(removeIfThere(path+".1"), roomFor(size, filepath.Dir(path))); err != nil {
		return err
	}
	in, err := os.Open(path)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(path+".1", os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o640)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

// isJournal says that f is the stream that systemd named in JOURNAL_STREAM as
// device:inode. The variable alone does not prove it: it is inherited by what
// runs behind a pipe too.
func isJournal(f *os.File, stream string) bool {
	var st unix.Stat_t
	if stream == "" || unix.Fstat(int(f.Fd()), &st) != nil {
		return false
	}
	return stream == fmt.Sprintf("%d:%d", st.Dev, st.Ino)
}
