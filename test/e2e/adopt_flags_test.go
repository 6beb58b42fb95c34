//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

const eightGiB = "--quota-backend-bytes=8589934592"

// oldDir lies in the agent's directory, so that the rig knows and ends the etcd that quorate starts on it.
func (h *host) oldDir() string { return filepath.Join(h.dataDir(), "old") }

// oldService starts an etcd as a service manager does. The result stops it.
func (h *host) oldService(environ []string, command ...string) (stop func()) {
	must(h.r.t, os.MkdirAll(h.dataDir(), 0o700))
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env, cmd.Dir = environ, h.dataDir()
	must(h.r.t, cmd.Start())
	h.r.t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	h.r.put(h.r.client(h.name), "old", "yes")
	return func() { _, _ = cmd.Process.Signal(syscall.SIGTERM), cmd.Wait() }
}

// runsEtcdWith waits until an etcd that the agent started serves the old key, and checks its flags.
func (h *host) runsEtcdWith(flags ...string) (args []string) {
	h.r.t.Helper()
	h.r.eventually(30*time.Second, h.name+" starts etcd", func() error {
		raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", h.etcdPID()))
		if args = strings.Split(string(raw), "\x00"); err == nil && !slices.Contains(args, "--name="+h.name) {
			err = errors.New("not quorate's")
		}
		return err
	})
	h.r.wantValue(h.r.client(h.name), "old", "yes")
	for _, flag := range flags {
		if !slices.Contains(args, flag) {
			h.r.t.Errorf("the etcd of %s lacks %s: %v", h.name, flag, args)
		}
	}
	return args
}

func (r *rig) accepts(addresses ...string) {
	r.t.Helper()
	for _, address := range addresses {
		r.eventually(10*time.Second, address+" is open", func() error {
			conn, err := net.Dial("tcp", address)
			if err == nil {
				conn.Close()
			}
			return err
		})
	}
}

// TestAdoptDebianSettings: Debian's unit gives etcd no flag, only variables.
func TestAdoptDebianSettings(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a, etcd, extra := r.machine("a", 11), etcdbin.Etcd(t, etcdbin.V34), r.net+".99:2379"
	r.list("a")
	stop := a.oldService([]string{"DAEMON_ARGS=", "ETCD_NAME=a", "ETCD_DATA_DIR=" + a.oldDir(), // the unit's; then /etc/default/etcd
		"ETCD_LISTEN_CLIENT_URLS=" + a.url(2379) + ",http://" + extra, "ETCD_ADVERTISE_CLIENT_URLS=" + a.url(2379), "ETCD_LISTEN_PEER_URLS=" + a.url(2380),
		"ETCD_INITIAL_ADVERTISE_PEER_URLS=" + a.url(2380), "ETCD_INITIAL_CLUSTER=a=" + a.url(2380), "ETCD_QUOTA_BACKEND_BYTES=8589934592",
		"ETCD_SNAPSHOT_COUNT=5000", "ETCD_MAX_WALS=9", "ETCD_STRICT_RECONFIG_CHECK=false", "ETCD_ROOT_PASSWORD=hunter2", "GOGC=77"}, etcd)
	flags := []string{"--etcd", etcd, "--etcd-data-dir", a.oldDir(), "--etcd-flags=--snapshot-count=7000", "--adopt-ignore", "max-wals"}
	a.start(flags...)
	r.voters(30*time.Second, "a")
	r.eventually(20*time.Second, "status shows the result", func() error {
		out, _, _ := r.quorate("status", "--agent", a.addr+":2378")
		return containsAll(out, []string{"etcd flags carried over on a: --listen-client-urls=http://" + extra + " " + eightGiB + "\n", "not carried over: --strict-reconfig-check", "GOGC=77"})
	})
	if rep, err := a.report(); err != nil || rep.Etcd.Quota != 8<<30 {
		t.Errorf("the agent takes the quota for %d: %v", rep.Etcd.Quota, err)
	}

	a.term() // the next agent never sees the old etcd
	stop()
	a.start(flags...)
	args := a.runsEtcdWith(eightGiB, "--snapshot-count=7000")
	r.accepts(extra)
	if all := strings.Join(args, " ") + a.log(); strings.Contains(all, "hunter2") || strings.Contains(all, "max-wals=") || strings.Contains(all, "count=5000") {
		t.Errorf("a password, or a setting that the operator has replaced, is in:\n%s", all)
	}
}

