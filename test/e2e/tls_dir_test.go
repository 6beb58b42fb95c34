//go:build integration

package e2e

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/sys/pki"
)

// issued runs `quorate tls issue`, and returns the directory.
func (r *rig) issued(dir, role, name string) string {
	r.t.Helper()
	out := filepath.Join(r.dir, name)
	r.does("tls", "issue", "--tls-dir", dir, "--role", role, "--out", out, name)
	return out
}

// secureVoters waits until each host's agent sees them all as healthy voters.
func (r *rig) secureVoters(certs string, hosts ...*host) {
	r.t.Helper()
	web := pki.Issued(certs).HTTPClient(10 * time.Second)
	for _, h := range hosts {
		r.eventually(time.Minute, h.name+" sees all voters", func() error {
			s, err := control.NewClient("https://"+h.addr+":2378", web).Status(r.t.Context())
			if err == nil && (s.State != control.Healthy || s.Healthy != len(hosts)) {
				err = fmt.Errorf("%s: %s; %d healthy voters", s.State, s.Reason, s.Healthy)
			}
			return err
		})
	}
}

// replaceFile puts the content of other files in a file's place.
func replaceFile(t *testing.T, to string, from ...string) {
	t.Helper()
	var all []byte
	for _, f := range from {
		raw, err := os.ReadFile(f)
		must(t, err)
		all = append(all, raw...)
	}
	must(t, os.WriteFile(to+".tmp", all, 0o600))
	must(t, os.Rename(to+".tmp", to))
}

// TestTLSDir runs a cluster from `quorate tls init`, uses it in each role, and then swaps its peer CA at once.
func TestTLSDir(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	dir, old, next := filepath.Join(r.dir, "ca"), filepath.Join(r.dir, "old.crt"), filepath.Join(r.dir, "next")
	r.does("tls", "init", dir)
	r.flags = append(r.flags, "--tls-dir", dir)
	app, viewer, ann := r.issued(dir, "client", "app"), r.issued(dir, "viewer", "prometheus"), r.issued(dir, "operator", "ann")
	if _, checks, _ := a.examine(); checks["certificate peer-cert-file"].Measured == "" {
		t.Errorf("doctor before the first start: %+v", checks)
	}
	if _, err := os.Stat(pki.NodeDir(a.dataDir())); err == nil {
		t.Error("doctor wrote certificates to the data directory")
	}
	startAll(a, b, c)
	r.secureVoters(viewer, a, b, c)

	files := pki.Issued(app)
	files.ServerName = a.addr
	r.secure = files.Client()
	r.put(r.client("a"), "k", "v")
	files.CA = dir + "/peer-ca.crt"
	if resp, err := files.HTTPClient(10 * time.Second).Get("https://" + a.addr + ":2380/members"); err == nil {
		resp.Body.Close()
		t.Error("the peer port accepts a client's certificate")
	}
	for _, args := range [][]string{{"status", "--tls-dir", app}, {"leave", "-y", "--tls-dir", app}, {"leave", "-y", "--tls-dir", viewer}} {
		if out, errOut, code := r.quorate(append(args, a.agentFlag())...); code == 0 || !strings.Contains(out+errOut, "permission denied") {
			t.Errorf("%v: exit code %d: %s%s", args, code, out, errOut)
		}
	}
	for _, args := range [][]string{{"status"}, {"status", "--tls-dir", app}} {
		r.fails(3, "--keys", append(args, a.agentFlag())...)
	}
	r.does("backup", "list", a.agentFlag(), "--tls-dir", dir)
	r.does("roll", "--plan", a.agentFlag(), "--tls-dir", dir)
	r.does("explain", a.agentFlag(), "--tls-dir", viewer)
	r.does(append([]string{"explain"}, a.args()...)...)
	r.does("pause", "--for", "1h", "--reason", "disks", a.agentFlag(), "--tls-dir", ann)
	r.does("resume", b.agentFlag(), "--tls-dir", ann)
	r.journalHas("begin epoch 1", `order: pause for 1h0m0s, with certificate "ann"`, `order: resume, with certificate "ann"`)

	pids := watchPIDs(t, a, b, c)
	r.does("tls", "init", next)
	replaceFile(t, old, dir+"/peer-ca.crt")
	replaceFile(t, dir+"/peer-ca.crt", next+"/peer-ca.crt")
	replaceFile(t, dir+"/peer-ca.key", next+"/peer-ca.key")
	for _, h := range []*host{a, b, c} {
		r.eventually(30*time.Second, h.name+" names the missing step", func() error {
			if log := h.log(); !strings.Contains(log, "restart_ca_step_missing") || !strings.Contains(log, "list both the old and the new CA") {
				return errors.New("not in its log")
			}
			return nil
		})
	}
	replaceFile(t, dir+"/peer-ca.crt", old, next+"/peer-ca.crt")
	for _, h := range []*host{a, b, c} {
		r.eventually(2*time.Minute, h.name+" uses the new CA", func() error {
			raw, err := os.ReadFile(filepath.Join(pki.NodeDir(h.dataDir()), "peer.pem"))
			must(t, err)
			block, _ := pem.Decode(raw)
			if cert, err := x509.ParseCertificate(block.Bytes); err != nil || !pki.TrustedAsPeer(next, cert) {
				return fmt.Errorf("not yet: %v", err)
			}
			return nil
		})
	}
	r.secureVoters(viewer, a, b, c)
	if got := pids.generations(); got != "a2 b2 c2" || pids.together != "" {
		t.Errorf("etcds so far: %s; down at once: %q", got, pids.together)
	}
	if log := a.log(); strings.Contains(log, "PRIVATE KEY") {
		t.Errorf("a's log:\n%s", log)
	}
}

