package status

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestOnset(t *testing.T) {
	var o Onset
	start := time.Now()
	for _, c := range []struct {
		at    int
		state State
		code  Code
		since int
	}{
		{0, NoQuorum, CodeNotBootstrapped, 0},
		{4, Degraded, CodeCertificateRenewal, 0}, // the agent has only now heard of it
		{20, Degraded, CodeVotersUnhealthy, 20},
		{30, Healthy, "", 30},
		{40, NoQuorum, CodeQuorumLost, 40},
		{39, Healthy, "", 39}, // a slower caller changes nothing
		{45, NoQuorum, CodeNoLeader, 40},
	} {
		s := o.Date(Status{AgentStarted: start, At: start.Add(time.Duration(c.at) * time.Second), State: c.state, Code: c.code})
		if got := s.Since.Sub(start); got != time.Duration(c.since)*time.Second {
			t.Errorf("%+v: since %s", c, got)
		}
	}
}

// TestDamageOutlastsItsFinder: the finding stays while that member is gone, and ends with a newer snapshot.
func TestDamageOutlastsItsFinder(t *testing.T) {
	for snapshotAge, want := range map[time.Duration]bool{time.Hour: true, time.Second: false} {
		reports, members := abc(dead("c"), at("a", func(r *cluster.Report) { r.Backup = &cluster.Backup{At: moment.Add(-snapshotAge)} }))
		s := Summarize("c", 3, reports, members, moment)
		s.Nodes[2].LastHeard = Heard{At: moment.Add(-time.Minute), Damaged: true}
		if s.NoteLastHeard(); s.Has(CodeBackupDamaged) != want || s.Code != CodeVotersUnhealthy {
			t.Errorf("with a snapshot of %s ago: %+v", snapshotAge, s.Findings)
		}
	}
}
