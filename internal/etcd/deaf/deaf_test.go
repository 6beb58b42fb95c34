package deaf

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/testutil/process"
)

// TestMain lets the test binary be the process that holds, a server that answers
// each line, and an agent that is killed while it holds that server's clients.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 {
		switch os.Args[1] {
		case Subcommand:
			os.Exit(Work(os.Stdin, os.Stdout))
		case "echo":
			echo(os.Args[2])
		case "agent":
			beAgent(os.Args[2:])
		}
	}
	_ = os.Setenv("GORACE", "atexit_sleep_ms=0") // or processes take a second to end, with -race
	os.Exit(m.Run())
}

func echo(addr string) {
	ln, err := net.Listen("tcp", addr)
	for err == nil {
		var conn net.Conn
		if conn, err = ln.Accept(); err == nil {
			go io.Copy(conn, waitingReader{conn.(*net.TCPConn)})
		}
	}
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

// waitingReader reads only when the kernel reports the socket as readable. A plain Read tries
// first and waits afterwards. On a busy machine, that first try can come after the test has
// written to a held socket, and SO_RCVLOWAT does not stop it.
type waitingReader struct{ conn *net.TCPConn }

func (w waitingReader) Read(p []byte) (int, error) {
	raw, err := w.conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	if err := raw.Read(isReadable); err != nil { // waits in Go's poller, as etcd does
		return 0, err
	}
	return w.conn.Read(p)
}

func isReadable(fd uintptr) bool {
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		if !errors.Is(err, unix.EINTR) {
			return n != 0
		}
	}
}

// beAgent holds the clients of a process at a port for so long, but not itself, says
// who does it, and lets go when its input ends.
func beAgent(args []string) {
	var pid int
	var port uint16
	_, err := fmt.Sscan(args[0]+" "+args[1], &pid, &port)
	limit, errLimit := time.ParseDuration(args[2])
	own, errDial := net.Dial("tcp", args[3])
	h, errStart := Start()
	if err = errors.Join(err, errLimit, errDial, errStart); err == nil {
		var release func()
		if release, err = h.Hold(context.Background(), pid, port, limit); err == nil {
			fmt.Fprintln(own, h.PID()) // by way of the server, which must hear us
			_ = own.SetReadDeadline(time.Now().Add(30 * time.Second))
			if _, err = io.Copy(os.Stdout, io.LimitReader(own, int64(len(fmt.Sprintln(h.PID()))))); err == nil {
				_, _ = io.Copy(io.Discard, os.Stdin)
			}
			release()
		}
	}
	if err != nil {
		fmt.Println(err)
	}
	os.Exit(0)
}

// rig is a server with one client, and an agent that holds it.
type rig struct {
	t      *testing.T
	server int // pid
	addr   string
	port   uint16
	client net.Conn
	agent  *exec.Cmd
	end    io.Closer // of the agent's input
	holder int       // pid
}

func held(t *testing.T, limit time.Duration) *rig {
	r := &rig{t: t, addr: process.FreeAddr(t)}
	r.server = process.Start(t, os.Args[0], "echo", r.addr).Pid
	_, port, _ := net.SplitHostPort(r.addr)
	_, err := fmt.Sscan(port, &r.port)
	r.must(err)
	r.eventually("a server", func() bool {
		if r.client, err = net.Dial("tcp", r.addr); err != nil {
			return false
		}
		// A process that was just forked may still hold the listener that found the address.
		fmt.Fprintln(r.client)
		if _, err = r.client.Read(make([]byte, 1)); err != nil {
			r.client.Close()
		}
		return err == nil
	})
	t.Cleanup(func() { r.client.Close() })
	r.hears(r.client)

	r.agent = exec.Command(os.Args[0], "agent", fmt.Sprint(r.server), port, limit.String(), r.addr)
	r.end, err = r.agent.StdinPipe()
	r.must(err)
	out, err := r.agent.StdoutPipe()
	r.must(err)
	r.must(r.agent.Start())
	t.Cleanup(func() { _ = r.agent.Process.Kill(); _ = r.agent.Wait() })
	line, err := bufio.NewReader(out).ReadString('\n')
	r.must(err)
	if _, err := fmt.Sscan(line, &r.holder); err != nil {
		t.Fatalf("the agent does not hold: %s", line)
	}
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) eventually(what string, ok func() bool) {
	r.t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			r.t.Fatalf("not within 30 s: %s", what)
		}
	}
}

// hears waits until the server has answered all that was sent.
func (r *rig) hears(c net.Conn) {
	r.t.Helper()
	_, err := c.Write([]byte("last\n"))
	r.must(err)
	r.must(c.SetReadDeadline(time.Now().Add(30 * time.Second)))
	for answers := bufio.NewReader(c); ; {
		line, err := answers.ReadString('\n')
		r.must(err)
		if line == "last\n" {
			return
		}
	}
}

// isDeaf sends something that is not answered.
func (r *rig) isDeaf(c net.Conn) {
	r.t.Helper()
	_, err := c.Write([]byte("anyone?\n"))
	r.must(err)
	r.must(c.SetReadDeadline(time.Now().Add(100 * time.Millisecond)))
	if n, _ := c.Read(make([]byte, 100)); n > 0 {
		r.t.Fatal("the server hears a client that is held")
	}
}

