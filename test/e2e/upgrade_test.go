//go:build integration

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/tier"
)

// upgrade runs `quorate upgrade` to its end.
func (r *rig) upgrade(at *host, limit time.Duration, args ...string) (text string, code int) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, program, append([]string{"upgrade", "--agent", at.addr + ":2378"}, args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = r.commandEnv(), &out, &out
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		r.t.Fatal(err)
	}
	return out.String(), cmd.ProcessState.ExitCode()
}

// plans waits until `quorate upgrade --plan` ends with that code and says the text.
func (r *rig) plans(at *host, to string, code int, texts ...string) {
	r.t.Helper()
	r.eventually(90*time.Second, "the plan to "+to, func() error {
		text, got := r.upgrade(at, time.Minute, "--to", to, "--plan")
		if got != code {
			return fmt.Errorf("exit code %d, want %d:\n%s", got, code, text)
		}
		for _, want := range texts {
			if !strings.Contains(text, want) {
				return fmt.Errorf("want %q in\n%s", want, text)
			}
		}
		return nil
	})
}

// TestUpgradeInPlace: from the last etcd with a v2 API to the newest, and two
// minors back, one member at a time, under load: the same members, and every
// write that was acknowledged. An agent is killed in its turn.
func TestUpgradeInPlace(t *testing.T) {
	t.Parallel()
	r, a, b, c := formedAs(t, etcdbin.V34)
	names := []string{"a", "b", "c"}
	id, before := r.oneCluster(names...), r.members(r.client("a"))
	for _, h := range []*host{a, b, c} {
		h.versions(etcdbin.V35, etcdbin.V36, etcdbin.V37)
	}
	r.plans(a, etcdbin.V37, 0, "from 3.4", "as 3.5.37", "as 3.6.18", "as 3.7.5")
	// In CI, TestNoRequestFailsInAnUpgrade covers the downgrades.
	for i, to := range []string{etcdbin.V37, etcdbin.V36, etcdbin.V35}[:tier.Pick(1, 3)] {
		prefix := fmt.Sprintf("u%d/", i)
		client := r.client(names...)
		writes := r.load(client, prefix, 10*time.Second)
		began := time.Now()
		order := r.nodes[names[i]].roll("upgrade", "--to", to)
		if i == 0 { // whose turn it is loses its agent on the way
			r.killInTurn(names[1:]...)
		}
		if text, code := order.end(); code != 0 {
			t.Fatalf("to %s: exit code %d\n%s", to, code, text)
		}
		took := time.Since(began)
		r.runs(20*time.Second, to, names...)
		r.voters(40*time.Second, names...)
		writes.end()
		t.Logf("to %s in %s: %d of %d writes failed, worst pause %s", to, took.Round(time.Second), writes.tries-len(writes.acked), writes.tries, writes.worst.Round(time.Millisecond))
		r.wantAcked(client, writes, prefix)
	}
	if now := r.oneCluster(names...); now != id {
		t.Errorf("cluster %s, before %s", now, id)
	}
	if now := r.members(r.client("a")); fmt.Sprint(now) != fmt.Sprint(before) {
		t.Errorf("members %v, before %v", now, before)
	}
	r.onlyEpochOne()
}

// killInTurn kills the first of these agents that has taken its turn, and starts it again.
func (r *rig) killInTurn(names ...string) {
	r.t.Helper()
	var turns *host
	r.eventually(4*time.Minute, "one has taken its turn", func() error {
		for _, n := range names {
			if h := r.nodes[n]; strings.Contains(h.log(), "restart_now") {
				turns = h
				return nil
			}
		}
		return errors.New("nobody has")
	})
	turns.killAgent()
	turns.start("--etcd", filepath.Join(r.dir, turns.name+"-versions"))
}

// TestDowngradeCancelled: an order to go down is taken back once the first member has
// gone: etcd's part of it ends, all serve on as they are, and the way up is free. An etcd
// 3.5 that leads by then knows of no downgrade.
func TestDowngradeCancelled(t *testing.T) {
	t.Parallel()
	t.Run("3.7", func(t *testing.T) { downgradeCancelled(t, etcdbin.V37, etcdbin.V36, "as 3.6.18") })
	t.Run("3.6", func(t *testing.T) { downgradeCancelled(t, etcdbin.V36, etcdbin.V35, "as 3.5.37") })
}

func downgradeCancelled(t *testing.T, from, to, planned string) {
	t.Parallel()
	r, a, b, c := formedAs(t, from)
	for _, h := range []*host{a, b, c} {
		h.versions(to)
	}
	r.put(r.client("a"), "k", "v")
	r.plans(a, to, 0, planned)
	a.roll("upgrade", "--to", to)
	var first *host
	r.eventually(2*time.Minute, "the first runs the older one", func() error {
		for _, h := range []*host{a, b, c} {
			if rep, err := h.report(); err == nil && rep.Etcd.Version == to && rep.Etcd.Healthy {
				first = h
				return nil
			}
		}
		return errors.New("nobody does")
	})
	r.does("roll", "--cancel", a.agentFlag())
	r.leads(first)
	r.eventually(time.Minute, "the way up is free", func() error {
		if text, code := r.upgrade(a, 20*time.Second, "--to", from, "--plan"); code != 0 {
			return errors.New(text)
		}
		return nil
	})
	if text, code := r.upgrade(a, 4*time.Minute, "--to", from, "--yes"); code != 0 {
		t.Errorf("the way up: exit code %d\n%s", code, text)
	}
	r.runs(20*time.Second, from, "a", "b", "c")
	r.wantValue(r.client("a"), "k", "v")
}

