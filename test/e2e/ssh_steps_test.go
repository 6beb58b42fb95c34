//go:build integration

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/quoratebin"
)

// steps returns the shell blocks under a heading of docs/deploy/ssh.md.
func (d *deployed) steps(heading string, want int) (blocks []string) {
	page, err := os.ReadFile("../../docs/deploy/ssh.md")
	must(d.t, err)
	_, section, _ := strings.Cut(string(page), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, m := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, m[1])
	}
	if len(blocks) != want {
		d.t.Fatalf("%q has %d steps, want %d", heading, len(blocks), want)
	}
	return blocks
}

// shell runs a script in the operator's directory.
func (d *deployed) shell(script string) {
	d.t.Helper()
	cmd := exec.Command("sh", "-ec", `quorate() { "$0" "$@"; }`+"\n"+script, program)
	cmd.Dir = d.dir
	cmd.Env = append(os.Environ(), "AWS_ACCESS_KEY_ID=valid", "AWS_SECRET_ACCESS_KEY=x", "AWS_EC2_METADATA_DISABLED=true", "STORE="+d.right["store"])
	if out, err := cmd.CombinedOutput(); err != nil {
		d.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// TestSSHChanges follows the table of docs/deploy/ssh.md, and goes back to 0.5.0's binary on the way.
func TestSSHChanges(t *testing.T) {
	t.Parallel()
	released, err := quoratebin.Released("5d07c52")
	must(t, err)
	d := newDeployed(t)
	d.says(d.create("a"), "plan: start a new, empty cluster prod\n")
	d.says(d.succeeds(d.right.with("binary", released)), "plan: change the existing cluster prod\n  quorate: ")
	d.says(d.succeeds(d.right), " -> ", "restart (changed binary")

	d.replace("b", "c")
	d.right = d.right.with("hosts", d.list(abc...), "size", "3")
	d.says(d.succeeds(d.right), "  host b: added", "  size: 1 -> 3", "voters 3/3 healthy")

	debug, before := d.right.with("log-level", "debug"), d.state()
	checked := d.succeeds(debug.with("check", "true"))
	var result struct{ Plan struct{ Goal string } }
	out := d.succeeds(debug.with("check", "true", "output", "json")) // the text for people comes first, on stderr
	must(t, json.Unmarshal([]byte(out[strings.Index(out, "{"):]), &result))
	if d.state() != before || result.Plan.Goal != "change" {
		t.Errorf("--check has changed a host, or its goal is %q", result.Plan.Goal)
	}
	_, plan, _ := strings.Cut(checked, "\ngo\n")
	d.says(plan, "plan: change the existing cluster prod\n  log-level: added (debug)\nturn 1")
	d.says(d.succeeds(debug), plan)

	moved := debug.with("store", d.bucket+"&prefix=moved")
	d.refuses(moved, "--drop store")
	out = d.succeeds(moved.with("drop", "store"))
	if d.says(out, "without its earlier backups"); strings.Contains(out, "paused") {
		t.Errorf("the move has left a pause:\n%s", out)
	}
	earlier := d.right["store"]
	d.right["store"] = moved["store"]
	d.shell(`quorate data get kept --store "$STORE" --cluster prod --keys keys --raw | grep -x 1`)

	d.q(0, d.ssh("destroy", []string{"b", "c"}, "--yes")...)
	d.right = d.right.with("hosts", d.list("a"), "size", "1")
	d.refuses(d.right, "--drop log-level")
	d.says(d.succeeds(d.right.with("drop", "log-level")), "  host b: removed", "  log-level: removed", "voters 1/1 healthy")

	// The command from before the move would bring back an older state.
	d.refuses(d.right.with("store", earlier), "--drop store")
	d.loseAll(d.right)
	d.refuses(d.right.with("store", earlier), "has moved from this store")
	d.succeeds(d.right)
}

// TestSSHNewKeys follows the page's steps for the backup keys and the CA. Each new kind of key then works alone.
func TestSSHNewKeys(t *testing.T) {
	t.Parallel()
	d := newDeployed(t)
	d.create(abc...)
	d.shell("cp -r keys first")
	for _, step := range d.steps("Replace the backup keys", 2) {
		d.shell(step)
		d.says(d.succeeds(d.right), "restart (changed startup files)")
	}
	d.shell(`quorate data get kept --store "$STORE" --cluster prod --backup-key-dir new --raw | grep -x 1`)
	d.refuses(d.right.with("backup-key-dir", filepath.Join(d.dir, "first")), "the backup keys are not those on the hosts")

	steps := d.steps("Replace the CA", 3)
	d.shell(steps[0])
	d.succeeds(d.right)
	d.certify(d.right["keys"])
	d.refuses(d.right.with("tls-dir", filepath.Join(d.dir, "new-ca")), "the CA is not the cluster's")
	d.shell(steps[1])
	d.succeeds(d.right)
	d.shell(steps[2])
	d.eventually(time.Minute, "the nodes have certificates of the new CA", func() error {
		_, err := d.deploy(d.right.with("check", "true"))
		return err
	})
	d.certify(filepath.Join(d.dir, "new-ca"))
	d.succeeds(d.right)
	d.refuses(d.right.with("tls-dir", filepath.Join(d.dir, "first")), "the CA is not the cluster's")
}

// TestSSHRestores: --gone brings a cluster back that the agents alone would leave in the store. A changed
// setting restarts agents that wait without a quorum.
func TestSSHRestores(t *testing.T) {
	t.Parallel()
	released, err := quoratebin.Released("5d07c52")
	must(t, err)
	for name, c := range map[string]struct {
		binary, store string
		hasTLS        bool
	}{
		"without TLS":       {program, "file:///srv/store/open", false},
		"0.5.0 with TLS":    {released, "file:///srv/store/tls", true},
		"0.5.0 without TLS": {released, "file:///srv/store/open", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDeployed(t)
			d.replace("a", "b")
			first := d.ssh("deploy", []string{"a", "b"}, "--accept-new", "--cluster=prod", "--size=2", "--max-fsync=10s", "--store="+c.store+"?create_dir=true")
			d.right = d.right.with("store", c.store+"?create_dir=true", "size", "2", "hosts", d.list("a", "b"))
			if c.hasTLS {
				first = append(first, "--tls-dir", d.right["keys"], "--backup-key-dir", d.right["keys"])
			} else {
				delete(d.right, "keys")
			}
			if out, err := exec.Command(c.binary, first...).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			d.serves(d.right)
			d.backUp(d.hosts["a"])
			d.renew()
			d.replace("b")
			d.right["hosts"] = d.list("a", "b")
			d.refuses(d.right, "give another --cluster", "add --gone a,b")

			d.right["gone"] = "a,b"
			d.says(d.succeeds(d.right), "plan: restore cluster prod from "+c.store, ", as of "+fmt.Sprint(time.Now().UTC().Year()), "declared lost: a,b", "epoch 2 ")
			d.says(d.succeeds(d.right), "nothing to do")

			d.hosts["b"].sh("systemctl stop quorate.service")
			d.eventually(30*time.Second, "a has no quorum", func() error {
				if out, _ := d.try(d.ssh("status", []string{"a"})...); !strings.Contains(out, "no quorum") {
					return fmt.Errorf("status says %s", out)
				}
				return nil
			})
			d.says(d.succeeds(d.right.with("log-level", "debug")), "a: start (changed config; there is no quorum to protect)", "epoch 2 ")
		})
	}
}

// TestSSHVetoed: a cluster that the new hosts cannot see still runs. It objects, and nothing stays that could replace it later.
func TestSSHVetoed(t *testing.T) {
	t.Parallel()
	d := newDeployed(t)
	d.create("a")
	d.turnAway()
	out, err := d.deploy(d.right.with("tls-dir", filepath.Join(d.dir, "other"), "drop", "tls-dir"))
	if t.Log(out); err == nil {
		t.Error("the deployment has succeeded")
	}
	d.says(out, "veto: a answered through the store", "a: rolled back")
	d.hosts["a"].sh("test ! -e /opt/quorate/current")
	d.wantValue(d.client(d.hosts["old"].name), "kept", "1")
}

// TestSSHSpareWithoutStore: a spare has neither data nor a ledger to show which cluster it is in.
func TestSSHSpareWithoutStore(t *testing.T) {
	t.Parallel()
	d := newDeployed(t)
	d.replace("a", "b")
	d.right = d.right.with("store", "none", "hosts", d.list("a"))
	d.succeeds(d.right)
	d.says(d.succeeds(d.right.with("hosts", d.list("a", "b"))), "plan: change the existing cluster prod", "spare")
}
