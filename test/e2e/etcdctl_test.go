package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestEtcdctlPage runs the commands of docs/configure/agent.md#etcdctl on a node with TLS and a password, as the chart sets one up.
func TestEtcdctlPage(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("a", 11)
	ca, password, file := filepath.Join(r.dir, "ca"), filepath.Join(r.dir, "password"), filepath.Join(r.dir, "config.yaml")
	if _, errOut, code := r.quorate("keygen", ca); code != 0 {
		t.Fatal(errOut)
	}
	must(t, os.WriteFile(password, []byte(secret+"\n"), 0o600))
	must(t, os.WriteFile(file, []byte(strings.Join([]string{"name: a", "size: 1", "peers: a=" + a.addr, "data-dir: " + a.dataDir(), "keys: " + ca, "store: " + r.store,
		"etcd-user: root", "etcd-password-file: " + password, "etcd-enable-auth: true"}, "\n")), 0o600))
	a.run([]string{"--config", file, cheapPasswords})
	shell := func(script string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", `quorate() { "$0" "$@"; }; `+script, program)
		cmd.Dir, cmd.Env = r.dir, append(os.Environ(), "QUORATE_CONFIG="+file)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	r.eventually(time.Minute, "a is ready", func() error { _, err := shell("quorate ready"); return err })

	page, err := os.ReadFile("../../docs/configure/agent.md")
	must(t, err)
	_, section, _ := strings.Cut(string(page), "\n## etcdctl\n")
	commands := regexp.MustCompile("(?s)```sh\n(.*?)```").FindStringSubmatch(section)[1]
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

// TestEtcdctlWithAProfile writes through two clusters' nodes, with the variables that shell profiles set.
func TestEtcdctlWithAProfile(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	ca := filepath.Join(r.dir, "ca")
	if _, errOut, code := r.quorate("tls", "init", ca); code != 0 {
		t.Fatal(errOut)
	}
	plain, secure := r.machine("a", 11), r.machine("b", 12)
	variables := []string{"PLAIN=http://" + plain.addr + ":2379", "SECURE=https://" + secure.addr + ":2379",
		"CA=" + filepath.Join(ca, "ca.crt"), "PEM=" + filepath.Join(secure.dataDir(), "tls", "node.pem")}
	shell := func(node, script string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", `quorate() { "$0" "$@"; }; `+script, program)
		cmd.Dir, cmd.Env = r.dir, slices.Concat(os.Environ(), variables, []string{"QUORATE_CONFIG=" + filepath.Join(r.dir, node+".yaml")})
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	for node, m := range map[string]*host{"plain": plain, "secure": secure} {
		file, settings := filepath.Join(r.dir, node+".yaml"), []string{"cluster: " + node, "name: " + node, "size: 1", "peers: " + node + "=" + m.addr, "data-dir: " + m.dataDir(), "store: none"}
		if m == secure {
			settings = append(settings, "tls-dir: "+ca)
		}
		must(t, os.WriteFile(file, []byte(strings.Join(settings, "\n")), 0o600))
		m.run([]string{"--config", file})
		r.eventually(time.Minute, node+" takes a write", func() error { _, err := shell(node, "quorate etcdctl put cluster "+node); return err })
	}

	const v2Only = ", which only the v2 etcdctl reads; to use it, set ETCDCTL_ENDPOINTS\n"
	const get = " quorate etcdctl get cluster --print-value-only"
	for _, c := range []struct{ node, script, want string }{
		{"plain", "ETCDCTL_API=3 ETCDCTL_ENDPOINTS= ETCDCTL_CACERT= ETCDCTL_USER= ETCDCTL_DISCOVERY_SRV=" + get, "plain"},
		{"secure", "ETCDCTL_API=3 ETCDCTL_ENDPOINTS= ETCDCTL_CACERT= ETCDCTL_CERT= ETCDCTL_KEY= ETCDCTL_PASSWORD=" + get, "secure"},
		{"plain", "ETCDCTL_API=2" + get, "warning: ignoring ETCDCTL_API=2: this etcdctl has only the v3 API\nplain"},
		{"plain", "ETCDCTL_CACERT=$CA ETCDCTL_CERT=$PEM ETCDCTL_KEY=$PEM ETCDCTL_INSECURE_TRANSPORT=false" + get, "plain"},
		{"secure", "ETCDCTL_ENDPOINTS=$SECURE ETCDCTL_CACERT=$CA ETCDCTL_CERT=$PEM ETCDCTL_KEY=$PEM" + get, "secure"},
		{"secure", "ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_INSECURE_DISCOVERY=false" + get, "secure"},
		{"secure", "ETCDCTL_ENDPOINTS=$PLAIN" + get, "plain"},
		{"secure", "ETCDCTL_PEERS=$PLAIN" + get, "warning: ignoring ETCDCTL_PEERS" + v2Only + "secure"},
		{"plain", "ETCDCTL_ENDPOINT=$SECURE ETCDCTL_CA_FILE=$CA ETCDCTL_CERT_FILE=$PEM ETCDCTL_KEY_FILE=$PEM" + get, "warning: ignoring ETCDCTL_ENDPOINT" + v2Only + "plain"},
		{"secure", "ETCDCTL_ENDPOINTS=$PLAIN ETCDCTL_CACERT=/none ETCDCTL_WRITE_OUT=json" + get + " --endpoints $SECURE --cacert $CA -w simple", "secure"},
		{"secure", "ETCDCTL_DISCOVERY_SRV=etcd.invalid" + get + " --endpoints $PLAIN", "plain"},
		{"secure", `ETCDCTL_ENDPOINTS=$PLAIN quorate etcdctl lock l -- "$0" etcdctl get cluster --print-value-only`, "plain"},
	} {
		if out, err := shell(c.node, c.script); err != nil || out != c.want+"\n" {
			t.Errorf("on %s, %s: %v: got\n%swant\n%s", c.node, c.script, err, out, c.want)
		}
	}
}
