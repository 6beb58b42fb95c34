package agent

import (
	"context"
	"encoding/json"
	"reflect"
	"testing"
	"time"
	"unsafe"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
)

// keepingBook keeps the last entry of the journal, as it is written.
type keepingBook struct {
	slowBook
	written *[]byte
}

func (b keepingBook) Journal(_ context.Context, e ledger.Entry) (err error) {
	*b.written, err = json.Marshal(e.What)
	return err
}

// TestJournalledThroughAClockSet: what the journal holds decides as it was decided, where the
// machine's clock has been put back by an hour while something lasted.
func TestJournalledThroughAClockSet(t *testing.T) {
	since := time.Now()
	now := since.Add(time.Minute)
	*(*uint64)(unsafe.Pointer(&now)) -= 3600 << 30 // the wall clock's seconds; the monotonic reading stays
	told := now.Round(0).Add(-time.Hour)
	o := plan.Observation{Now: now, Settings: plan.Settings{FoundingWait: 30 * time.Second}, UnhealthySince: since,
		Disk: cluster.Disk{State: cluster.DiskData}, Process: plan.Process{Running: true},
		Reports: []cluster.Report{{Name: "b", At: told}},
		Probes:  map[cluster.MemberID]plan.Probe{2: {FirstSeen: since}},
		Care:    plan.Care{Hashes: &cluster.HashCheck{At: since}, Moments: []plan.Moment{{At: since, Revision: 7}}}}
	was, decided := onOneClock(o), plan.Decide(o)
	var written []byte
	a := withBook(keepingBook{written: &written})
	if err := a.journal(t.Context(), o, decided); err != nil {
		t.Fatal(err)
	}
	e, err := ParseJournalEntry(written)
	if err != nil {
		t.Fatal(err)
	}
	if again := plan.Decide(e.Observation).String(); e.Decision != decided.String() || again != e.Decision {
		t.Errorf("decided %q, journalled %q, again %q", decided, e.Decision, again)
	}
	reworded, other := decided, decided
	reworded.Reason, reworded.Detail, other.Code = "other words", "and details", "disk_clone"
	if e.Code != decided.Code || !e.Matches(reworded) || e.Matches(other) {
		t.Errorf("%+v is not compared by its code", e.Outcome)
	}
	got := e.Observation
	for what, at := range map[string]time.Time{"a probe": got.Probes[2].FirstSeen, "a comparison": got.Care.Hashes.At, "a moment": got.Care.Moments[0].At} {
		if ago := got.Now.Sub(at); ago != time.Minute {
			t.Errorf("%s was %s ago, want a minute", what, ago)
		}
	}
	if !got.Reports[0].At.Equal(told) || !got.Self.Since.IsZero() || got.Care.Moments[0].Revision != 7 {
		t.Errorf("more than our own times has changed: %+v", got)
	}
	if !reflect.DeepEqual(was, onOneClock(o)) || o.Care.Hashes.At != since || o.Probes[2].FirstSeen != since {
		t.Error("the observation itself has changed")
	}
}