// TestAdoptKubeadmFlags: the flags of kubeadm's static pod for etcd 3.5.
func TestAdoptKubeadmFlags(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a, etcd, ca, loopback := r.machine("a", 11), etcdbin.Etcd(t, etcdbin.V35), newAuthority(t), r.net+".99"
	r.list("a")
	ca.issue("node", 10, a.addr, loopback, "127.0.0.1")
	r.secure = ca.client("node")
	secure := func(ca *authority) (flags []string) {
		for _, of := range []string{"--", "--peer-"} {
			flags = append(flags, of+"cert-file="+ca.file("node"), of+"key-file="+ca.file("node-key"), of+"trusted-ca-file="+ca.file("ca"), of+"client-cert-auth=true")
		}
		return flags
	}
	client, peer := "https://"+a.addr+":2379", "https://"+a.addr+":2380"
	kept := []string{"--experimental-initial-corrupt-check=true", "--experimental-watch-progress-notify-interval=5s", "--snapshot-count=10000"}
	stop := a.oldService([]string{}, slices.Concat([]string{etcd, "--advertise-client-urls=" + client, "--data-dir=" + a.oldDir(), "--initial-advertise-peer-urls=" + peer,
		"--initial-cluster=a=" + peer, "--listen-client-urls=https://" + loopback + ":2379," + client, "--listen-metrics-urls=http://" + loopback + ":2381",
		"--listen-peer-urls=" + peer, "--name=a"}, kept, secure(ca))...)

	// quorate's copies of the files come from an editor that adds a byte order mark.
	edited := &authority{dir: t.TempDir()}
	for _, name := range []string{"node", "node-key", "ca"} {
		text, err := os.ReadFile(ca.file(name))
		must(t, err)
		must(t, os.WriteFile(edited.file(name), []byte("\ufeff"+strings.ReplaceAll(string(text), "\n", " \r\n")), 0o600))
	}
	a.start(append(secure(edited), "--etcd", etcd, "--etcd-data-dir", a.oldDir())...)
	a.logs("carrying over the adopted etcd's settings", "and quorate uses "+edited.file("node"), "adopt_data")
	stop()
	a.runsEtcdWith(append(kept, "--listen-client-urls="+client+",https://"+loopback+":2379")...)
	r.accepts(loopback+":2379", loopback+":2381")
}

// TestAdoptConfigFile: a new member gets the settings too, and so does one that recovers the cluster from the store.
func TestAdoptConfigFile(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a, b, extra := r.machine("a", 11), r.machine("b", 12), r.net+".99:2379"
	r.list("a")
	must(t, os.MkdirAll(a.dataDir(), 0o700))
	must(t, os.WriteFile(filepath.Join(a.dataDir(), "etcd.yml"), fmt.Appendf(nil, `
name: a
data-dir: old
listen-client-urls: %[1]s,http://%[4]s
advertise-client-urls: %[1]s
listen-peer-urls: %[2]s
initial-advertise-peer-urls: %[2]s
initial-cluster: a=%[2]s
listen-metrics-urls: %[3]s
quota-backend-bytes: 8589934592
watch-progress-notify-interval: 5000000000
log-outputs: [stderr, %[5]s/old.log]
`, a.url(2379), a.url(2380), a.url(2381), extra, r.dir), 0o600))
	stop := a.oldService([]string{"ETCD_MAX_WALS=9"}, program, "etcd", "--config-file", "etcd.yml")
	a.start("--etcd-data-dir", a.oldDir())
	r.voters(30*time.Second, "a")
	a.logs("kept on this machine only: --log-outputs", "adopt_data")
	if strings.Contains(a.log(), "not carried over") {
		t.Errorf("everything can be carried over:\n%s", a.log())
	}
	stop()
	shared := []string{eightGiB, "--watch-progress-notify-interval=5s"}
	if args := a.runsEtcdWith(shared...); slices.Contains(args, "--max-wals=9") {
		t.Errorf("etcd ignores its variables beside a file: %v", args)
	}
	r.accepts(extra, a.addr+":2381")
	r.voters(30*time.Second, "a")
	r.backup(a)

	a.wipe()
	r.list("b")
	b.start()
	r.eventually(30*time.Second, "b recovers the cluster", func() error {
		if b.ready() == nil {
			return nil
		}
		_, errOut, _ := r.quorate("recover", "--lost", "a", "--yes", "--agent", b.addr+":2378")
		return errors.New(errOut)
	})
	if args := b.runsEtcdWith(shared...); strings.Contains(strings.Join(args, " "), "old.log") {
		t.Errorf("b has a's log file: %v", args)
	}
	r.accepts(extra, b.addr+":2381")

	c := r.machine("c", 13) // on this machine, b holds the loopback address that c is to open too
	r.list("b", "c")
	b.term()
	b.start("--size", "3")
	r.accepts(extra)
	c.start("--size", "3")
	d := r.machine("d", 14)
	r.list("b", "c", "d")
	d.start("--size", "3")
	r.voters(60*time.Second, "b", "c", "d")
	c.runsEtcdWith(append(shared, "--listen-metrics-urls="+c.url(2381))...)
	c.logs("etcd runs without these settings of the adopted etcd: --listen-client-urls=http://" + extra)
}
