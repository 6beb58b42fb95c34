//go:build integration

package hosts

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/testutil/faultys3"
	"github.com/quorate/quorate/internal/testutil/netns"
)

// The hosts have the addresses of the documentation's examples: a is 10.0.0.1, b is 10.0.0.2.
const (
	gateway = "10.0.0.254" // the test process
	peers   = "a=10.0.0.1,b=10.0.0.2,c=10.0.0.3"

	s3Store     = "s3://my-bucket?prefix=etcd&region=eu-central-1&endpoint=http://" + gateway + ":9000"
	accessKey   = "key-of-the-service"
	credentials = "AWS_ACCESS_KEY_ID=" + accessKey + "\nAWS_SECRET_ACCESS_KEY=secret\n"
)

// site is one test's network and hosts.
type site struct {
	t       *testing.T
	dir     string // on disk: the hosts' files
	sockets string // a short path
	cgroup  string
	tls     *tls.Config // of etcd's clients; nil: none
	bucket  faultys3.Bucket
}

// scene runs test in its own network, PID and mount namespaces.
func scene(t *testing.T, test func(*site)) {
	if !netns.Isolated() { // there it is alone, and may set variables
		t.Parallel()
	}
	netns.Isolate(t, func(_ *netns.Network, dir string) {
		s := &site{t: t, dir: t.TempDir(), sockets: dir}
		must(t, unix.Mount("none", "/sys/fs/cgroup", "cgroup2", 0, "")) // the machine may mix both versions
		must(t, unix.Mount("none", "/run", "tmpfs", 0, ""))             // keeps nspawn from the machine's own systemd
		var err error
		s.cgroup, err = os.MkdirTemp("/sys/fs/cgroup", "quorate-test-")
		must(t, err)
		t.Cleanup(func() { s.removeCgroup(s.cgroup) })
		s.run("ip", "addr", "add", gateway+"/24", "dev", "br0")
		s.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", s.dir+"/key")
		must(t, os.Mkdir(s.dir+"/share", 0o700))
		must(t, os.Chmod(s.dir+"/share", 0o777|os.ModeSticky))
		s.serve(9000, forService(&s.bucket), nil)
		test(s)
	})
}

func (s *site) run(command ...string) string {
	s.t.Helper()
	out, err := run(command...)
	must(s.t, err)
	return out
}

// forService makes an S3 accept only the service's key.
func forService(b http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential="+accessKey+"/") {
			http.Error(w, "<Error><Code>InvalidAccessKeyId</Code></Error>", http.StatusForbidden)
			return
		}
		b.ServeHTTP(w, r)
	}
}

// serve serves the hosts on a port of the gateway. wrap may add TLS.
func (s *site) serve(port int, h http.Handler, wrap func(net.Listener) net.Listener) {
	ln, err := net.Listen("tcp", fmt.Sprint(gateway, ":", port))
	must(s.t, err)
	if wrap != nil {
		ln = wrap(ln)
	}
	server := &http.Server{Handler: h}
	go server.Serve(ln)
	s.t.Cleanup(func() { server.Close() })
}

// removeCgroup kills the processes of a cgroup that this test has made, and removes it.
func (s *site) removeCgroup(dir string) {
	must(s.t, os.WriteFile(dir+"/cgroup.kill", []byte("1"), 0))
	eventually(s.t, dir+" is empty", func() error {
		_, err := run("find", dir, "-depth", "-type", "d", "-exec", "rmdir", "{}", "+")
		return err
	})
}

// host is a machine. It sees the release files in /dist, and a share of all hosts in /srv/backups.
type host struct {
	*site
	name, addr, root string
	flags            []string // for systemd-nspawn
	off              chan struct{}
}

// newHost makes the disk of the host with a one-letter name, from layers over the base.
func (s *site) newHost(name string, layers ...string) *host {
	h := &host{site: s, name: name, addr: fmt.Sprint("10.0.0.", name[0]-'a'+1), root: filepath.Join(s.dir, name)}
	h.format(layers)
	s.t.Cleanup(h.discard)
	return h
}

// renew gives a host that is off a new disk, as for another machine with its name and address.
func (h *host) renew() {
	must(h.t, unix.Unmount(h.root, unix.MNT_DETACH))
	h.format(nil)
	h.unplug()
}

