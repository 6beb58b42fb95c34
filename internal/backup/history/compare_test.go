package history

import (
	"context"
	"testing"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

func TestCompareOutlastsTheEpoch(t *testing.T) {
	tip := Tip{Segment: chain.Header{ClusterID: 1, First: 90, Last: 100}}
	for id, diverges := range map[cluster.ClusterID]bool{1: true, 2: false} {
		current := func(context.Context) (cluster.EtcdState, error) {
			return cluster.EtcdState{ClusterID: id, Applied: 7}, nil
		}
		r, err := tip.Compare(t.Context(), Member{State: cluster.EtcdState{ClusterID: 1, Applied: 80}, Current: current})
		if (r.Diverged != "") != diverges || (err == nil) != diverges {
			t.Errorf("the member is now in cluster %s: diverged %q, error %v", id, r.Diverged, err)
		}
	}
}