// marked is how many sockets of the server's clients are deaf.
func (r *rig) marked() (n int) {
	s, err := open(r.server, r.port)
	r.must(err)
	defer unix.Close(s.pidfd)
	r.must(s.each(func(c socket) (bool, error) {
		bytes, err := unix.GetsockoptInt(c.fd, unix.SOL_SOCKET, unix.SO_RCVLOWAT)
		if bytes > 1 {
			n++
		}
		return false, err
	}))
	return n
}

func (r *rig) kill(pid int) {
	r.t.Helper()
	r.must(syscall.Kill(pid, syscall.SIGKILL))
	r.eventually("a process ends", func() bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return err != nil || strings.Contains(string(stat), ") Z ")
	})
}

// TestHold: what clients send waits, on old connections and new ones, and is
// answered once the agent lets go. The agent itself is heard: held has seen to it.
func TestHold(t *testing.T) {
	t.Parallel()
	r := held(t, time.Hour)
	r.isDeaf(r.client)
	late, err := net.Dial("tcp", r.addr)
	r.must(err)
	defer late.Close()
	r.eventually("the new connection is held, too", func() bool { return r.marked() == 2 })
	r.isDeaf(late)
	r.must(syscall.Kill(r.holder, syscall.SIGTERM)) // it has something to finish
	r.isDeaf(late)
	r.must(r.end.Close())
	r.hears(r.client)
	r.hears(late)
	if n := r.marked(); n != 0 {
		t.Errorf("%d are deaf still", n)
	}
}

// TestNobodyStaysDeaf: whoever dies while clients are held, and however it ends,
// they are heard again.
func TestNobodyStaysDeaf(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		limit time.Duration
		end   func(*rig)
	}{
		"the agent is killed":          {time.Hour, func(r *rig) { r.kill(r.agent.Process.Pid) }},
		"the holding process is":       {time.Hour, func(r *rig) { r.kill(r.holder) }},
		"the holding process hangs":    {300 * time.Millisecond, hangs},
		"nobody lets go":               {300 * time.Millisecond, func(*rig) {}},
		"the agent hangs":              {300 * time.Millisecond, func(r *rig) { r.must(r.agent.Process.Signal(syscall.SIGSTOP)) }},
		"both are killed, one returns": {time.Hour, bothKilled},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := held(t, test.limit)
			test.end(r)
			r.hears(r.client)
			r.eventually("no socket is deaf", func() bool { return r.marked() == 0 })
		})
	}
}

func hangs(r *rig) {
	if err := syscall.Kill(r.holder, syscall.SIGSTOP); !errors.Is(err, syscall.ESRCH) { // it may have ended at its limit
		r.must(err)
	}
	r.t.Cleanup(func() { _ = syscall.Kill(r.holder, syscall.SIGCONT) }) // if nobody has killed it
}

func bothKilled(r *rig) {
	r.must(syscall.Kill(r.agent.Process.Pid, syscall.SIGSTOP)) // it would start another
	r.kill(r.holder)
	r.kill(r.agent.Process.Pid)
	r.isDeaf(r.client)
	h, err := Start()
	r.must(err)
	defer h.Close()
	if n, _, err := h.LetGo(r.t.Context(), r.server, r.port); n != 1 || err != nil {
		r.t.Errorf("%d were deaf, %v: want the client alone", n, err)
	}
}

// TestSlowLetsGo: a process that does not answer in time ends by itself, as long as it
// can; killed, it would leave deaf whom it holds.
func TestSlowLetsGo(t *testing.T) {
	t.Parallel()
	r := &rig{t: t}
	r.eventually("one that was slow has ended by itself", func() bool {
		h, err := Start()
		r.must(err)
		defer h.Close()
		process.Pause(t, h.cmd.Process)
		gone := make(chan struct{})
		go func() {
			defer close(gone)
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			if _, _, err := h.LetGo(ctx, os.Getpid(), 1); err == nil {
				t.Error("it has answered while it was halted")
			}
		}()
		for !h.Ended() && h.in.SetWriteDeadline(time.Time{}) == nil { // it has not been told to end
			time.Sleep(time.Millisecond)
		}
		_ = h.cmd.Process.Signal(syscall.SIGCONT)
		<-gone
		return h.cmd.ProcessState.Success()
	})
}

// TestRefused: who is not root may not hold the clients of what root runs.
func TestRefused(t *testing.T) {
	t.Parallel()
	self, err := os.Open(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	defer self.Close()
	cmd := exec.Command("/proc/self/fd/3", Subcommand) // nobody may look into the directory that it is in
	cmd.ExtraFiles = []*os.File{self}
	if os.Getuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	}
	cmd.Stdin = strings.NewReader(`{"PID": 1, "Port": 2379, "Hold": 1000}`)
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	var a answer
	if err := json.Unmarshal(out, &a); err != nil || !errors.Is(a.err(), ErrRefused) {
		t.Errorf("%s: %v, want a refusal", out, err)
	}
}
