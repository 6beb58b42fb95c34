package agent

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// TestDrainCountsFromItsJournal: whoever is asked to stop has all his time, however slow the
// store is, and so have the others, to hear of it.
func TestDrainCountsFromItsJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := withBook(slowBook{takes: plan.ActFresh})
		if err := a.act(t.Context(), plan.Observation{Now: time.Now()}, plan.Decision{Steps: []plan.Step{plan.DrainMember{ID: 2}}}); err != nil {
			t.Fatal(err)
		}
		if ago := time.Since(a.members.Observe(plan.Observation{}, 0).Drain.At); ago != 0 {
			t.Errorf("it was asked %s ago", ago)
		}
	})
}

// TestDrainOutlivesAFailedLook: a leader that is loaded does not always answer its agent in
// time, and the removal that it has planned still comes. Another term ends it.
func TestDrainOutlivesAFailedLook(t *testing.T) {
	a := withBook(slowBook{})
	sees := func(e cluster.Fact[cluster.EtcdState]) plan.Drain {
		return a.members.Observe(plan.Observation{Etcd: e}, 0).Drain
	}
	in := func(term uint64) cluster.Fact[cluster.EtcdState] { return cluster.Known(cluster.EtcdState{Term: term}) }
	sees(in(5))
	if err := a.do(t.Context(), plan.PlanRemoval{At: time.Now()}); err != nil {
		t.Fatal(err)
	}
	for _, look := range []struct {
		what  string
		etcd  cluster.Fact[cluster.EtcdState]
		lasts bool
	}{{"no answer", cluster.Unknown[cluster.EtcdState](), true}, {"the same term", in(5), true}, {"another term", in(6), false}} {
		if got := !sees(look.etcd).Since.IsZero(); got != look.lasts {
			t.Errorf("%s: planned still: %t", look.what, got)
		}
	}
}
