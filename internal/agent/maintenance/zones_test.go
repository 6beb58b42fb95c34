package maintenance

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

func TestUnmatchedZones(t *testing.T) {
	o := plan.Observation{Etcd: cluster.Known(cluster.EtcdState{Healthy: true, MemberID: 1, Leader: 1}), Process: plan.Process{Running: true},
		Members: cluster.Known([]cluster.Member{{ID: 1}}), View: cluster.Known(cluster.View{Peers: []cluster.Peer{{Zone: "z", Region: "r"}}})}
	for zone, warns := range map[string]bool{"z": false, "r": false, "typo": true} {
		if o.Settings.LeaderZones = []string{"other", zone}; (unmatchedZones(o) != nil) != warns {
			t.Errorf("%s: %v", zone, unmatchedZones(o))
		}
	}
}
