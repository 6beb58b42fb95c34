package backups

import (
	"context"
	"errors"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

func TestOmittedRecipient(t *testing.T) {
	st, err := store.Open(t.Context(), "file://"+t.TempDir(), "test")
	if err != nil {
		t.Fatal(err)
	}
	dir, omitted := t.TempDir(), seal.Keys{Omitted: seal.Omitted{Recipient: true}, Guarded: true}
	take := func(context.Context, string, backup.Meta) (cluster.Backup, error) {
		return cluster.Backup{}, nil
	}
	for _, start := range []struct { // of one node, in this order
		name    string
		keys    seal.Keys
		other   string // another member's recipients
		newest  cluster.Backup
		refuses bool
	}{
		{name: "there never were keys", keys: omitted, other: noRecipients},
		{name: "another member has just got keys, and stored nothing yet", keys: omitted, other: "1234"},
		{name: "the newest snapshot is encrypted", keys: omitted, newest: cluster.Backup{Key: "k", Encryption: "age"}, refuses: true},
		{name: "with a recipient", keys: seal.Keys{Recipients: []string{"age1"}}},
		{name: "omitted, and the store is lost", keys: omitted, refuses: true},
		{name: "after one more restart, with --insecure", keys: seal.Keys{Omitted: omitted.Omitted}, refuses: true},
		{name: "turned off", keys: seal.Keys{Guarded: true}},
		{name: "omitted after that", keys: omitted},
	} {
		bs := New(node.New(node.Config{DataDir: dir}), Parts{Vault: node.Vault{Store: st, Seal: seal.New(start.keys)}, Take: take})
		bs.recallProtection()
		bs.readProtection(t.Context())
		bs.hearProtection(plan.Observation{Reports: []cluster.Report{{Disk: cluster.Disk{State: cluster.DiskData}, Recipients: start.other}}}, start.newest)
		if _, err := bs.Take(t.Context(), "", backup.Meta{}); errors.Is(err, control.ErrRefused) != start.refuses {
			t.Errorf("%s: %v", start.name, err)
		}
	}
}
