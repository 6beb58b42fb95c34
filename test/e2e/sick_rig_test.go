//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// wired is a cluster in which each host has its own network namespace, and a leads.
type wired struct {
	*rig
	bridge  string
	names   []string
	clients map[string]*clientv3.Client
}

var bridges atomic.Int32

func wire(r *rig, size int) wired {
	r.t.Helper()
	w := wired{rig: r, names: strings.Split("abcde"[:size], ""), clients: map[string]*clientv3.Client{}}
	for i, name := range w.names {
		r.machine(name, 11+i)
	}
	own, n := network[strings.LastIndexByte(network, '.')+1:], bridges.Add(1)
	w.bridge = fmt.Sprintf("sick%sx%d", own, n)
	r.apart(w.bridge, fmt.Sprintf("10.%d.%s", 200+n%30, own))
	r.list(w.names...)
	for _, name := range w.names {
		h := r.nodes[name]
		h.execute("ip", "link", "set", "eth0", "gso_max_segs", "1") // or faults would see no single packets
		h.start("--size", fmt.Sprint(size))
		w.clients[name] = r.client(name)
	}
	r.eventually(2*time.Minute, "a healthy cluster", func() error { return r.succeeds("status", "--agent", r.nodes["a"].addr) })
	r.eventually(time.Minute, "a leads", func() error {
		leader, _ := w.leaderAndTerm()
		if leader == "a" {
			return nil
		}
		if leader != "" {
			ctx, cancel := brief()
			defer cancel()
			_, _ = w.clients[leader].MoveLeader(ctx, uint64(r.members(w.clients["a"])["a"].ID)) // the next look tells
		}
		return errors.New("it does not")
	})
	r.eventually(time.Minute, "every agent follows a", func() error { return r.succeeds("status", "--agent", r.nodes["a"].addr) })
	return w
}

// execute runs a program on the host.
func (h *host) execute(args ...string) {
	h.r.t.Helper()
	args = slices.Concat(h.way, args)
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		h.r.t.Fatalf("%v: %v %s", args, err, out)
	}
}

// leaderAndTerm asks etcd, because an agent's report may be too large to arrive.
func (w wired) leaderAndTerm() (leader string, term uint64) {
	for name, c := range w.clients {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		if s, err := c.Status(ctx, c.Endpoints()[0]); err == nil && s.Leader == s.Header.MemberId && s.RaftTerm > term {
			leader, term = name, s.RaftTerm
		}
		cancel()
	}
	return leader, term
}

// ledByOneOf waits until one of these hosts leads.
func (w wired) ledByOneOf(names ...string) (leader string) {
	w.t.Helper()
	took := w.eventually(2*time.Minute, "leadership moves", func() error {
		if leader, _ = w.leaderAndTerm(); !slices.Contains(names, leader) {
			return fmt.Errorf("%q leads", leader)
		}
		return nil
	})
	w.t.Logf("%s leads after %s", leader, took.Round(100*time.Millisecond))
	return leader
}

// statusSays waits until `quorate status` on the host prints every text.
func (w wired) statusSays(name string, texts ...string) {
	w.t.Helper()
	w.eventually(2*time.Minute, "status names the cause", func() error {
		out, errOut, _ := w.quorate("status", "--agent", w.nodes[name].addr)
		if slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			time.Sleep(500 * time.Millisecond)
			return errors.New(out + errOut)
		}
		return nil
	})
}

// shrinkMTU makes the bridge drop the host's large packets, in both directions and without ICMP.
func (w wired) shrinkMTU(name string) {
	w.t.Helper()
	for _, args := range [][]string{{w.bridge + "v" + name, "mtu", "1400"}, {w.bridge, "mtu", "1500", "gso_max_segs", "1"}} {
		if out, err := exec.Command("ip", append([]string{"link", "set"}, args...)...).CombinedOutput(); err != nil {
			w.t.Fatalf("ip link set %v: %v %s", args, err, out)
		}
	}
}

// putLarge writes a value that needs several packets.
func (w wired) putLarge(through string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	_, err := w.clients[through].Put(ctx, "large", strings.Repeat("x", 4000))
	return err
}

// leavesSmallMTU blocks the leader's log streams with one large write, which Raft never gets past by itself.
func (w wired) leavesSmallMTU(t *testing.T) {
	ids := w.members(w.clients["b"])
	w.shrinkMTU("a")
	if w.putLarge("b") == nil {
		t.Fatal("a large write passes the fault")
	}
	leader := w.ledByOneOf(w.names[1:]...)
	for _, name := range w.names[1:] {
		w.eventually(time.Minute, "a write through "+name, func() error { return w.putLarge(name) })
	}
	w.statusSays(leader, "a has a bad link", "large", map[int]string{3: "can lose none", 5: "can lose 1"}[len(w.names)])
	w.unchanged(ids, leader)
}
