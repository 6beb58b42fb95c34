package cli

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"
)

func TestEtcdctlDefaults(t *testing.T) {
	const (
		plain  = "host: 127.0.0.77\n"
		secure = plain + "cert-file: /c\nkey-file: /k\ntrusted-ca-file: /ca\n"
		files  = "--cacert=/ca --cert=/c --key=/k "
		login  = "--user=root --password=secret "
		own    = "--endpoints=https://127.0.0.77:2379"
	)
	user := "etcd-user: root\netcd-password-file: " + writeFile(t, filepath.Join(t.TempDir(), "password"), "secret\n") + "\n"
	for _, c := range []struct{ node, line, want string }{
		{plain + "client-port: 9\n", "get k", "--endpoints=http://127.0.0.77:9"},
		{"name: b\npeers: a=127.0.0.76,b=127.0.0.77\n", "get k", "--endpoints=http://127.0.0.77:2379"},
		{"host: a.invalid\nlisten-host: 127.0.0.78\n", "get k", "--endpoints=http://127.0.0.78:2379"},
		{"host: a.invalid\ncert-file: /c\nkey-file: /k\n", "get k", "--endpoints=https://a.invalid:2379"},
		{plain + "tls-dir: /t\ndata-dir: /d\n", "get k", "--cacert=/t/ca.crt --cert=/d/tls/node.pem --key=/d/tls/node.pem " + own},
		{secure + "tls-convert: true\n", "get k", files + "--endpoints=http://127.0.0.77:2379"},
		{secure + user, "get k", files + login + own},
		{secure + user, "put k -- --user", files + login + own},
		{secure + user, "get k --user ann", files + own},
		{secure + user, "get k --user=", files + own},
		{secure + user, "ETCDCTL_USER=ann get k", files + own},
		{secure + user, "ETCDCTL_USER= get k", files + login + own},
		{secure + user, "ETCDCTL_AUTH_JWT_TOKEN=t get k", files + own},
		{secure + user, "get k --password=new", files + "--user=root " + own},
		{secure + user, "get k --debug", files + "--user=root " + own},
		{secure + user, "--cert c --key k get k", "--cacert=/ca " + own},
		{secure + user, "ETCDCTL_USERNAME=ann get k", files + login + own},
		{secure + user, "ETCDCTL_CERT_FILE=c ETCDCTL_KEY_FILE=k get k", files + login + own},
		{secure + user, "get k --user -dan", files + own},
		// A variable that repeats the default changes nothing.
		{secure + user, "ETCDCTL_DEBUG=false get k", files + login + own},
		{plain + user, "ETCDCTL_ENDPOINTS=http://127.0.0.77:2379 get k", login},
		{plain + user, "ETCDCTL_ENDPOINTS=127.0.0.77:2379 get k", login},
		{secure + user, "ETCDCTL_ENDPOINTS=127.0.0.77:2379 ETCDCTL_CACERT=/ca get k", "--cert=/c --key=/k " + login},
		// Without TLS, the password goes to no other node. TestEtcdctlLendsOnlyToMembers has the cases with TLS.
		{plain + user, "ETCDCTL_ENDPOINTS=127.0.0.77:2379,b:2379 get k", ""},
		{plain + user, "--endpoints b:2379 get k", ""},
	} {
		useSystemFile(t, c.node)
		args := strings.Fields(c.line)
		environ := slices.DeleteFunc(slices.Clone(args), func(a string) bool { return !strings.HasPrefix(a, "ETCDCTL_") })
		g, warnings := gathered{inputs: inputs{needs: needAgent | needEtcd}}, new(strings.Builder)
		got, _, err := g.prepareEtcdctl(t.Context(), args[len(environ):], environ, warnings)
		if err != nil || warnings.Len() > 0 || !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("%s, with\n%sgot %q, %v %s\nwant %s", c.line, c.node, got, err, warnings, c.want)
		}
	}
}

func TestEtcdctlIsEtcdsOwn(t *testing.T) {
	self, err := os.Executable()
	must(t, err)
	typo := writeFile(t, filepath.Join(t.TempDir(), "node.yaml"), "clutser: x\n")
	node := writeFile(t, filepath.Join(t.TempDir(), "node.yaml"), "host: 127.0.0.77\n")
	for _, c := range []struct {
		line, want string
		code       int
	}{
		{"version", "etcdctl version: " + etcdversion.Version, 0},
		{"--help", "Example: sudo quorate etcdctl", 0},
		{"shred", `unknown command "shred" for "etcdctl"`, 1},
		{"--keys /none version", "/none/ca.crt: no such file", 2},
		{"del", "del command needs one argument", 128},
		{"--config " + typo + " version", "did you mean cluster?", 2},
	} {
		cmd := exec.Command(self, append([]string{"etcdctl"}, strings.Fields(c.line)...)...)
		cmd.Env = append(os.Environ(), "QUORATE_CONFIG="+node)
		out, err := cmd.CombinedOutput()
		if _, exited := errors.AsType[*exec.ExitError](err); !exited {
			must(t, err)
		}
		if cmd.ProcessState.ExitCode() != c.code || !strings.Contains(string(out), c.want) {
			t.Errorf("%s: %v: %s", c.line, err, out)
		}
	}
}