// journalHas waits for entries that are written in the background, and replays the journal.
func (r *rig) journalHas(texts ...string) {
	r.t.Helper()
	r.eventually(20*time.Second, "the journal's entries", func() error {
		list := r.does(append([]string{"journal"}, r.storeFlags(nil)...)...)
		for _, text := range texts {
			if !strings.Contains(list, text) {
				return fmt.Errorf("no %s in\n%s", text, list)
			}
		}
		return nil
	})
	r.journal()
}

// TestOperators: with the user's own CA, an application may read, a node may join, and only ann commands.
func TestOperators(t *testing.T) {
	t.Parallel()
	r, ca := newRig(t, "--operators", "ann,bob"), newAuthority(t)
	a, b := r.machine("a", 11), r.machine("b", 12)
	as := func(name string, hosts ...string) []string {
		ca.issue(name, 10, hosts...)
		return []string{"--cert-file", ca.file(name), "--key-file", ca.file(name + "-key"), "--trusted-ca-file", ca.file("ca")}
	}
	app, ann := append(as("app"), a.agentFlag()), append(as("ann"), a.agentFlag())
	healthy := func(voters int) {
		r.eventually(time.Minute, fmt.Sprint(voters, " voters"), func() error {
			out, errOut, code := r.quorate(append([]string{"status", "-o", "json"}, app...)...)
			if code != 0 || parsed[control.Status](t, out).Healthy != voters {
				return errors.New(out + errOut)
			}
			return nil
		})
	}
	flags := append(as("a", a.addr), "--client-cert-auth")
	r.list("a")
	a.start(append(flags, "--size", "1")...)
	healthy(1)
	a.killAgent()
	r.list("a", "b")
	a.start(append(flags, "--size", "2")...)
	b.start(append(as("b", b.addr), "--client-cert-auth", "--size", "2")...)
	healthy(2)
	pause := []string{"pause", "--for", "1h", "--reason", "disks"}
	if _, errOut, code := r.quorate(append(pause, app...)...); code == 0 || !strings.Contains(errOut, `"app" has the role viewer`) {
		t.Errorf("an application pauses: exit code %d: %s", code, errOut)
	}
	r.does(append(pause, ann...)...)
	r.journalHas(" to a voter", `with certificate "ann"`)
}

// TestDevTLS: commands find a dev cluster's certificate by themselves.
func TestDevTLS(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	dir := filepath.Join(r.dir, "dev")
	r.env = append(r.env, "QUORATE_DEV_DIR="+dir)
	cmd := exec.Command(program, "dev", "--tls", "--size", "1", "--dir", dir, "--base-port", fmt.Sprint(devPort+700))
	must(t, cmd.Start())
	defer func() { _ = cmd.Process.Signal(os.Interrupt); _ = cmd.Wait() }()
	r.eventually(time.Minute, "a healthy cluster", func() error {
		if out, errOut, code := r.quorate("dev", "status", "-o", "json"); code != 0 || !strings.Contains(out, "https://") {
			return errors.New(out + errOut)
		}
		return nil
	})
	r.does("pause", "--for", "1m", "--reason", "test")
	r.does("explain")
	ann := filepath.Join(r.dir, "ann")
	r.does("tls", "issue", "--role", "viewer", "--pkcs12", "--out", ann, "ann")
	r.does("explain", "--agent", fmt.Sprint("127.0.0.1:", devPort+699), "--tls-dir", ann)
}

// TestSSHTLSDir: one flag deploys with TLS, and a second run changes nothing.
func TestSSHTLSDir(t *testing.T) {
	t.Parallel()
	r := newSSHRig(t)
	a, _, _ := r.trio()
	dir := filepath.Join(t.TempDir(), "ca")
	r.q(0, "tls", "init", dir)
	args := r.deploying([]string{"a"}, "--accept-new", "--size", "1", "--tls-dir", dir)
	r.says(r.q(0, args...), "voters 1/1 healthy")
	r.secureVoters(r.issued(dir, "viewer", "prometheus"), &host{name: a.name, addr: a.addr})
	r.says(r.q(0, args...), "nothing to do")
}
