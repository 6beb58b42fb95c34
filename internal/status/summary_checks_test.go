package status

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// TestOneAgentChecksTheOthers has an agent with --backup-only on a alone.
func TestOneAgentChecksTheOthers(t *testing.T) {
	const serves, lacksLeader, refused, silent, hidden = cluster.CheckServes, cluster.CheckLeaderless, cluster.CheckRefused, cluster.CheckSilent, cluster.CheckHidden
	down, leaderless := cluster.EtcdState{}, cluster.EtcdState{Running: true, MemberID: 1}
	healthy := cluster.EtcdState{Running: true, Healthy: true, MemberID: 1, Leader: 1}
	none, some := new(time.Duration), new(time.Minute)
	for name, row := range map[string]struct {
		a         cluster.EtcdState
		b, c      cluster.CheckResult
		unshipped *time.Duration
		want      string
		stopped   bool
	}{
		"the others take writes":    {down, serves, serves, some, "degraded not_backed_up: healthy, healthy", true},
		"the others are idle":       {down, serves, serves, none, "degraded not_backed_up: healthy, healthy", false},
		"one proves the quorum":     {leaderless, serves, silent, some, "degraded not_backed_up: healthy, not checked", true},
		"before the first check":    {leaderless, "", "", nil, "degraded not_backed_up: not checked, not checked", true},
		"silence proves nothing":    {down, silent, silent, nil, "degraded not_backed_up: not checked, not checked", true},
		"the others run unseen":     {leaderless, hidden, hidden, nil, "degraded not_backed_up: not checked, not checked", true},
		"a majority is down":        {down, refused, silent, nil, "no quorum no_leader: down, not checked", false},
		"it fails after writes":     {down, refused, lacksLeader, some, "no quorum no_leader: down, no leader", true},
		"alone without a leader":    {leaderless, silent, silent, nil, "no quorum no_leader: not checked, not checked", false},
		"client ports are closed":   {healthy, hidden, hidden, none, "healthy : not checked, not checked", false},
		"one of those members dies": {healthy, hidden, refused, none, "degraded voters_unhealthy: not checked, down", false},
	} {
		reports, members := abc(at("a", func(r *cluster.Report) {
			r.BackupOnly, r.Etcd, r.Keeper, r.Unshipped = true, row.a, row.a.Healthy, row.unshipped
			r.Log, r.Backup = &cluster.LogReport{}, &cluster.Backup{Epoch: 2}
			r.Checks = []cluster.MemberCheck{{Member: 2, Result: row.b}, {Member: 3, Result: row.c}}
			r.Care.Ails = []cluster.Ailment{{Member: 2, Kind: "unheard"}, {Member: 3, Kind: "unheard"}}
		}))
		s := Summarize("c", 3, reports[:1], members, moment)
		if got := fmt.Sprintf("%s %s: %s, %s", s.State, s.Code, s.Nodes[1].Health, s.Nodes[2].Health); got != row.want || s.ShippingStopped != row.stopped {
			t.Errorf("%s: got %q and %t, want %q", name, got, s.ShippingStopped, row.want)
		}
	}
}

func TestFullDiskIsNotHealthy(t *testing.T) {
	for free, want := range map[int64]Code{0: "", 1: "disk_full", walFileSize: ""} { // 0 is unknown
		reports, members := abc(at("b", func(r *cluster.Report) { r.Care.Room = free }))
		if s := Summarize("c", 3, reports, members, moment); s.Code != want {
			t.Errorf("%d bytes free: got %q, want %q", free, s.Code, want)
		}
	}
}
