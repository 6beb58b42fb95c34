//go:build integration

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestLeaderPlacement: leadership that is moved to the smaller region returns, and no request
// fails at the members of either region.
func TestLeaderPlacement(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	w := newWAN(t, 3, 2)
	w.forms()
	w.eventually(20*time.Second, "status names the region that cannot be lost", func() error {
		if out, _, _ := w.quorateIn(2, "status", "--agent", w.nodes["d"].addr); !strings.Contains(out, "can lose any zone  cannot lose region r1\n") {
			return fmt.Errorf("status:\n%s", out)
		}
		return nil
	})

	w.command("pause", "--for", "1h", "--reason", "test") // the move by hand holds no requests, so the load starts after it
	w.moveLeader("d", w.names()...)
	f := startTrafficBy(t, 50, 50, w.clientConfig(1, w.names()...))
	w.command("resume")
	w.awaitLeader(w.names(1), w.names()...)
	f.mustHaveServed(50)
	for _, n := range w.names(2) {
		log, err := os.ReadFile(filepath.Join(w.dir, n+".log"))
		must(t, err)
		t.Logf("%s: %s", n, regexp.MustCompile(`leadership transfer ended.*|did not pause.*`).FindAll(log, -1))
	}
}

// command runs an operator's command against a's agent.
func (w *wan) command(args ...string) {
	w.t.Helper()
	if out, errOut, code := w.quorateIn(1, append(args, "--agent", w.nodes["a"].addr)...); code != 0 {
		w.t.Fatalf("quorate %s: exit code %d: %s%s", args[0], code, out, errOut)
	}
}

// etcdLeader asks the etcd of these hosts which of them leads.
func (w *wan) etcdLeader(ctx context.Context, names []string) (leader string, ids map[string]uint64, err error) {
	c, ids := w.client(names...), map[string]uint64{}
	defer c.Close()
	for _, n := range names {
		s, err := c.Status(ctx, w.nodes[n].url(2379))
		if err != nil {
			return "", nil, err
		}
		if ids[n] = s.Header.MemberId; s.Leader == ids[n] {
			leader = n
		}
	}
	if leader == "" {
		return "", nil, fmt.Errorf("none of %v leads", names)
	}
	return leader, ids, nil
}

// moveLeader does what `etcdctl move-leader` does, among these members.
func (w *wan) moveLeader(to string, members ...string) {
	w.t.Helper()
	w.eventually(20*time.Second, "moving leadership to "+to, func() error {
		ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Second)
		defer cancel()
		leader, ids, err := w.etcdLeader(ctx, members)
		if err == nil && leader != to {
			_, err = w.client(leader).MoveLeader(ctx, ids[to])
		}
		return err
	})
}

// awaitLeader waits until one of the wanted hosts leads these members.
func (w *wan) awaitLeader(wanted []string, members ...string) time.Duration {
	w.t.Helper()
	return w.eventually(time.Minute, fmt.Sprintf("a leader among %v", wanted), func() error {
		ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Second)
		defer cancel()
		leader, _, err := w.etcdLeader(ctx, members)
		if err == nil && !slices.Contains(wanted, leader) {
			err = fmt.Errorf("%s leads", leader)
		}
		return err
	})
}

// TestWANFaults checks the rig: the delay, and that a cut and a power cut reach members and stores.
func TestWANFaults(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	w := newWAN(t, 1, 0)
	w.forms()
	near, far := w.clientIn(1, "a"), w.clientIn(2, "a")
	w.put(far, "k", "v")
	began := time.Now()
	if w.wantValue(far, "k", "v"); time.Since(began) < 2*wanDelay {
		t.Errorf("a request from another region took %s", time.Since(began))
	}
	unreachable := func() {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := far.Get(ctx, "k"); err == nil {
			t.Error("region 2 reaches a member in region 1")
		}
		probe := slices.Concat(w.operators[2].way, []string{"timeout", "1", "bash", "-c", "exec 3<>/dev/tcp/" + wanAddr(1, wanStore) + "/9000"})
		if exec.Command(probe[0], probe[1:]...).Run() == nil {
			t.Error("region 2 reaches the store of region 1")
		}
	}
	reachable := func() {
		t.Helper()
		w.wantValue(far, "k", "v")
		if _, errOut, code := w.quorateIn(2, "backup", "list", "--cluster", "test", "--store", w.storeURL(1)); code != 0 {
			t.Errorf("listing region 1's backups from region 2: %s", errOut)
		}
	}
	reachable()
	w.cut(1, 2)
	w.put(near, "during", "the cut")
	unreachable()
	w.heal()
	reachable()
	w.powerOff(1)
	unreachable()
	w.powerOn(1)
	reachable()
}
