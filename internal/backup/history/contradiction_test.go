package history

import (
	"context"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestRestoreWithoutWAL(t *testing.T) {
	tip := Tip{Snapshot: cluster.Backup{BackupOnly: true, Revision: 100, Index: 200, Term: 5}}
	for name, c := range map[string]struct {
		now      cluster.EtcdState
		restored bool
	}{
		"idle":             {cluster.EtcdState{Revision: 100, Applied: 200, Term: 5}, false},
		"many writes":      {cluster.EtcdState{Revision: 5e6 + 100, Applied: 5e6 + 200, Term: 6}, false},
		"a lower revision": {cluster.EtcdState{Revision: 99, Applied: 300, Term: 5}, true},
		"a lower term":     {cluster.EtcdState{Revision: 150, Applied: 300, Term: 2}, true},
		"a bump":           {cluster.EtcdState{Revision: 1e6, Applied: 300, Term: 5}, true},
	} {
		r, err := tip.Compare(t.Context(), Member{State: c.now, Current: func(context.Context) (cluster.EtcdState, error) { return c.now, nil }})
		if err != nil || (r.Diverged != "") != c.restored {
			t.Errorf("%s: %q, %v", name, r.Diverged, err)
		}
	}
}
