//go:build integration

package e2e

import (
	"errors"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// slip is one input of the right command, left out or changed.
type slip struct {
	name, flag string
	value      func(*deployed) string // nil: left out
}

func slips() []slip {
	is := func(text string) func(*deployed) string { return func(*deployed) string { return text } }
	file := func(name string) func(*deployed) string {
		return func(d *deployed) string { return filepath.Join(d.dir, name) }
	}
	return []slip{
		{"no hosts", "hosts", nil},
		{"a host left out", "hosts", func(d *deployed) string {
			_, rest, _ := strings.Cut(d.right["hosts"], ",")
			return rest
		}},
		{"another host", "hosts", func(d *deployed) string {
			return strings.Replace(d.right["hosts"], d.hosts["a"].addr, d.hosts["spare"].addr, 1)
		}},
		{"another node name", "hosts", func(d *deployed) string { return "z" + d.right["hosts"][1:] }},
		{"no --gone", "gone", nil},
		{"no name", "cluster", nil},
		{"another name", "cluster", is("prdo")},
		{"no store", "store", nil},
		{"another store", "store", func(d *deployed) string { return d.bucket + "&prefix=other" }},
		{"no keys", "keys", nil},
		{"other keys", "keys", file("other")},
		{"another CA", "tls-dir", file("other")},
		{"other backup keys", "backup-key-dir", file("other")},
		{"no credentials", "AWS_ACCESS_KEY_ID", nil},
		{"wrong credentials", "AWS_ACCESS_KEY_ID", is("wrong")},
		{"new credentials", "AWS_ACCESS_KEY_ID", is("valid2")},
		{"no binary", "binary", nil},
		{"another binary", "binary", file("store/another")},
		{"no size", "size", nil},
		{"another size", "size", is("2")},
	}
}

// TestSSHMistakes: in each state, the right command with one slip is either refused before a host changes,
// or ends with the application reading its earlier key with its earlier certificate. Then the right command works.
func TestSSHMistakes(t *testing.T) {
	t.Parallel()
	stopC := func(d *deployed) { d.hosts["c"].sh("systemctl stop quorate.service") }
	for name, state := range map[string]struct {
		enter func(*deployed)
		again func(*deployed, deployFlags) // returns to the state after a deployment
	}{
		"no cluster":             {(*deployed).fresh, func(d *deployed, _ deployFlags) { d.fresh() }},
		"running":                {func(d *deployed) { d.create("a") }, func(d *deployed, c deployFlags) { d.right = c }},
		"degraded":               {func(d *deployed) { d.create(abc...); stopC(d) }, func(d *deployed, c deployFlags) { d.right = c; stopC(d) }},
		"all lost":               {func(d *deployed) { d.create("a"); d.loseAll(d.right) }, (*deployed).loseAll},
		"running on other hosts": {func(d *deployed) { d.create("a"); d.turnAway() }, func(d *deployed, _ deployFlags) { d.t.Fatal("it was not refused") }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDeployed(t)
			state.enter(d)
			before := d.state()
			for _, s := range slips() {
				c := maps.Clone(d.right)
				if delete(c, s.flag); s.value != nil {
					c[s.flag] = s.value(d)
				}
				if maps.Equal(c, d.right) {
					continue
				}
				out, err := d.deploy(c)
				t.Logf("%s: %v\n%s", s.name, err, out)
				if err == nil {
					d.serves(c)
					state.again(d, c)
					before = d.state()
				} else if after := d.state(); after != before {
					t.Fatalf("%s: refused, but the hosts have changed from\n%s\nto\n%s", s.name, before, after)
				}
			}
			if old := d.hosts["old"]; old != nil {
				d.refuses(d.right, "still runs on a")
				d.wantValue(d.client(old.name), "kept", "1")
				old.kill()
				delete(d.hosts, "old")
			}
			d.succeeds(d.right)
			before = d.state()
			if d.says(d.succeeds(d.right), "nothing to do"); d.state() != before {
				t.Error("the same command has changed a host")
			}
		})
	}
}

// TestSSHReplacedHostReturns: a host that was taken for lost comes back as a spare, under the member's name.
func TestSSHReplacedHostReturns(t *testing.T) {
	t.Parallel()
	d := newDeployed(t)
	d.create("a")
	earlier, old := maps.Clone(d.right), d.hosts["a"]
	old.sh("systemctl stop quorate.service")
	d.turnAway()
	d.succeeds(d.right)
	old.sh("systemctl start quorate.service")
	d.eventually(time.Minute, "the old host is a spare", func() error {
		if out, _ := old.try("/opt/quorate/current/ask status"); !strings.Contains(out, "standby_spare") {
			return errors.New(out)
		}
		return nil
	})
	d.refuses(earlier, "still runs on a ("+d.hosts["a"].addr+")")
	d.says(d.does("ssh", "destroy", "--hosts", earlier["hosts"], "--ssh-config", d.config, "--data", "--yes"), "continues with a ("+d.hosts["a"].addr+")")
	d.serves(d.right)
}
