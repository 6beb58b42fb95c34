//go:build integration && long

package e2e

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/quorate/quorate/internal/sys/pki"
)

// TestWriteToUnresponsiveLeader: plain etcd fails such a write with another error, at its request timeout.
func TestWriteToUnresponsiveLeader(t *testing.T) {
	t.Parallel()
	r := rolling(t, "--dead-after", "1h")
	leader, others := r.led("a", "b", "c")
	c := r.client(others[0].name)
	r.put(c, "k", "v")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	pid := leader.etcdPID()
	leader.signal(syscall.SIGSTOP)
	defer leader.signal(syscall.SIGCONT)
	must(t, syscall.Kill(pid, syscall.SIGSTOP))
	defer syscall.Kill(pid, syscall.SIGCONT)
	time.Sleep(100 * time.Millisecond) // a signal takes a moment to stop all threads
	granted := make(chan error, 1)
	go func() {
		_, err := c.Grant(ctx, 60)
		granted <- err
	}()
	if _, err := c.Put(ctx, "k", "lost"); !errors.Is(err, rpctypes.ErrTimeoutDueToLeaderFail) {
		t.Errorf("a put that went to the old leader: %v", err)
	}
	if err := <-granted; err != nil {
		t.Errorf("a lease grant, which the client repeats: %v", err)
	}
	r.put(c, "k", "w")
}

// statusMatches waits for a status, asked with these flags, that matches.
func (h *host) statusMatches(pattern string, flags []string) (out string) {
	h.r.t.Helper()
	h.r.eventually(time.Minute, "status says "+pattern, func() error {
		if out, _, _ = h.r.quorate(append([]string{"status", h.agentFlag()}, flags...)...); !regexp.MustCompile(pattern).MatchString(out) {
			time.Sleep(500 * time.Millisecond)
			return errors.New(out)
		}
		return nil
	})
	return out
}

// onPlainAndTLS runs a test on both kinds of cluster. ask are the flags for a command.
func onPlainAndTLS(t *testing.T, test func(t *testing.T, r *rig, ask []string), flags ...string) {
	t.Run("plain", func(t *testing.T) { test(t, newRig(t, flags...), nil) })
	t.Run("TLS", func(t *testing.T) {
		r, ca := newRig(t, flags...), t.TempDir()
		must(t, pki.Init(ca))
		r.flags = append(r.flags, "--tls-dir", ca)
		test(t, r, []string{"--tls-dir", r.issued(ca, "operator", "ann")})
	})
}

// TestOpenFilesRunOut: status warns first. The node is not ready while new clients are refused, and recovers.
func TestOpenFilesRunOut(t *testing.T) {
	t.Parallel()
	onPlainAndTLS(t, func(t *testing.T, r *rig, ask []string) {
		a := r.machine("a", 11)
		r.list("a")
		a.way = []string{"prlimit", "--nofile=350:350"} // for 200 clients
		a.start()
		if out := a.statusMatches(`cluster test  healthy`, ask); strings.Contains(out, "open files") {
			t.Errorf("an idle member warns: %s", out)
		}
		var idle []net.Conn
		connect := func(n int) {
			for range n {
				conn, err := net.Dial("tcp", a.addr+":2379")
				must(t, err)
				t.Cleanup(func() { conn.Close() })
				idle = append(idle, conn)
			}
		}
		ready := func() bool {
			_, _, code := r.quorate(append([]string{"ready", a.agentFlag()}, ask...)...)
			return code == 0
		}
		connect(170)
		if a.statusMatches(`etcd uses \d+% of the 350 open files`, ask); !ready() {
			t.Error("not ready, although clients can connect")
		}
		connect(1000)
		if a.statusMatches(`degraded \[clients_refused\]`, ask); ready() {
			t.Error("ready, although clients are refused")
		}
		for _, conn := range idle {
			conn.Close()
		}
		a.statusMatches(`cluster test  healthy`, ask)
	}, "--size", "1")
}

// TestOwnNameDoesNotResolve: the agent reaches its etcd, takes a snapshot, and names the failed lookup.
func TestOwnNameDoesNotResolve(t *testing.T) {
	t.Parallel()
	onPlainAndTLS(t, func(t *testing.T, r *rig, ask []string) {
		a := r.machine("a", 11)
		r.writePeers("- {name: a, host: a.test}\n")
		named := []string{"--host", "a.test", "--listen-host", a.addr}
		if ask != nil {
			named = append(named, "--tls-names", a.addr) // this test asks by address
		}
		hosts, lookups := filepath.Join(r.dir, "hosts"), filepath.Join(r.dir, "nsswitch.conf")
		must(t, os.WriteFile(hosts, []byte(a.addr+" a.test\n"), 0o644))
		must(t, os.WriteFile(lookups, []byte("hosts: files\n"), 0o644))
		a.way = []string{"unshare", "-m", "sh", "-c", `mount --bind "$0" /etc/hosts && mount --bind "$1" /etc/nsswitch.conf && shift && exec "$@"`, hosts, lookups}
		a.start(named...)
		a.statusMatches(`cluster test  healthy`, ask)
		must(t, os.WriteFile(hosts, []byte("127.0.0.1 localhost\n"), 0o644))
		a.statusMatches(`DNS lookups fail for a.test \(no such host\)`, ask)
		a.killAgent()
		a.start(named...)
		a.statusMatches(`cluster test  healthy`, ask)
		if _, stderr, code := r.quorate(append([]string{"backup", "create", a.agentFlag()}, ask...)...); code != 0 {
			t.Errorf("backup create: %s", stderr)
		}
	}, "--size", "1")
}
