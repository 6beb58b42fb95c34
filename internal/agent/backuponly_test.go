package agent

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// TestBackupOnlyRefusesTheUnlisted goes around the planner, as a future mistake might.
func TestBackupOnlyRefusesTheUnlisted(t *testing.T) {
	a := &Agent{node: node.New(node.Config{BackupOnly: true})}
	for _, s := range []plan.Step{plan.StopEtcd{}, plan.AdoptData{}, plan.Compact{}, plan.WriteCharter{}} {
		if a.allows(s) == nil {
			t.Errorf("%s is allowed", s)
		}
	}
	if err := a.AllowsOrder("/v1/future"); !errors.Is(err, control.ErrRefused) {
		t.Errorf("an unknown order: %v", err)
	}

	dial := func(endpoint string) *etcd.Client { return etcd.Dial(endpoint, etcd.TLSFiles{}, etcd.Credentials{}) }
	c := backupParts(Options{}, Parts{Dial: dial}).Dial("unix://" + t.TempDir() + "/none")
	defer c.Close()
	ctx, cancel := context.WithTimeout(withKeyWrites(t.Context()), time.Minute)
	defer cancel()
	_, compacted := c.Compact(ctx, 1)
	for i, err := range []error{compacted, c.Remove(ctx, 1), c.Defragment(ctx), allowRequest(t.Context(), pb.KV_Txn_FullMethodName)} {
		if err == nil || !strings.Contains(err.Error(), errBackupOnly.Error()) {
			t.Errorf("request %d: %v", i, err)
		}
	}
}
