package state

import (
	"context"
	"errors"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

type fullStore struct{ ledger.Store }

func (fullStore) Create(context.Context, string, []byte) error {
	return errors.New("no space left on device")
}

// TestStartOnAFullStore: only the leader reads a store that it could not test, and no epoch may begin on it.
func TestStartOnAFullStore(t *testing.T) {
	ctx := t.Context()
	st, err := store.Open(ctx, "mem://full-"+node.Nonce(), "test")
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	c, err := ledger.Open(st, "test").WriteCharter(ctx, cluster.Charter{Cluster: "test", Epoch: 1, Nonce: "n", By: "a"})
	if err != nil {
		t.Fatal(err)
	}
	b := remote(st)
	b.ledger = ledger.Open(fullStore{st}, "test")
	passAs := func(leader bool) plan.Ledger {
		stamp := b.Stamp(c)
		b.Publish(&node.Snapshot{Report: cluster.Report{Keeper: leader}, Observation: plan.Observation{Disk: cluster.Disk{State: cluster.DiskData, Stamp: &stamp}}})
		b.pass(ctx)
		return b.Facts()
	}
	if f := passAs(false); !f.Charter.Unknown() || !b.isFailing() {
		t.Errorf("a follower knows %+v", f)
	}
	if f := passAs(true); !f.Charter.Known() || f.Lock.Unknown() || f.Unfit == "" || !b.isFailing() {
		t.Errorf("the leader knows %+v", f)
	}
	if f := passAs(false); f.Unfit == "" {
		t.Error("the former leader trusts the store")
	}
	b.ledger = ledger.Open(st, "test")
	if f := passAs(false); f.Unfit != "" || b.isFailing() {
		t.Errorf("with free space it knows %+v", f)
	}
}
