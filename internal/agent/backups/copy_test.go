package backups

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// atRevision is a member of which one can take a backup that nobody restores.
type atRevision int64

func (atRevision) Healthy(context.Context) error { return nil }

func (r atRevision) Status(context.Context) (cluster.EtcdState, error) {
	return cluster.EtcdState{Revision: int64(r), Applied: uint64(r), Version: "3.6.0"}, nil
}

func (r atRevision) KeyCount(context.Context, int64) (int64, error) { return 1, nil }

func (r atRevision) Snapshot(context.Context) (io.ReadCloser, error) {
	db := make([]byte, 4096)
	sum := sha256.Sum256(db)
	return io.NopCloser(bytes.NewReader(append(db, sum[:]...))), nil
}

// copying is an agent with two stores, and a way to take backups into the first.
func copying(t *testing.T) (a *Backups, take func(revision int64) cluster.Backup) {
	open := func() *store.Store {
		st, err := store.Open(t.Context(), "file://"+t.TempDir(), "rig")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { st.Close() })
		return st
	}
	a = bare(t, node.Config{}, Parts{Vault: node.Vault{Store: open()}, Copy: open()})
	a.Publish(&node.Snapshot{})
	return a, func(rev int64) cluster.Backup {
		b, err := new(backup.Live).Take(t.Context(), atRevision(rev), a.Store, backup.Meta{Cluster: "rig", Epoch: 1, By: "a", Now: time.Now()})
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
}

// TestCopyKeepsTheProven: what was proven last stays in the copy, though the first store
// has lost it.
func TestCopyKeepsTheProven(t *testing.T) {
	a, take := copying(t)
	proven, _, newest := take(1), take(2), take(3)
	if err := a.copier.copyOnce(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	if err := backup.Prune(t.Context(), a.Store, []cluster.Backup{proven}); err != nil {
		t.Fatal(err)
	}
	a.proofs.restored(proven.Key)
	a.SetRetention(plan.Retention{Last: 1})
	if err := a.copier.copyOnce(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	a.leads()
	a.newUpkeepRunners().ofCopy.Poll(t.Context())
	left, _, err := backup.List(t.Context(), a.Copy)
	if err != nil || len(left) != 2 || left[0].Key != newest.Key || left[1].Key != proven.Key {
		t.Errorf("the copy holds %v, %v", left, err)
	}
}

// TestSnapshotReturnsFromTheCopy: every comparison brings back a snapshot that only the copy received.
func TestSnapshotReturnsFromTheCopy(t *testing.T) {
	a, take := copying(t)
	take(1)
	a.Publish(&node.Snapshot{Observation: plan.Observation{Ledger: plan.Ledger{Charter: cluster.Known(cluster.Charter{Epoch: 1})}}})
	b, err := new(backup.Live).Take(t.Context(), atRevision(2), a.Copy, backup.Meta{Cluster: "rig", Epoch: 1, By: "a", Now: time.Now()})
	if err := errors.Join(err, a.copier.copyOnce(t.Context(), false)); err != nil {
		t.Fatal(err)
	}
	if err := backup.Verify(t.Context(), a.Store, b); err != nil {
		t.Error(err)
	}
}

// TestCopyPrunesWhateverFails: where a backup cannot be copied, for it is damaged or
// the copy is full, what retention lets go leaves the copy all the same.
func TestCopyPrunesWhateverFails(t *testing.T) {
	a, take := copying(t)
	take(1)
	newest := take(2)
	if err := a.copier.copyOnce(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	damaged := take(3)
	if err := a.Store.Put(t.Context(), damaged.Object, []byte("rotten")); err != nil {
		t.Fatal(err)
	}
	a.SetRetention(plan.Retention{Last: 1})
	if err := a.copier.copyOnce(t.Context(), true); !errors.Is(err, backup.ErrDamaged) {
		t.Error(err)
	}
	a.leads()
	a.newUpkeepRunners().ofCopy.Poll(t.Context())
	left, _, err := backup.List(t.Context(), a.Copy)
	if err != nil || len(left) != 1 || left[0].Key != newest.Key {
		t.Errorf("the copy holds %v, %v", left, err)
	}
}
