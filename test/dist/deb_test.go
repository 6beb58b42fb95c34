//go:build integration

package dist

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/testutil/systemdtest"
)

const (
	configFile = "/etc/quorate/config.yaml"
	unitFile   = "/usr/lib/systemd/system/quorate.service"
)

// fakeSystemctl records its calls, and shows the ExecStart path that /run/path holds.
const fakeSystemctl = `#!/bin/sh
if [ "$1" = show ]; then echo "ExecStart={ path=$(cat /run/path) ; }"; else echo "$@" >>/run/calls; fi
`

// TestDeb installs the package on three machines, runs the unit's command as the unit's
// user, then upgrades and removes the package. No systemd runs.
func TestDeb(t *testing.T) {
	t.Parallel()
	nodes, peers := newNodes(t, 1)
	for _, n := range nodes {
		n.overlayThisMachine()
		n.dpkg("--install", "/run/dist/"+filepath.Base(artifact(".deb")))
	}
	a, b, c := nodes[0], nodes[1], nodes[2]
	unit := read(t, a.path(unitFile))
	systemdtest.Verify(t, unit, "/usr/bin/quorate")
	for _, completion := range []string{"bash-completion/completions/quorate", "zsh/vendor-completions/_quorate", "fish/vendor_completions.d/quorate.fish"} {
		if !strings.Contains(read(t, a.path("/usr/share/"+completion)), "quorate") {
			t.Errorf("%s does not complete quorate", completion)
		}
	}
	if out, _ := a.command(strings.Fields(setting(t, unit, "ExecStart"))...).CombinedOutput(); !strings.Contains(string(out), "peers") {
		t.Errorf("with the example configuration, want a request for peers, got: %s", out)
	}

	for _, n := range nodes {
		config := read(t, n.path(configFile)) + fmt.Sprintf("name: %s\npeers: %s\n", n.name, peers)
		must(t, os.WriteFile(n.path(configFile), []byte(config), 0o644))
		service := *n
		service.user = n.id("-u", setting(t, unit, "User")) + ":" + n.id("-g", setting(t, unit, "User"))
		if strings.HasPrefix(service.user, "0:") {
			t.Fatal("the service runs as root")
		}
		// The shell is PID 1, as systemd would be.
		service.start("/bin/sh", "-c", setting(t, unit, "ExecStart")+"; exit $?")
		n.running, n.exited = service.running, service.exited
	}
	waitServing(t, nodes)
	eventually(t, "status is healthy", func() bool { return a.command("quorate", "status", "--agent", a.host+":2378").Run() == nil })

	config := read(t, a.path(configFile))
	a.dpkg("--install", "/run/dist/"+filepath.Base(artifact(".deb")))
	if got := read(t, a.path(configFile)); got != config {
		t.Errorf("the upgrade changed the configuration:\n%s", got)
	}
	if calls := strings.ReplaceAll(read(t, a.path("/run/calls")), "daemon-reload\n", ""); calls != "" {
		t.Errorf("an install or upgrade must not touch the service, but ran systemctl %s", calls)
	}

	must(t, unix.Kill(c.agent(), unix.SIGTERM))
	if code := c.exitCode(); code != 0 || !c.etcdStoppedInOrder() {
		t.Errorf("after SIGTERM: exit code %d, etcd stopped in order: %t", code, c.etcdStoppedInOrder())
	}
	for n, program := range map[*node]string{c: "/usr/bin/quorate", b: "/opt/quorate/current/quorate"} {
		must(t, os.WriteFile(n.path("/run/path"), []byte(program), 0o644))
		n.dpkg("--purge", "quorate")
		if stopped := strings.Contains(read(t, n.path("/run/calls")), "stop quorate.service"); stopped != (n == c) {
			t.Errorf("purging beside a service that runs %s: stopped it: %t", program, stopped)
		}
		for path, stays := range map[string]bool{"/var/lib/quorate/etcd/member/snap/db": true, "/usr/bin/quorate": false, unitFile: false, configFile: false} {
			if _, err := os.Stat(n.path(path)); (err == nil) != stays {
				t.Errorf("after the purge, %s should exist: %t; got %v", path, stays, err)
			}
		}
	}
}

// overlayThisMachine makes the node's root a private copy-on-write view of /.
func (n *node) overlayThisMachine() {
	upper, work := n.root+".upper", n.root+".work"
	must(n.t, os.Mkdir(upper, 0o755))
	must(n.t, os.Mkdir(work, 0o755))
	n.mount("overlay", "/", "overlay", 0, fmt.Sprintf("lowerdir=/,upperdir=%s,workdir=%s", upper, work))
	n.addKernelFiles()
	for _, own := range []string{"/etc/quorate", "/var/lib/quorate"} { // in case this machine has quorate installed
		must(n.t, os.RemoveAll(n.path(own)))
	}
	n.mount("tmpfs", "/run", "tmpfs", 0, "")
	n.mount(distDir, "/run/dist", "", unix.MS_BIND, "")
	must(n.t, os.MkdirAll(n.path("/run/systemd/system"), 0o755))
	must(n.t, os.WriteFile(n.path("/usr/bin/systemctl"), []byte(fakeSystemctl), 0o755))
	n.env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
}

func (n *node) dpkg(args ...string) {
	n.t.Helper()
	output(n.t, n.command(append([]string{"dpkg", "--no-triggers", "--force-unsafe-io"}, args...)...))
}

func (n *node) id(flag, user string) string {
	return strings.TrimSpace(output(n.t, n.command("id", flag, user)))
}

func setting(t *testing.T, unit, key string) string {
	t.Helper()
	m := regexp.MustCompile(`(?m)^` + key + `=(.+)$`).FindStringSubmatch(unit)
	if m == nil {
		t.Fatalf("the unit has no %s:\n%s", key, unit)
	}
	return m[1]
}
