//go:build integration

package e2e

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// TestEtcdctlWithKeys: on nodes that got --keys in each way, and on the owner's machine.
func TestEtcdctlWithKeys(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	keys, file, temporary := filepath.Join(r.dir, "keys"), filepath.Join(r.dir, "c.yaml"), t.TempDir()
	r.does("keygen", keys)
	must(t, os.WriteFile(file, []byte("keys: "+keys+"\n"), 0o600))
	a.start("--keys", keys)
	b.way = []string{"env", "QUORATE_KEYS=" + keys}
	b.start()
	c.start("--config", file)
	staging := newRig(t, "--size", "1", "--keys", keys)
	s := staging.machine("s", 11)
	staging.list("s")
	s.start()
	probe := r.issued(keys, "viewer", "probe")
	r.secureVoters(probe, a, b, c)
	staging.secureVoters(probe, s)

	shell := func(on *host, script string) *exec.Cmd { // nil: the owner's machine
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", `unset QUORATE_CONFIG; quorate() { "$0" "$@"; }; `+script, program)
		data := filepath.Join(r.dir, "none")
		if on != nil {
			data = on.dataDir()
		}
		cmd.Dir = r.dir
		cmd.Env = append(os.Environ(), "QUORATE_DATA_DIR="+data, "TMPDIR="+temporary, "A="+a.addr+":2379", "B="+b.addr+":2379", "STAGING="+s.addr+":2379")
		return cmd
	}
	const get = " get hello --print-value-only"
	const issue = `eval "$(quorate tls issue --role client --out 'my app' app $FLAGS | tail -1)" | grep -c started`
	for _, row := range []struct {
		on           *host
		script, want string
	}{
		{a, "quorate etcdctl put hello world", "OK"},
		{b, "quorate etcdctl" + get, "world"},
		{c, "quorate etcdctl" + get, "world"},
		{a, "ETCDCTL_ENDPOINTS=https://$A quorate etcdctl" + get, "world"},
		{a, "ETCDCTL_ENDPOINTS=https://$B quorate etcdctl" + get, "world"},
		{b, "ETCDCTL_ENDPOINTS=$A,$B quorate etcdctl" + get, "world"},
		{b, "QUORATE_KEYS=keys quorate etcdctl --endpoints $A" + get, "world"},
		{c, "quorate etcdctl --endpoints $A" + get, "world"},
		{c, "quorate etcdctl --endpoints $A --insecure-skip-tls-verify" + get, "world"},
		{a, "quorate etcdctl --endpoints $STAGING --dial-timeout 1s --command-timeout 1s put k v >out 2>&1 || grep -c 'not using this node.s certificate' out", "1"},
		{a, "quorate etcdctl --endpoints $STAGING --keys keys put k v", "OK"},
		{a, "quorate etcdctl --keys keys" + get, "world"},

		{nil, "quorate etcdctl --keys keys --endpoints $A" + get, "world"},
		{nil, "QUORATE_KEYS=keys ETCDCTL_ENDPOINTS=$B quorate etcdctl" + get, "world"},
		{nil, "echo again | quorate etcdctl --keys keys --endpoints $A put input", "OK"},
		{nil, "quorate etcdctl --keys keys --endpoints $A lock l -- sh -c 'exit 7' 2>/dev/null || echo $?", "7"},
		{nil, `QUORATE_KEYS=keys ETCDCTL_ENDPOINTS=$A quorate etcdctl lock l -- "$0" etcdctl` + get, "world"},

		{a, issue, "3"},
		{b, "FLAGS='--keys keys'; " + issue, "3"},
		{nil, `FLAGS="--keys keys --endpoints $A"; ` + issue, "3"},
		{nil, "quorate etcdctl --keys 'my app' --endpoints $A" + get, "world"},
	} {
		if out, err := shell(row.on, row.script).CombinedOutput(); err != nil || string(out) != row.want+"\n" {
			t.Errorf("%s: %v: got\n%swant\n%s", row.script, err, out, row.want)
		}
	}

	// A signal reaches etcdctl, which then releases its lock.
	holder := shell(nil, `exec "$0" etcdctl --keys keys --endpoints $A lock held`)
	out, err := holder.StdoutPipe()
	must(t, err)
	must(t, holder.Start())
	if key, err := bufio.NewReader(out).ReadString('\n'); !strings.HasPrefix(key, "held/") {
		t.Fatalf("lock printed %q: %v", key, err)
	}
	must(t, holder.Process.Signal(syscall.SIGTERM))
	must(t, holder.Wait())
	if out, err := shell(a, "quorate etcdctl get --prefix held/").CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("the lock is still held: %v: %s", err, out)
	}
	if left, _ := os.ReadDir(temporary); len(left) > 0 {
		t.Errorf("temporary certificates are left: %v", left)
	}
}