// TestNobodyJoinsADowngrade: while one is enabled etcd ends wherever there is no data,
// whatever its version. So a newcomer waits, without an entry that would hold up the
// members' turns.
func TestNobodyJoinsADowngrade(t *testing.T) {
	t.Parallel()
	r, a, _, c := formedAs(t, etcdbin.V37)
	client := r.client("a", "b")
	change := func(what string, action clientv3.DowngradeAction) {
		r.eventually(40*time.Second, what, func() error {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			defer cancel()
			_, err := client.Downgrade(ctx, action, etcdbin.V36)
			return err
		})
	}
	change("a downgrade is enabled", clientv3.DowngradeEnable)
	c.crash()
	d := r.machine("d", 14)
	r.list("a", "b", "d")
	d.start("--etcd", d.versions(etcdbin.V36, etcdbin.V37))
	r.eventually(time.Minute, "the keeper says why nobody joins", func() error {
		for _, h := range []*host{a, r.nodes["b"]} {
			if rep, err := h.report(); err == nil && strings.Contains(rep.Reason, "etcd accepts no new member during its downgrade to 3.6.0") {
				return nil
			}
		}
		return errors.New("nobody does")
	})
	if n := len(r.members(client)); n != 2 {
		t.Errorf("%d members, want the two that are left", n)
	}
	change("the downgrade is cancelled", clientv3.DowngradeCancel)
	r.voters(2*time.Minute, "a", "b", "d")
	r.runs(20*time.Second, etcdbin.V37, "a", "b", "d")
}

// TestDowngradeRefused: to a patch that does not read what the newer one writes.
func TestDowngradeRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a := r.machine("a", 11)
	r.list("a")
	a.start("--etcd", a.versions(etcdbin.OldV35, etcdbin.V35, etcdbin.V36, etcdbin.V37))
	r.voters(60*time.Second, "a")
	r.runs(10*time.Second, etcdbin.V37, "a") // founded as the newest
	r.plans(a, etcdbin.V35, 3, "3.7.5 to 3.5.37 is more than one minor version down")
	r.plans(a, etcdbin.V36, 0, "as 3.6.18")
	if text, code := r.upgrade(a, 4*time.Minute, "--to", etcdbin.V36, "--yes"); code != 0 {
		t.Fatalf("exit code %d\n%s", code, text)
	}
	r.plans(a, etcdbin.OldV35, 3, "cannot read data written by 3.6.18: downgrade to 3.5.32 or later")
}

// TestUpgradeRefused: everything that is in the way of an upgrade is said before
// anything is stopped.
func TestUpgradeRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	all := []*host{a, b, c}
	for _, h := range all {
		h.way = []string{"env", "ETCD_ENABLE_V2=true"} // as a variable 3.6 takes it without a word
		h.start("--etcd", h.versions(etcdbin.OldV35))
	}
	r.voters(60*time.Second, "a", "b", "c")
	pids := []int{a.etcdPID(), b.etcdPID(), c.etcdPID()}

	r.plans(a, etcdbin.V36, 3, "a does not have etcd 3.6.18: its --etcd provides 3.5.21", "c does not have")
	for _, h := range all {
		h.versions(etcdbin.V36)
	}
	r.plans(a, etcdbin.V36, 3, "etcd 3.5.21 cannot be upgraded to 3.6 directly: it needs 3.5.32 or later")
	if text, code := r.upgrade(b, time.Minute, "--to", etcdbin.V36, "--yes"); code == 0 || !strings.Contains(text, "nothing was done") {
		t.Errorf("exit code %d:\n%s", code, text)
	}
	for _, h := range all {
		h.versions(etcdbin.V35, etcdbin.V37)
	}
	r.plans(b, etcdbin.V37, 0, "as 3.5.37", "as 3.6.18", "as 3.7.5")

	resp, err := http.PostForm(c.url(2379)+"/v2/keys/queue", url.Values{"value": {"x"}})
	must(t, err)
	resp.Body.Close()
	r.plans(a, etcdbin.V36, 3, "a has v2 store data, on which etcd 3.6 refuses to start", "b has v2 store data", "c has v2 store data")
	r.plans(a, etcdbin.V35, 0, "as 3.5.37")

	for _, h := range all {
		must(t, os.RemoveAll(filepath.Join(r.dir, h.name+"-versions", etcdbin.V36)))
	}
	r.plans(c, etcdbin.V37, 3, "etcd 3.6 is needed in between")

	for i, h := range all {
		if pid := h.etcdPID(); pid != pids[i] {
			t.Errorf("%s was restarted", h.name)
		}
	}
	c.crash()
	r.plans(a, etcdbin.V35, 3, "c is unhealthy")
	c.start("--etcd", c.versions())
	r.voters(60*time.Second, "a", "b", "c")
	if _, stderr, code := r.quorate("leave", "--yes", "--agent", c.addr+":2378"); code != 0 {
		t.Fatalf("leave: %d %s", code, stderr)
	}
	r.plans(a, etcdbin.V35, 3, "there are only two voters")
}
