package control

import (
	"testing"
	"time"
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
