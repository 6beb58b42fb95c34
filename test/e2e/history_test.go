//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/tier"
)

// TestRestoresAreRealStates writes, backs up, saves the disk and returns to any saved copy, in
// a seeded order. Every restore must be a state that the cluster had, and a restore of
// everything must be the present one.
func TestRestoresAreRealStates(t *testing.T) {
	t.Parallel()
	for seed := range tier.Pick[uint64](1, 20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { playReverts(t, rand.New(rand.NewPCG(seed, 17))) })
	}
}

func playReverts(t *testing.T, random *rand.Rand) {
	r := newRig(t)
	hosts, names := r.backedUp(1)
	a := hosts[0]
	had := map[string]bool{}
	look := func(c *clientv3.Client) (state string) {
		r.eventually(10*time.Second, "reading all keys", func() error {
			ctx, cancel := brief()
			defer cancel()
			got, err := c.Get(ctx, "", clientv3.WithPrefix())
			if err == nil {
				state = fmt.Sprint(got.Kvs)
			}
			return err
		})
		return state
	}
	var cuts []string
	var present string
	for round := range 6 {
		stopAll(a)
		copyDisk(t, fmt.Sprint(a.dataDir(), round), a.dataDir())
		copyDisk(t, a.dataDir(), fmt.Sprint(a.dataDir(), random.IntN(round+1)))
		r.startUnchecked(a)
		r.voters(40*time.Second, names...)
		client := r.client("a")
		had[look(client)] = true
		for i := range 1 + random.IntN(30) {
			r.put(client, fmt.Sprint("k", random.IntN(40)), fmt.Sprint(round, "/", i))
			present = look(client)
			if had[present] = true; random.IntN(20) == 0 {
				r.backupOnceEpochIsKnown(a)
			}
		}
		r.eventually(20*time.Second, "the present state is stored", func() error {
			if state := r.restoredState(look); !had[state] {
				t.Fatalf("round %d restores a state that never existed: %s", round, state)
			} else if state != present {
				return errors.New("an earlier one is")
			}
			return nil
		})
		cuts = append(cuts, "history=1/"+a.metric("quorate_backup_history"))
	}
	if cuts = slices.Compact(cuts); len(cuts) < 3 {
		t.Errorf("too few reverts: %v", cuts)
	}
	for _, cut := range cuts[max(0, len(cuts)-4):] {
		if state := r.restoredState(look, "--at", cut); !had[state] {
			t.Errorf("%s restores a state that never existed: %s", cut, state)
		}
	}
}

// backupOnceEpochIsKnown takes a snapshot as early as possible after the store has come back.
// The agent refuses until it has read the ledger again.
func (r *rig) backupOnceEpochIsKnown(h *host) {
	r.t.Helper()
	r.eventually(10*time.Second, "a snapshot", func() error {
		_, errOut, code := r.quorate("backup", "create", h.agentFlag())
		if code == 0 {
			return nil
		}
		if !strings.Contains(errOut, "the store has not been read yet") && !strings.Contains(errOut, "the store has not shown yet") {
			r.t.Fatalf("backup create: exit code %d: %s", code, errOut)
		}
		return errors.New(errOut)
	})
}

// restoredState serves a restore from a plain etcd and reads it. A restore is refused for a moment
// while a snapshot's data is stored and its manifest is not.
func (r *rig) restoredState(read func(*clientv3.Client) string, flags ...string) string {
	h, dir := r.machine("restored", 30), r.t.TempDir()
	r.eventually(10*time.Second, "a restore", func() error {
		if _, errOut, code := r.quorate(append([]string{"restore", "--to", dir}, r.storeFlags(flags)...)...); code != 0 {
			return errors.New(errOut)
		}
		return nil
	})
	cmd := h.runEtcd("default", dir)
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	return read(r.client(h.name))
}