func (h *host) format(layers []string) {
	disk, err := os.MkdirTemp(h.dir, h.name+"-disk-")
	must(h.t, err)
	for _, dir := range []string{h.root, disk + "/upper", disk + "/work"} {
		must(h.t, os.MkdirAll(dir, 0o755))
	}
	must(h.t, unix.Mount("overlay", h.root, "overlay", 0,
		fmt.Sprintf("lowerdir=%s,upperdir=%s/upper,workdir=%[2]s/work", strings.Join(append(layers, base), ":"), disk)))
	h.write("/etc/hostname", h.name+"\n")
	h.write("/etc/hosts", "127.0.0.1 localhost\n"+h.addr+" "+h.name+"\n")
	h.write("/etc/cloud/cloud-init.disabled", "")
	for _, home := range []string{"/root", "/home/op"} {
		h.write(home+"/.ssh/authorized_keys", h.run("cat", h.dir+"/key.pub"))
	}
}

func (h *host) write(path, text string) {
	must(h.t, os.MkdirAll(filepath.Dir(h.root+path), 0o755))
	must(h.t, os.WriteFile(h.root+path, []byte(text), 0o644))
}

func (h *host) discard() {
	if h.off != nil {
		if h.t.Failed() {
			log, _ := h.try("{ sudo journalctl -u quorate -o cat | grep -m1 -E '^(panic|fatal error): ' || true; sudo journalctl -u quorate -u docker -o cat | grep -v '^{' | tail -30; tail /var/log/quorate-setup.log 2>/dev/null; } | cut -c-400")
			h.t.Logf("journal of %s:\n%s", h.name, log)
		}
		h.removeCgroup(h.cgroup + "/" + h.name)
	}
	must(h.t, unix.Unmount(h.root, unix.MNT_DETACH))
}

// hosts boots new hosts.
func (s *site) hosts(names ...string) (all []*host) {
	for _, name := range names {
		all = append(all, s.newHost(name))
	}
	boot(all...)
	return all
}

// boot powers the hosts on, and waits until each takes a login.
func boot(all ...*host) {
	for _, h := range all {
		cgroup := h.cgroup + "/" + h.name
		must(h.t, os.Mkdir(cgroup, 0o755))
		cmd := exec.Command("sh", append([]string{"-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, cgroup,
			"systemd-nspawn", "--quiet", "--boot", "--directory=" + h.root, "--machine=" + h.name, "--register=no", "--keep-unit", "--link-journal=no",
			"--resolv-conf=off", "--timezone=off", "--console=passive", "--network-bridge=br0",
			"--bind-ro=" + os.Getenv(distVariable) + ":/dist", "--bind=" + h.dir + "/share:/srv/backups"}, h.flags...)...)
		cmd.Env, cmd.Stderr = []string{"PATH=" + os.Getenv("PATH"), "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1"}, os.Stderr
		must(h.t, cmd.Start())
		off := make(chan struct{})
		h.off = off
		go func() {
			_ = cmd.Wait() // a reboot ends it with a status too
			close(off)
		}()
	}
	for _, h := range all {
		h.until("true")
	}
}

// reboot goes through systemd's shutdown. nspawn then exits, and the disk stays.
func (h *host) reboot() {
	out, _ := h.try("sudo systemctl reboot") // the connection may break first
	eventually(h.t, h.name+" is off", func() error {
		select {
		case <-h.off:
			return nil
		default:
			return fmt.Errorf("it still runs: %s", out)
		}
	})
	h.removeCgroup(h.cgroup + "/" + h.name)
	h.unplug()
	boot(h)
}

// unplug clears what a host that is off has left in the way of its next boot.
func (h *host) unplug() {
	_, _ = run("ssh", "-F", "none", "-S", h.sockets+"/"+h.name, "-O", "exit", h.addr) // it may have noticed by itself
	_, _ = run("ip", "link", "delete", "vb-"+h.name)                                  // the kernel removes it only later
}

// powerOff ends the host's processes at once.
func (h *host) powerOff() {
	h.removeCgroup(h.cgroup + "/" + h.name)
	h.off = nil
}

// try runs a script as the user op, who has sudo, and stops at its first error.
func (h *host) try(script string) (string, error) {
	return run("ssh", "-F", "none", "-i", h.dir+"/key", "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null",
		"-o", "LogLevel=ERROR", "-o", "ConnectTimeout=60", "-o", "ServerAliveInterval=20", "-o", "ControlMaster=auto", "-o", "ControlPersist=yes",
		"-S", h.sockets+"/"+h.name, "op@"+h.addr, "set -e\n"+script)
}

func (h *host) sh(script string) string {
	h.t.Helper()
	out, err := h.try(script)
	must(h.t, err)
	return out
}

// until repeats a script until it succeeds.
func (h *host) until(script string) {
	h.t.Helper()
	eventually(h.t, "a script succeeds on "+h.name, func() error { _, err := h.try(script); return err })
}

// want fails the test unless the script prints this.
func (h *host) want(script, want string) {
	h.t.Helper()
	if got := h.sh(script); got != want {
		h.t.Fatalf("%s: %s\nprinted %q, want %q", h.name, script, got, want)
	}
}
