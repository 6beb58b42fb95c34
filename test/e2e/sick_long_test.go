//go:build integration && long

package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

func TestSmallMTUVariants(t *testing.T) {
	t.Parallel()
	t.Run("five members", func(t *testing.T) { wire(newProtectedRig(t), 5).leavesSmallMTU(t) })
	t.Run("external etcd", func(t *testing.T) {
		wire(newProtectedRig(t, "--etcd", etcdbin.Etcd(t, etcdbin.V35)), 3).leavesSmallMTU(t)
	})
	t.Run("plain text", func(t *testing.T) { wire(newRig(t, "--insecure"), 3).leavesSmallMTU(t) })
	t.Run("paused", func(t *testing.T) {
		w := wire(newProtectedRig(t), 3)
		w.does("pause", "--for", "1h", "--reason", "test", "--agent", w.nodes["b"].addr)
		w.statusSays("c", "paused until")
		w.shrinkMTU("a")
		w.eventually(time.Minute, "b is not ready", func() error {
			if w.putLarge("b") == nil || w.nodes["b"].ready() == nil {
				return errors.New("it is")
			}
			return nil
		})
		w.statusSays("c", "can lose none", "a has a bad link")
		w.ledByOneOf("a")
	})
}

// drop makes the host drop the packets from other hosts that match the nftables expression.
func (h *host) drop(match string) {
	h.execute("nft", "add table ip t; add chain ip t i { type filter hook input priority 0; }; add rule ip t i iifname eth0 ip saddr != "+h.r.net+".1 "+match+" drop")
}

// TestBadLinks: every fault is in one direction only.
func TestBadLinks(t *testing.T) {
	t.Parallel()
	const some = " numgen random mod 100 < 15"
	t.Run("loss to the leader", func(t *testing.T) {
		w := wire(newProtectedRig(t), 3)
		w.nodes["a"].drop(some)
		w.statusSays(w.ledByOneOf("b", "c"), "a has a bad link", "lost or late")
	})
	t.Run("large packets from the leader", func(t *testing.T) {
		w := wire(newProtectedRig(t), 3)
		for _, name := range []string{"b", "c"} {
			w.nodes[name].drop("ip saddr " + w.nodes["a"].addr + " meta length > 1450")
		}
		_ = w.putLarge("b") // it blocks the log streams
		w.statusSays(w.ledByOneOf("b", "c"), "a has a bad link", "large")
		w.eventually(time.Minute, "a write", func() error { return w.putLarge("b") })
	})
	t.Run("leader cut from one follower", func(t *testing.T) {
		w := wire(newProtectedRig(t), 3)
		w.nodes["b"].drop("ip saddr " + w.nodes["a"].addr)
		w.statusSays(w.ledByOneOf("c"), "b has a bad link: packets between it and a are dropped")
		w.eventually(time.Minute, "a write through b", func() error { return w.putLarge("b") })
	})
	t.Run("loss to a follower", func(t *testing.T) {
		w := wire(newProtectedRig(t), 3)
		w.nodes["c"].drop(some)
		w.statusSays("a", "c has a bad link", "lost or late")
		if w.nodes["a"].hasDecided("leader_bad_link") {
			t.Error("leadership was transferred")
		}
	})
}

// TestLeaderDiskSlowerThanOthers: 300 ms are far below an election timeout.
func TestLeaderDiskSlowerThanOthers(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	disk := r.mountSlow(a.dataDir())
	startAll(a, b, c)
	r.voters(time.Minute, "a", "b", "c")
	r.leads(a)
	f := startTraffic(t, 50, 50, nil, a.url(2379), b.url(2379), c.url(2379))
	disk.takes.Store(int64(300 * time.Millisecond))
	took := r.eventually(2*time.Minute, "leadership leaves the slow disk", func() error {
		if r.leader("a", "b", "c") == a {
			return errors.New("it has not")
		}
		return nil
	})
	t.Logf("leadership left after %s", took.Round(100*time.Millisecond))
	f.end()
	b.statusSays(`a is slow: an fsync takes 3\d\dms, against \w+ on [bc], \w+ on [bc]`)
	if !a.hasDecided("leader_slow") {
		t.Error("leadership moved for another reason")
	}
}

// TestLeaderShortOfCPU: the leader's etcd runs for 20 ms in every 400. Its disk is fine.
func TestLeaderShortOfCPU(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	startAll(a, b, c)
	r.voters(time.Minute, "a", "b", "c")
	r.leads(a)
	ctx, cancel := context.WithCancel(t.Context())
	var throttle sync.WaitGroup
	defer throttle.Wait()
	defer cancel()
	pid := a.etcdPID()
	throttle.Go(func() {
		for ctx.Err() == nil && syscall.Kill(pid, syscall.SIGSTOP) == nil {
			time.Sleep(380 * time.Millisecond)
			_ = syscall.Kill(pid, syscall.SIGCONT) // the next stop fails too
			time.Sleep(20 * time.Millisecond)
		}
	})
	r.eventually(2*time.Minute, "leadership leaves the starved member", func() error {
		if r.leader("a", "b", "c") == a {
			return errors.New("it has not")
		}
		return nil
	})
	r.put(r.client("b", "c"), "k", "v")
	b.statusSays(`a is slow: its etcd may be short of CPU`)
	if !a.hasDecided("leader_slow") {
		t.Error("leadership moved for another reason")
	}
}

var saturateFor = flag.Duration("saturate", 10*time.Minute, "how long TestSaturatedClusterKeepsLeader writes")

// TestSaturatedClusterKeepsLeader: clients write as fast as the cluster lets them. That makes
// every member slow and the leader the busiest, which is no reason for a transfer.
func TestSaturatedClusterKeepsLeader(t *testing.T) {
	r := newRig(t, "--etcd-flags=--auto-compaction-mode=revision --auto-compaction-retention=10000 --quota-backend-bytes=8589934592")
	a, b, c := r.trio()
	startAll(a, b, c)
	r.voters(time.Minute, "a", "b", "c")
	ctx, cancel := context.WithTimeout(t.Context(), *saturateFor)
	defer cancel()
	var writers sync.WaitGroup
	var acked atomic.Int64
	for _, name := range []string{"a", "b", "c"} {
		client := r.client(name)
		for i := range 200 {
			writers.Go(func() {
				for ctx.Err() == nil {
					if _, err := client.Put(ctx, fmt.Sprint(name, i), strings.Repeat("x", 100)); err == nil {
						acked.Add(1)
					}
				}
			})
		}
	}
	writers.Wait()
	t.Logf("%d writes in %s", acked.Load(), *saturateFor)
	if acked.Load() < 600 {
		t.Error("the cluster was not under load")
	}
	for _, h := range []*host{a, b, c} {
		for line := range strings.Lines(h.log()) {
			if strings.Contains(line, "leadership transfer ended") || strings.Contains(line, "code=leader_") && !strings.Contains(line, "no_successor") {
				t.Errorf("%s: %s", h.name, line)
			}
		}
		if s, err := h.status(); err != nil || s.State == control.NoQuorum {
			t.Errorf("%s: %s, %v", h.name, s.Reason, err)
		}
	}
}
