//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// byHand starts etcd on the hosts as people do, with a static configuration.
func (r *rig) byHand(hosts ...*host) map[string]*exec.Cmd {
	r.t.Helper()
	return r.byHandWith(nil, hosts...)
}

// byHandWith is byHand with more flags; with certificates all is encrypted.
func (r *rig) byHandWith(flags []string, hosts ...*host) map[string]*exec.Cmd {
	r.t.Helper()
	url := func(h *host, port int) string {
		if len(flags) > 0 {
			return strings.Replace(h.url(port), "http:", "https:", 1)
		}
		return h.url(port)
	}
	var initial []string
	for _, h := range hosts {
		initial = append(initial, h.name+"="+url(h, 2380))
	}
	out := map[string]*exec.Cmd{}
	for _, h := range hosts {
		log, err := os.Create(filepath.Join(r.dir, h.name+".etcd-by-hand.log"))
		must(r.t, err)
		cmd := exec.Command(program, append([]string{"etcd", "--name", h.name, "--data-dir", h.handDir(),
			"--listen-client-urls", url(h, 2379), "--advertise-client-urls", url(h, 2379),
			"--listen-peer-urls", url(h, 2380), "--initial-advertise-peer-urls", url(h, 2380),
			"--initial-cluster", strings.Join(initial, ","), "--initial-cluster-token", "by-hand"}, flags...)...)
		cmd.Stdout, cmd.Stderr = log, log
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		must(r.t, cmd.Start())
		log.Close()
		gone := make(chan struct{})
		go func() { _ = cmd.Wait(); close(gone) }()
		r.t.Cleanup(func() { _ = cmd.Process.Kill(); <-gone })
		out[h.name] = cmd
	}
	return out
}

func (h *host) handDir() string { return filepath.Join(h.r.dir, h.name+".etcd-by-hand") }

// TestAdopt: a cluster that was started by hand goes on serving, by the same
// processes, while quorate takes it over; later it heals it.
func TestAdopt(t *testing.T) {
	t.Parallel()
	for name, known := range map[string]bool{"data elsewhere": false, "with --etcd-data-dir": true} {
		t.Run(name, func(t *testing.T) { adopt(t, known) })
	}
}

func adopt(t *testing.T, dirKnown bool) {
	r := newRig(t)
	a, b, c := r.trio()
	names := []string{"a", "b", "c"}
	hand := r.byHand(a, b, c)
	client := r.client(names...)
	r.put(client, "before", "yes")
	r.wantNames(20*time.Second, client, names...) // a put needs two of them
	id, before := clusterOf(t, r), r.members(client)
	writes := r.load(client, "w", 5*time.Second)
	flags := func(h *host) []string {
		if dirKnown {
			return []string{"--etcd-data-dir", h.handDir()}
		}
		return nil
	}
	for _, h := range []*host{a, b, c} {
		h.start(flags(h)...)
	}
	r.voters(40*time.Second, names...)
	r.eventually(20*time.Second, "a charter of the adopted cluster", func() error {
		c, err := r.charter(firstCharter)
		if err == nil && (c.Seed.Kind != cluster.SeedAdopted || c.Seed.ClusterID != id || len(c.Founders) != 3) {
			t.Fatalf("charter %+v", c)
		}
		return err
	})
	r.eventually(20*time.Second, "status is healthy", func() error {
		if out, _, code := r.quorate("status", "--agent", b.addr+":2378"); code != 0 {
			return fmt.Errorf("exit code %d: %s", code, out)
		}
		return nil
	})
	for n, cmd := range hand {
		rep, err := r.nodes[n].report()
		must(t, err)
		if err := cmd.Process.Signal(syscall.Signal(0)); err != nil || rep.Etcd.Restarts != 0 {
			t.Errorf("etcd of %s: %v, restarts %d", n, err, rep.Etcd.Restarts)
		}
		if dirKnown && rep.Etcd.PID != cmd.Process.Pid {
			t.Errorf("%s has adopted pid %d, not %d", n, rep.Etcd.PID, cmd.Process.Pid)
		}
	}
	if now := r.oneCluster(names...); now != id {
		t.Errorf("cluster %s, before %s", now, id)
	}
	writes.end()
	if failed := writes.tries - len(writes.acked); failed > 1 {
		t.Errorf("%d of %d writes failed during the adoption", failed, writes.tries)
	}
	r.wantAcked(client, writes, "w")

	// An agent's end leaves an etcd alone that was started by hand; so does its next one's,
	// which finds the data stamped.
	for range 2 {
		a.term()
		if err := hand["a"].Process.Signal(syscall.Signal(0)); err != nil {
			t.Fatalf("quorate has stopped an etcd that it did not start: %v", err)
		}
		a.start(flags(a)...)
		r.voters(30*time.Second, names...)
	}

	// Later: a machine is lost, and one of quorate's replaces it.
	c.killAgent()
	must(t, hand["c"].Process.Kill())
	d := r.machine("d", 14)
	d.start()
	r.list("a", "b", "d")
	r.voters(60*time.Second, "a", "b", "d")
	rest := r.client("a", "b", "d")
	r.wantNames(10*time.Second, rest, "a", "b", "d")
	if now := r.members(rest); now["a"].ID != before["a"].ID || now["b"].ID != before["b"].ID {
		t.Errorf("members %v, before %v", now, before)
	}
	r.wantValue(r.client("d"), "before", "yes")
	if now := r.oneCluster("a", "b", "d"); now != id {
		t.Errorf("cluster %s, before %s", now, id)
	}
	r.onlyEpochOne()
	if _, err := net.DialTimeout("tcp", c.addr+":2379", time.Second); err == nil {
		t.Error("the lost machine's etcd answers")
	}
}

