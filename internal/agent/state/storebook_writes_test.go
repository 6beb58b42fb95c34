package state

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

type quotaStore struct {
	ledger.Store
	refusal error
}

func (s *quotaStore) CheckWrites(context.Context) error { return s.refusal }

// TestLeaderReportsRefusedWrites: reads succeed all the while, and nothing needs a write.
func TestLeaderReportsRefusedWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		st, err := store.Open(ctx, "mem://quota-"+node.Nonce(), "test")
		if err != nil {
			t.Fatal(err)
		}
		defer st.Close()
		b, records := remote(st), &quotaStore{Store: st}
		b.ledger = ledger.Open(records, "test")
		c, err := b.ledger.WriteCharter(ctx, cluster.Charter{Cluster: "test", Epoch: 1, Nonce: "n", By: "a"})
		if err != nil {
			t.Fatal(err)
		}
		stamp, quota := b.Stamp(c), errors.New("exceeded quota")
		for i, step := range []struct {
			leads, reported bool
			refusal         error
		}{{true, false, nil}, {true, true, quota}, {true, false, nil}, {true, true, quota}, {false, false, quota}} {
			records.refusal = step.refusal
			b.Publish(&node.Snapshot{Report: cluster.Report{Keeper: step.leads}, Observation: plan.Observation{
				Etcd: cluster.Known(cluster.EtcdState{Healthy: true}), Disk: cluster.Disk{State: cluster.DiskData, Stamp: &stamp}}})
			for range time.Minute / retryPace {
				time.Sleep(retryPace)
				b.pass(ctx)
			}
			if why, _ := b.Trouble(); strings.Contains(why, "cannot be written: exceeded quota") != step.reported {
				t.Errorf("step %d: %q", i, why)
			}
		}
	})
}
