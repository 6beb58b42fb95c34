//go:build integration

package e2e

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/apt"
	"github.com/quorate/quorate/internal/testutil/browser"
)

// statusWeb starts a `quorate status --web`, and returns the address that it prints. interrupt
// presses Ctrl-C, and checks that the command ends cleanly.
func (r *rig) statusWeb(args ...string) (address string, interrupt func()) {
	r.t.Helper()
	temporary, said := r.t.TempDir(), new(strings.Builder)
	cmd := exec.CommandContext(r.t.Context(), program, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = r.dir, append(os.Environ(), "TMPDIR="+temporary), said
	out, err := cmd.StdoutPipe()
	must(r.t, err)
	must(r.t, cmd.Start())
	for lines := bufio.NewScanner(out); !strings.HasPrefix(address, "http://127.0.0.1:"); address = lines.Text() {
		if !lines.Scan() {
			r.t.Fatalf("%q printed no address: %v: %s", args, cmd.Wait(), said)
		}
	}
	return address, func() {
		r.t.Helper()
		must(r.t, cmd.Process.Signal(os.Interrupt))
		err := cmd.Wait()
		if left, _ := os.ReadDir(temporary); err != nil || said.Len() > 0 || len(left) > 0 {
			r.t.Errorf("after Ctrl-C: %v, %q, and the files %v", err, said, left)
		}
	}
}

// TestStatusWeb runs the command of docs/monitor/status.md, and opens the page in a browser without certificates.
func TestStatusWeb(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	keys := filepath.Join(r.dir, "keys")
	r.does("keygen", keys)
	for _, h := range []*host{a, b, c} {
		h.start("--keys", keys)
	}
	r.secureVoters(r.issued(keys, "viewer", "probe"), a, b, c)
	for want, flags := range map[int][]string{3: {"--tls-dir", r.issued(keys, "client", "app")}, 2: {"--keys", keys, "--watch"}} {
		if out, errOut, code := r.quorate(append([]string{"status", "--web", a.agentFlag()}, flags...)...); code != want || out != "" {
			t.Errorf("%q: exit code %d, want %d: %s%s", flags, code, want, out, errOut)
		}
	}

	page, err := os.ReadFile("../../docs/monitor/status.md")
	must(t, err)
	command := regexp.MustCompile(`(?m)^quorate (status --web .*)`).FindStringSubmatch(string(page))[1]
	address, interrupt := r.statusWeb(strings.Fields(strings.ReplaceAll(command, "10.0.0.1", a.addr))...)
	tab := browser.Start(t)
	tab.Open(address)
	tab.Shows("#health", "Healthy", "3 of 3")
	tab.Shows("#live", "live · seen from a")
	tab.Shows("#details", "TLS\non", "Certificate expires", " days")
	tab.Shows("#load", "Load", "by bytes")
	if got := tab.Eval(`document.cookie + document.querySelectorAll("a[href^=https]").length`); got != "0" {
		t.Errorf("cookies, and links that need a certificate: %s", got)
	}

	// The certificate is an operator's, but not even the page's own origin can use that.
	tab.Eval(`Promise.all([fetch("v1/pause", {method: "POST", body: '{"reason": "x"}'}), fetch("v1/diagnostics")])
		.then(all => document.body.append(Object.assign(document.createElement("p"), {id: "tried", textContent: all.map(a => a.status)})))`)
	tab.Shows("#tried", "403,403")
	for user, want := range map[uint32]string{0: "200 OK", 65534: "this connection belongs to user 65534"} {
		hostPort, path, _ := strings.Cut(strings.TrimPrefix(address, "http://"), "/")
		get := exec.Command("bash", "-c", `exec 3<>"/dev/tcp/${0/://}"; printf 'GET /%spage/state HTTP/1.0\r\nHost: %s\r\n\r\n' "$1" "$0" >&3; cat <&3`, hostPort, path)
		get.Dir, get.SysProcAttr = "/", &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
		if out, err := get.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			t.Errorf("as user %d, with the secret address: %v: %s", user, err, out)
		}
	}

	a.crash() // the only agent that the command was given
	tab.Shows("#health", "Degraded", "2 of 3")
	tab.Shows("#live", "live")
	tab.Eval(`document.querySelector("#findings a").click()`)
	tab.Shows("h2:target", "A member is unhealthy")
	if got := tab.Eval("document.referrer"); got != "" {
		t.Errorf("a link passes on the address %s", got)
	}
	tab.Eval(`document.querySelector("nav a").click()`)
	tab.Shows("#health", "Degraded")
	tab.StayedAt(strings.TrimSuffix(address, "/"))
	interrupt()
	tab.Shows("#stale", "no connection")
}

func TestStatusWebWithoutTLS(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a := r.machine("a", 11)
	r.list("a")
	if out, errOut, code := r.quorate("status", "--web", a.agentFlag()); code != 2 || out != "" || !strings.Contains(errOut, "no agent answers") {
		t.Errorf("without an agent: exit code %d: %s%s", code, out, errOut)
	}
	a.start()
	r.voters(time.Minute, "a")
	address, interrupt := r.statusWeb("status", "--web", a.agentFlag())
	tab := browser.Start(t)
	tab.Open(address)
	tab.Shows("#details", "TLS\noff")
	a.killAgent()
	tab.Shows("#stale", "does not answer")
	a.start()
	tab.Shows("#live", "live")
	interrupt()
}

// TestPageUnderTLS opens an agent's own address, in a browser that has imported the files of `tls issue --pkcs12`.
func TestPageUnderTLS(t *testing.T) {
	t.Parallel()
	apt.Need(t, "/usr/bin/pk12util", "libnss3-tools")
	r := newRig(t)
	a, keys := r.machine("a", 11), filepath.Join(r.dir, "keys")
	r.list("a")
	r.does("keygen", keys)
	a.start("--size", "1", "--keys", keys)
	ann := filepath.Join(r.dir, "ann")
	r.does("tls", "issue", "--keys", keys, "--role", "viewer", "--pkcs12", "--out", ann, "ann")
	r.secureVoters(ann, a)

	const imports = `db="sql:$HOME/.pki/nssdb"
mkdir -p "$HOME/.pki/nssdb"
certutil -d "$db" -N --empty-password
certutil -d "$db" -A -n quorate -t C,, -i ann/ca.crt
pk12util -d "$db" -i ann/tls.p12 -w ann/tls.p12.password`
	origin := "https://" + a.addr + ":2378"
	tab := browser.Start(t, browser.Shell(r.dir, imports), browser.OffersCertificate(origin))
	tab.Open(origin)
	tab.Shows("#health", "Healthy", "1 of 1")
	tab.Shows("#details", "TLS\non", "Certificate expires", " days")
	tab.StayedAt(origin)
}
