package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
)

// What fails again and again is said once, and again when it changes.
func TestAFailureIsSaidOnce(t *testing.T) {
	var log bytes.Buffer
	a := withBook(slowBook{})
	a.said.log = slog.New(slog.NewTextHandler(&log, nil))
	add := plan.Decision{Verb: "keep", Reason: "a newcomer joins", Detail: "d", Steps: []plan.Step{plan.AddLearner{Name: "d"}}}
	other := add
	other.Detail, other.Steps = "e", []plan.Step{plan.AddLearner{Name: "e"}}
	fails := func(d plan.Decision) {
		t.Helper()
		err := a.act(context.Background(), plan.Observation{Now: time.Now()}, d) // it has no etcd
		if err == nil {
			t.Fatal("a step without an etcd has succeeded")
		}
		a.said.sayFailure(d, err)
	}
	says := func(what string, decisions, warnings int) {
		t.Helper()
		if got := strings.Count(log.String(), "level=INFO"); got != decisions {
			t.Errorf("%s: decided %d times, want %d:\n%s", what, got, decisions, &log)
		}
		if got := strings.Count(log.String(), "step failed"); got != warnings {
			t.Errorf("%s: warned %d times, want %d:\n%s", what, got, warnings, &log)
		}
	}
	fails(add)
	says("once", 1, 1)
	fails(add)
	fails(add)
	says("again, alike", 1, 1)
	a.said.sayFailure(add, errors.New("AddLearner{d}: another"))
	says("another error", 1, 2)
	fails(other)
	says("another newcomer", 2, 3)
}

// countingBook counts what is journalled; nothing else of it is used.
type countingBook struct {
	slowBook
	entries *int
}

func (b countingBook) Journal(context.Context, ledger.Entry) error {
	*b.entries++
	return nil
}

// A removal that ends a drain is in the journal with that; one that comes long after a
// drain, or for another member, is not.
func TestADrainIsJournalledWithItsRemoval(t *testing.T) {
	for _, row := range []struct {
		drained cluster.MemberID
		ago     time.Duration
		want    int
	}{{2, time.Second, 0}, {3, time.Second, 1}, {2, time.Minute, 1}} {
		entries := 0
		a := withBook(countingBook{entries: &entries})
		o := plan.Observation{Now: time.Now(), Ledger: plan.Ledger{Lock: cluster.Absent[cluster.Lock]()},
			Etcd:    cluster.Known(cluster.EtcdState{Healthy: true, MemberID: 1, Leader: 1}),
			Members: cluster.Known([]cluster.Member{{ID: 1}, {ID: 2}, {ID: 3}}),
			Drain:   plan.Drain{ID: row.drained, At: time.Now().Add(-row.ago)}}
		_ = a.act(t.Context(), o, plan.Decision{Verb: "keep", Reason: "it leaves", Steps: []plan.Step{plan.RemoveMember{ID: 2, Name: "b", Drained: plan.Drains(o) == 2}}}) // it has no etcd
		if entries != row.want {
			t.Errorf("%d was drained %s ago, 2 is removed: %d entries, want %d", row.drained, row.ago, entries, row.want)
		}
	}
}

// What fails again and again is journalled once, again when its reason changes or
// after a long while, and anew once it has been done, or was not decided for some time: the
// member that was dead has come back, and died again.
func TestAFailureIsJournalledOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		entries := 0
		a := withBook(countingBook{entries: &entries})
		remove := plan.Decision{Verb: "keep", Reason: "a voter is dead", Steps: []plan.Step{plan.RemoveMember{Name: "d"}}}
		other := remove
		other.Reason = "a voter has left"
		done := plan.Decision{Verb: "keep", Reason: "the word has lapsed", Steps: []plan.Step{plan.LapseVerdict{}}}
		for i, row := range []struct {
			what  string
			d     plan.Decision
			after time.Duration
			want  int
		}{
			{"once", remove, 0, 1},
			{"again", remove, time.Second, 1},
			{"another reason", other, time.Second, 2},
			{"the first again", remove, time.Second, 2},
			{"before a minute", remove, journalRest - time.Second, 2},
			{"after some minutes", remove, 20 * time.Minute, 3},
			{"what succeeds", done, time.Second, 4},
			{"what succeeds, anew", done, time.Second, 5},
		} {
			time.Sleep(row.after)
			row.d.Detail = fmt.Sprint("since ", i, " s")
			err := a.act(t.Context(), plan.Observation{Now: time.Now()}, row.d) // it has no etcd
			if (err == nil) != (row.d.Verb == done.Verb && row.d.Reason == done.Reason) || entries != row.want {
				t.Errorf("%s: %d entries, want %d: %v", row.what, entries, row.want, err)
			}
		}
		for began := time.Now(); time.Since(began) < journalAgain+time.Minute; time.Sleep(time.Second) {
			_ = a.act(t.Context(), plan.Observation{Now: time.Now()}, other)
		}
		if entries != 7 {
			t.Errorf("%d entries after an hour in which it has failed each second, want 2 more", entries)
		}
	})
}

// A downgrade that etcd does not take back at once is no reason to do nothing else: the
// decision hears when that was last tried.
func TestATakingBackIsNoted(t *testing.T) {
	a, own := withBook(slowBook{}), etcd.Dial("http://127.0.0.1:1", etcd.TLSFiles{}, etcd.Credentials{})
	defer own.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if a.changeMembership(ctx, own, plan.CancelDowngrade{}) == nil {
		t.Error("a downgrade was taken back without an etcd")
	}
	if a.members.Observe(plan.Observation{}, 0).CancelTried.IsZero() {
		t.Error("it is not noted")
	}
}
