//go:build integration

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/etcd/deaf"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/tier"
)

// TestNoRequestFailsOfAStockEtcd: what has no gate is held from outside.
func TestNoRequestFailsOfAStockEtcd(t *testing.T) {
	t.Parallel()
	for _, rate := range rates() {
		t.Run(fmt.Sprint(rate), func(t *testing.T) {
			r := rolling(t, "--etcd", etcdbin.Etcd(t, etcdbin.V36))
			f := startTraffic(t, rate, rate/10, nil, r.clientURLs()...)
			for range tier.Pick(0, 9) {
				r.rollsAll()
			}
			r.rollsUntilHeld()
			f.mustHaveServed(rate)
			r.allHeld()
		})
	}
}

// TestNoRequestFailsOfSomeStockEtcds: each member holds in its own way.
func TestNoRequestFailsOfSomeStockEtcds(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	a.start()
	for _, h := range []*host{b, c} {
		h.start("--etcd", etcdbin.Etcd(t, etcdbin.V37))
	}
	r.voters(time.Minute, "a", "b", "c")
	f := startTraffic(t, 200, 20, nil, r.clientURLs()...)
	for range tier.Pick(1, 9) {
		r.rollsAll()
	}
	r.rollsUntilHeld()
	f.mustHaveServed(200)
	r.allHeld()
}

// TestNoRequestFailsOfAStockEtcdUnderTLS: the clients' port shows its metrics, by
// which a hold goes, to who has a certificate. It runs alone: a stock etcd is slow under TLS,
// and beside other clusters its requests may never end within the limit of a hold.
func TestNoRequestFailsOfAStockEtcdUnderTLS(t *testing.T) {
	ca := newAuthority(t)
	r := newRig(t, "--etcd", etcdbin.Etcd(t, etcdbin.V36))
	a, b, c := r.trio()
	ca.issue("server", 10, a.addr, b.addr, c.addr)
	ca.issue("admin", 20)
	r.flags = append(r.flags, "--cert-file", ca.file("server"), "--key-file", ca.file("server-key"), "--trusted-ca-file", ca.file("ca"), "--client-cert-auth", "--operators", "admin")
	admin := []string{"--cert-file", ca.file("admin"), "--key-file", ca.file("admin-key"), "--trusted-ca-file", ca.file("ca")}
	startAll(a, b, c)
	r.eventually(time.Minute, "a healthy cluster", func() error {
		if out, errOut, code := r.quorate(append([]string{"status", a.agentFlag()}, admin...)...); code != 0 {
			return fmt.Errorf("exit code %d: %s%s", code, out, errOut)
		}
		return nil
	})
	f := startTraffic(t, 200, 20, ca.client("admin"), "https://"+a.addr+":2379", "https://"+b.addr+":2379", "https://"+c.addr+":2379")
	r.rollsUntilHeld(admin...)
	f.mustHaveServed(200)
	r.allHeld()
}

// TestNoRequestFailsInAnUpgrade: two minors up in place, and two down, each with its own etcd. (An
// etcd 3.4 cuts off what is under way when it stops.)
func TestNoRequestFailsInAnUpgrade(t *testing.T) {
	t.Parallel()
	r, a, b, c := formedAs(t, etcdbin.V35)
	for _, h := range []*host{a, b, c} {
		h.versions(etcdbin.V36, etcdbin.V37)
	}
	r.plans(a, etcdbin.V37, 0, "as 3.6.18", "as 3.7.5")
	f := startTraffic(t, 200, 20, nil, r.clientURLs()...)
	for _, to := range []string{etcdbin.V37, etcdbin.V36, etcdbin.V35} {
		if text, code := r.upgrade(a, 8*time.Minute, "--to", to, "--yes"); code != 0 {
			t.Fatalf("to %s: exit code %d\n%s", to, code, text)
		}
		r.runs(20*time.Second, to, "a", "b", "c")
	}
	f.mustHaveServed(200)
	r.allHeld()
}

// TestAdoptedEtcdHearsItsClients: the agent and the process that was to let go were
// killed at once; the next agent does it.
func TestAdoptedEtcdHearsItsClients(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1", "--etcd", etcdbin.Etcd(t, etcdbin.V36))
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(time.Minute, "a")
	client := r.client("a")
	r.put(client, "k", "1")
	a.killAgent()
	r.eventually(20*time.Second, "the client is not heard any more", func() error {
		a.deafen() // the agent's own process may have been about to let go
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		if _, err := client.Put(ctx, "k", "unheard"); err == nil {
			return errors.New("it is")
		}
		return nil
	})
	a.start()
	r.put(client, "k", "2")
	r.eventually(20*time.Second, "the agent says that it has let go", func() error {
		if n := r.logged("resumed client connections"); n != 1 {
			return fmt.Errorf("%d times", n)
		}
		return nil
	})
}

// deafen holds the clients of the host's etcd by a process that is killed.
func (h *host) deafen() {
	h.r.t.Helper()
	cmd := exec.Command(program, deaf.Subcommand)
	orders, err := cmd.StdinPipe()
	must(h.r.t, err)
	out, err := cmd.StdoutPipe()
	must(h.r.t, err)
	must(h.r.t, cmd.Start())
	fmt.Fprintf(orders, `{"PID": %d, "Port": 2379, "Hold": %d}`, h.etcdPID(), time.Hour)
	var held struct{ Deaf int }
	must(h.r.t, json.NewDecoder(out).Decode(&held))
	must(h.r.t, cmd.Process.Kill())
	_ = cmd.Wait()
	if held.Deaf == 0 {
		h.r.t.Fatal("no client was held")
	}
}

// rollsAll has `quorate roll` restart every etcd.
func (r *rig) rollsAll(flags ...string) {
	r.t.Helper()
	if out, code := r.nodes["a"].roll(append([]string{"roll"}, flags...)...).end(); code != 0 {
		r.t.Fatalf("quorate roll: exit code %d:\n%s", code, out)
	}
}

// rollsUntilHeld rolls once, and up to three more times while no leadership transfer has had every
// voter's requests held. A roll has one transfer, which a busy machine may not manage.
// .ci/run prints the count, so that a decline shows although the test passes.
func (r *rig) rollsUntilHeld(flags ...string) {
	r.t.Helper()
	const most = 4
	rolls := 0
	for held := false; !held && rolls < most; rolls++ {
		r.rollsAll(flags...)
		held = r.logged("every_voter_held=true") > 0
	}
	r.t.Logf("%s took %d of at most %d rolls to hold a transfer", r.t.Name(), rolls, most)
}

// allHeld fails the test unless the lead was handed over, each time with every
// voter's requests held, and stock etcds did not wait for watches to end.
func (r *rig) allHeld() {
	r.t.Helper()
	if held, not := r.logged("every_voter_held=true"), r.logged("every_voter_held=false"); held == 0 || tier.Long && not > 0 { // a busy machine may not manage each time
		r.t.Errorf("%d hand-overs with every voter's requests held, %d without", held, not)
	}
	if r.logged("its client connections are closed") == 0 {
		r.t.Error("every etcd has waited for watches")
	}
}

// logged is how often the agents have said the text.
func (r *rig) logged(text string) (n int) {
	r.t.Helper()
	for _, h := range r.nodes {
		log, err := os.ReadFile(filepath.Join(r.dir, h.name+".log"))
		must(r.t, err)
		n += strings.Count(string(log), text)
	}
	return n
}
