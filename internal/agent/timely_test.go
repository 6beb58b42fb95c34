package agent

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/state"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
)

// withBook is an agent without etcd, on that book.
func withBook(b state.Book) *Agent {
	a := newAgent(Options{Name: "a"}, Parts{})
	a.book = b
	return a
}

// slowBook is a book on a slow store; nothing else of it is used.
type slowBook struct {
	state.Book
	takes time.Duration
	epoch cluster.Epoch
}

func (b slowBook) Facts() plan.Ledger {
	return plan.Ledger{Charter: cluster.Known(cluster.Charter{Epoch: b.epoch})}
}

func (b slowBook) Unchanged(context.Context, plan.Ledger, cluster.Charter) error { return nil }

func (b slowBook) WriteCharter(context.Context, cluster.Charter) error { return nil }

func (b slowBook) Journal(context.Context, ledger.Entry) error {
	time.Sleep(b.takes)
	return nil
}

func (b slowBook) MarkReady(context.Context, cluster.ReadyMark) error {
	time.Sleep(b.takes)
	return nil
}

func (b slowBook) WriteCheckpoint(_ context.Context, _, _ cluster.Checkpoint) error { return nil }

func (b slowBook) LapseVerdict(context.Context, cluster.Verdict, cluster.Verdict) error { return nil }

// TestStaleFacts: a slow store parts a decision from its steps; then a step that
// others' votes depend on is not taken.
func TestStaleFacts(t *testing.T) {
	for name, steps := range map[string][]plan.Step{
		"add":      {plan.WriteReadyMark{}, plan.AddLearner{}},
		"promote":  {plan.WriteReadyMark{}, plan.PromoteLearner{}},
		"remove":   {plan.RemoveMember{}}, // journalled
		"list":     {plan.WriteReadyMark{}, plan.WriteCheckpoint{}},
		"lapse":    {plan.LapseVerdict{}}, // journalled
		"update":   {plan.WriteReadyMark{}, plan.UpdateMember{}},
		"transfer": {plan.WriteReadyMark{}, plan.TransferLeadership{}},
		"stop":     {plan.WriteReadyMark{}, plan.StopEtcd{}},
		"condemn":  {plan.CondemnMachine{}}, // journalled
		"recover":  {plan.WriteCharter{Charter: cluster.Charter{Epoch: 2}}},
	} {
		for takes, stale := range map[time.Duration]bool{0: false, plan.ActFresh: false, plan.ActFresh + time.Millisecond: true} {
			t.Run(name+" after "+takes.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					a := withBook(slowBook{takes: takes})
					err := a.act(context.Background(), plan.Observation{Now: time.Now()}, plan.Decision{Steps: steps})
					// Here no etcd runs: it is what a step that is taken comes to.
					if taken := err == nil || errors.Is(err, errNoEtcd); taken == stale || errors.Is(err, node.ErrStale) != stale {
						t.Errorf("%v", err)
					}
				})
			})
		}
	}
}

// TestNothingOfTheLastEpoch: no step is taken that was decided before the charter
// in force came.
func TestNothingOfTheLastEpoch(t *testing.T) {
	for now, stale := range map[cluster.Epoch]bool{1: false, 2: true} {
		a := withBook(slowBook{epoch: now})
		o := plan.Observation{Now: time.Now(), Ledger: plan.Ledger{Charter: cluster.Known(cluster.Charter{Epoch: 1})}}
		err := a.act(t.Context(), o, plan.Decision{Steps: []plan.Step{plan.WriteReadyMark{Epoch: 1}}})
		if errors.Is(err, node.ErrStale) != stale {
			t.Errorf("charter %d in force: %v", now, err)
		}
	}
}

func (slowBook) Trouble() (string, time.Time) { return "", time.Time{} }

// A slow etcd confirms its member list late. A membership change counts that time, and a stop does not.
func TestOldMemberListChangesNoMembership(t *testing.T) {
	a, o := withBook(slowBook{}), plan.Observation{Now: time.Now(), MembersAge: plan.ActFresh + time.Second}
	for _, s := range []plan.Step{plan.RemoveMember{}, plan.PromoteLearner{}, plan.TakeTurn{MembersAge: o.MembersAge}, plan.WriteCheckpoint{}} {
		if err := a.timely(o, s); !errors.Is(err, node.ErrStale) {
			t.Errorf("%T: got %v, want it refused as out of date", s, err)
		}
	}
	if err := a.timely(o, plan.StopEtcd{}); err != nil {
		t.Errorf("a stop: %v", err)
	}
}
