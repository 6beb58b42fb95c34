package gossip

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
)

func backupOnlyReport(host string, ships bool) cluster.Report {
	return cluster.Report{PeerURL: "http://" + host + ":2380", BackupOnly: true, Log: &cluster.LogReport{Shipping: ships}}
}

// Of two agents, at least one calls every second, and an agent that ships is always called.
func TestSomebodyCalls(t *testing.T) {
	for bits := range 16 {
		a, b := backupOnlyReport("a", bits&1 != 0), backupOnlyReport("b", bits&2 != 0)
		a.BackupOnly, b.BackupOnly = bits&4 != 0, bits&8 != 0
		aCalls, bCalls := !leavesCallsTo(a, b), !leavesCallsTo(b, a)
		bothMust := !a.BackupOnly || !b.BackupOnly || a.Log.Shipping && b.Log.Shipping
		if !aCalls && !bCalls || (aCalls && bCalls) != bothMust || a.Log.Shipping && !bCalls || b.Log.Shipping && !aCalls {
			t.Errorf("case %04b: a calls: %v, b calls: %v", bits, aCalls, bCalls)
		}
	}
}

func TestCallsResumeWhenTheCallerStops(t *testing.T) {
	gs, caller, now := New(node.New(node.Config{}), Parts{}), backupOnlyReport("a", false), time.Now()
	gs.Publish(&node.Snapshot{Ready: true, Report: backupOnlyReport("b", false)})
	c := &contact{peerURL: caller.PeerURL}
	if got := gs.callPause(c, now); got != callEvery {
		t.Errorf("before the first call: %s", got)
	}
	gs.guests[cluster.Address(caller.PeerURL)] = &heardReport{caller, now}
	if got := gs.callPause(c, now); got != callEvery {
		t.Errorf("before its clock is known: %s", got)
	}
	c.clock = now
	for silence, want := range map[time.Duration]time.Duration{time.Second: callBackEvery, 1500 * time.Millisecond: callEvery, time.Hour: callEvery} {
		if got := gs.callPause(c, now.Add(silence)); got != want {
			t.Errorf("%s after the last call: %s, want %s", silence, got, want)
		}
	}
}