// TestAdoptedClusterLosesEveryDisk: no agent has held the data, so an empty disk proves nothing
// until an operator names the members as lost.
func TestAdoptedClusterLosesEveryDisk(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	hand := r.byHand(a, b, c)
	r.put(r.client(abc...), "before", "yes")
	startAll(a, b, c)
	r.voters(40*time.Second, abc...)
	a.statusSays("cluster test +healthy")
	r.backup(a)
	for _, h := range []*host{a, b, c} {
		h.killAgent()
	}
	for _, cmd := range hand {
		must(t, cmd.Process.Kill())
	}
	wipeAll(a, b, c)
	startAll(a, b, c)
	for _, h := range []*host{a, b, c} {
		h.says(20*time.Second, "an adopted member's data may be in another directory")
	}
	r.onlyEpochOne()
	r.does("recover", "--lost", "a,b,c", "--yes", a.agentFlag())
	r.voters(60*time.Second, abc...)
	r.wantValue(r.client(abc...), "before", "yes")
}

// TestFoundBesideEtcd: a firewall lets only the etcds of a cluster through that was
// started by hand, and new machines are listed beside it. None of them founds
// another, not even the one that starts last and finds enough others waiting.
func TestFoundBesideEtcd(t *testing.T) {
	t.Parallel()
	for name, secure := range map[string]bool{"in plain text": false, "with TLS": true} {
		t.Run(name, func(t *testing.T) { foundBesideEtcd(t, secure) })
	}
}

func foundBesideEtcd(t *testing.T, secure bool) {
	r := newRig(t)
	a, b, c := r.trio()
	newcomers := []*host{r.machine("d", 14), r.machine("e", 15), r.machine("f", 16)}
	r.list("a", "b", "c", "d", "e", "f")
	var encrypted []string
	if secure {
		ca := newAuthority(t)
		addrs := []string{"127.0.0.1"} // etcd holds a peer's certificate against where it comes from
		for _, h := range r.nodes {
			addrs = append(addrs, h.addr)
		}
		ca.issue("node", 10, addrs...)
		for _, of := range []string{"", "peer-"} { // etcd's flags are quorate's
			encrypted = append(encrypted, "--"+of+"cert-file", ca.file("node"), "--"+of+"key-file", ca.file("node-key"), "--"+of+"trusted-ca-file", ca.file("ca"), "--"+of+"client-cert-auth")
		}
		r.secure = ca.client("node")
	}
	r.byHandWith(encrypted, a, b, c)
	r.put(r.client("a", "b", "c"), "old", "yes")
	for _, h := range []*host{a, b, c} {
		neverAccepts(t, h.addr, 2378)
	}
	for _, h := range newcomers {
		h.start(encrypted...)
		r.eventually(20*time.Second, h.name+" sees the etcds", func() error {
			if !strings.Contains(h.log(), "code=peer_unmanaged_etcd") {
				return errors.New("not yet")
			}
			return nil
		})
	}
	last := time.Now()
	r.eventually(20*time.Second, "nobody waits for others any more", func() error {
		if c, err := r.charter(firstCharter); err == nil {
			t.Fatalf("%s has founded %v beside the cluster that runs", c.By, c.Founders)
		}
		if time.Since(last) < 8*time.Second { // twice the founding wait
			return errors.New("not yet")
		}
		return nil
	})
}

// clusterOf asks etcd itself for its cluster's id.
func clusterOf(t *testing.T, r *rig) cluster.ClusterID {
	t.Helper()
	ctx, cancel := brief()
	defer cancel()
	list, err := r.client("a").MemberList(ctx)
	must(t, err)
	return cluster.ClusterID(list.Header.ClusterId)
}
