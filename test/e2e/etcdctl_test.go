package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestEtcdctlPage runs the commands of docs/operate/etcdctl.md on a node with TLS and a password, as the chart sets one up.
func TestEtcdctlPage(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("a", 11)
	ca, password, file := filepath.Join(r.dir, "ca"), filepath.Join(r.dir, "password"), filepath.Join(r.dir, "config.yaml")
	if _, errOut, code := r.quorate("tls", "init", ca); code != 0 {
		t.Fatal(errOut)
	}
	must(t, os.WriteFile(password, []byte(secret+"\n"), 0o600))
	must(t, os.WriteFile(file, []byte(strings.Join([]string{"name: a", "size: 1", "peers: a=" + a.addr, "data-dir: " + a.dataDir(), "tls-dir: " + ca,
		"etcd-user: root", "etcd-password-file: " + password, "etcd-enable-auth: true"}, "\n")), 0o600))
	a.run([]string{"--config", file, cheapPasswords})
	shell := func(script string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", `quorate() { "$0" "$@"; }; `+script, program)
		cmd.Dir, cmd.Env = r.dir, append(os.Environ(), "QUORATE_CONFIG="+file)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	r.eventually(time.Minute, "a is ready", func() error { _, err := shell("quorate ready"); return err })

	page, err := os.ReadFile("../../docs/operate/etcdctl.md")
	must(t, err)
	commands := regexp.MustCompile("(?s)```sh\n(.*?)```").FindStringSubmatch(string(page))[1]
	if out, err := shell(commands + "test -s snapshot.db"); err != nil || !strings.Contains(out, "hello\nworld\n") {
		t.Fatalf("%v: %s", err, out)
	}
	for script, want := range map[string]string{
		"ETCDCTL_ENDPOINTS=" + a.addr + ":2379 ETCDCTL_CERT= quorate etcdctl get hello":  "world",
		"quorate etcdctl get hello --user root:wrong || echo code $?":                    "authentication failed, invalid user ID or password\ncode 2",
		`quorate etcdctl get hello --user="" || echo code $?`:                            "permission denied\ncode 1",
		"quorate etcdctl lock l -- sh -c 'env | grep -c sesame; exit 7' || echo code $?": "0\nError: exit status 7\ncode 7",
	} {
		if out, _ := shell(script); !strings.Contains(out, want) {
			t.Errorf("%s: want %q in\n%s", script, want, out)
		}
	}
}
