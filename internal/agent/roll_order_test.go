package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/agenttest"
)

// rollBook keeps the newest entry of the rolls; nothing else of it is used.
type rollBook struct {
	slowBook
	newest cluster.Fact[cluster.Roll]
}

func (b *rollBook) Facts() plan.Ledger { return plan.Ledger{Roll: b.newest} }
func (b *rollBook) WriteRoll(_ context.Context, r cluster.Roll) error {
	b.newest = cluster.Known(r)
	return nil
}

// lone is the agent of a cluster of one, whose etcd is well.
func lone(t *testing.T, foreign bool) *Agent {
	t.Helper()
	offers, err := etcd.OpenOffers(t.Context(), etcd.BuiltInSpec, t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	a := newAgent(Options{Name: "a", DataDir: t.TempDir(), Settings: plan.Settings{Cluster: "test"}}, Parts{Log: slog.New(slog.DiscardHandler), Offers: offers,
		Dial: func(string) *etcd.Client { return etcd.Dial("http://127.0.0.1:1", etcd.TLSFiles{}, etcd.Credentials{}) }})
	a.book = &rollBook{newest: cluster.Absent[cluster.Roll]()}
	o := plan.Observation{Now: time.Now(), Settings: plan.Settings{Cluster: "test"}, Process: plan.Process{Running: true, Foreign: foreign},
		Self:    plan.Self{Name: "a", PeerURL: "http://a:2380"},
		Members: cluster.Known([]cluster.Member{{ID: 1, Name: "a", PeerURLs: []string{"http://a:2380"}}}),
		Etcd:    cluster.Known(cluster.EtcdState{Healthy: true, MemberID: 1, Leader: 1, Term: 2})}
	a.publish(o, plan.Decision{Verb: "keep"})
	return a
}

// TestForeignEtcdIsTold: that our etcd was not started by quorate is in our report
// and in our status, and no roll is ordered that would have to stop it.
func TestForeignEtcdIsTold(t *testing.T) {
	for _, foreign := range []bool{false, true} {
		a := lone(t, foreign)
		if got := a.Report().Etcd; got.Foreign != foreign || !got.Running {
			t.Errorf("foreign %t: the report says %+v", foreign, got)
		}
		if got := a.Status().Nodes; len(got) != 1 || got[0].Foreign != foreign {
			t.Errorf("foreign %t: the status says %+v", foreign, got)
		}
		_, err := a.Roll(t.Context(), control.RollRequest{Kind: cluster.RollRestart})
		if told := errors.Is(err, control.ErrRefused) && strings.Contains(err.Error(), "a's etcd was not started by quorate"); told != foreign || !told && err != nil {
			t.Errorf("foreign %t: a roll is answered with %v", foreign, err)
		}
	}
}

// TestNoRollForUnknownFlags: a restart would not bring flags into force that etcd does not
// know; another version may.
func TestNoRollForUnknownFlags(t *testing.T) {
	a := lone(t, false)
	o := a.node.Latest().Observation
	for why, want := range map[string]bool{"unknown flag --x": true, "": false} {
		a.RefuseFlags(why)
		a.publish(o, plan.Decision{Verb: "keep"})
		for _, kind := range []cluster.RollKind{cluster.RollRestart, cluster.RollUpgrade} {
			answer, err := a.Roll(t.Context(), control.RollRequest{Kind: kind, Plan: true})
			if told := slices.Contains(answer.Problems, "a: unknown flag --x"); err != nil || told != (want && kind == cluster.RollRestart) {
				t.Errorf("%q, %s: %q, %v", why, kind, answer.Problems, err)
			}
		}
	}
}

// TestASpareBarsNoRoll: whatever is wrong with a node, only a member's restart is in a roll.
func TestASpareBarsNoRoll(t *testing.T) {
	a := lone(t, false)
	o := a.node.Latest().Observation
	s := cluster.Report{Name: "s", PeerURL: "http://s:2380", FlagsRefused: "unknown flag --x", FlagsUnknown: true, Etcd: cluster.EtcdState{Foreign: true}}
	s.Care.Room = 1
	o.Reports = []cluster.Report{s}
	for _, member := range []bool{false, true} {
		if member {
			o.Members = cluster.Known(append(o.Members.Value(), cluster.Member{ID: 2, Name: "s", PeerURLs: []string{s.PeerURL}}))
		}
		a.publish(o, plan.Decision{Verb: "keep"})
		answer, err := a.Roll(t.Context(), control.RollRequest{Kind: cluster.RollRestart, Plan: true})
		told := strings.Join(answer.Problems, "; ")
		for _, what := range []string{"s: unknown flag --x", "s's disk is full", "s's etcd was not started by quorate"} {
			if err != nil || strings.Contains(told, what) != member {
				t.Errorf("a member: %t: %q, %v; %q", member, told, err, what)
			}
		}
	}
}

// TestPlanSaysWhatBarsAVersion: of the keeper's own, too, and though nobody has named it.
func TestPlanSaysWhatBarsAVersion(t *testing.T) {
	a := lone(t, false)
	o := a.node.Latest().Observation
	e := o.Etcd.Value()
	e.Version = "3.6.14"
	o.Etcd = cluster.Known(e)
	newer := cluster.Version{Major: 3, Minor: 7, Patch: 3}
	o.Process.Offers, o.Process.Unusable = []cluster.Version{{Major: 3, Minor: 6, Patch: 14}}, []cluster.Unusable{{Version: newer, Why: "etcd 3.7.3: unknown flag --x"}}
	a.publish(o, plan.Decision{Verb: "keep"})
	for _, to := range []cluster.Version{{}, newer} {
		answer, err := a.Roll(t.Context(), control.RollRequest{Kind: cluster.RollUpgrade, To: to, Plan: true})
		if told := strings.Join(answer.Problems, "; "); err != nil || told != "a cannot run etcd 3.7.3: etcd 3.7.3: unknown flag --x" {
			t.Errorf("to %s: %q, %v", to, told, err)
		}
	}
}

// TestNoRollOnAFullDisk: its node could not write down that its turn has come.
func TestNoRollOnAFullDisk(t *testing.T) {
	const leastRoom = 4 << 20
	a := lone(t, false)
	o := a.node.Latest().Observation
	for free, want := range map[int64]string{0: "", 1: "a's disk is full: 0 kB are free", leastRoom - 1: "a's disk is full: 4194 kB are free", leastRoom: ""} {
		o.Care.Own.Room = free
		a.publish(o, plan.Decision{Verb: "keep"})
		answer, err := a.Roll(t.Context(), control.RollRequest{Kind: cluster.RollRestart, Plan: true})
		if told := strings.Join(answer.Problems, "; "); err != nil || !strings.HasPrefix(told, want) || want == "" && told != "" {
			t.Errorf("%d bytes free: %q, %v", free, told, err)
		}
	}
}

// TestNoRollThatLeavesOneDown: its program has been replaced by one too new for its data.
func TestNoRollThatLeavesOneDown(t *testing.T) {
	a := lone(t, false)
	o := a.node.Latest().Observation
	e := o.Etcd.Value()
	e.Version = "3.5.21"
	o.Etcd = cluster.Known(e)
	o.Process.Offers = []cluster.Version{{Major: 3, Minor: 6, Patch: 14}}
	a.publish(o, plan.Decision{Verb: "keep"})
	answer, err := a.Roll(t.Context(), control.RollRequest{Kind: cluster.RollRestart, Plan: true})
	if told := strings.Join(answer.Problems, "; "); err != nil || !strings.HasPrefix(told, "a could not start again: ") {
		t.Errorf("%q, %v", told, err)
	}
}

// TestRollNumber: a roll is ordered, refused a second one beside it, and cancelled
// under one number; the next has another.
func TestRollNumber(t *testing.T) {
	a := lone(t, false)
	restart, cancel := control.RollRequest{Kind: cluster.RollRestart}, control.RollRequest{Cancel: true}
	for want := uint64(1); want <= 3; want++ {
		ordered, err := a.Roll(t.Context(), restart)
		if err != nil || ordered.Roll.Ordinal() != want {
			t.Fatalf("ordered as %+v, %v; want roll %d", ordered.Roll, err, want)
		}
		hop := ordered.Roll.Next(cluster.RollOpen, node.Nonce())
		a.book = &rollBook{newest: cluster.Known(hop)}
		if _, err := a.Roll(t.Context(), restart); !errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), fmt.Sprintf("roll %d (restart) is in progress", want)) {
			t.Errorf("a second one beside roll %d: %v", want, err)
		}
		if _, err := a.Roll(t.Context(), control.RollRequest{Cancel: true, By: "b@x"}); !errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), "was started by operator; use --force") {
			t.Errorf("somebody else cancels roll %d: %v", want, err)
		}
		cancel := cancel
		if want > 1 {
			cancel.By, cancel.Force = "b@x", true
		}
		over, err := a.Roll(t.Context(), cancel)
		if err != nil || over.Roll.Ordinal() != want || over.Roll.Number != 3*want || over.Roll.State != cluster.RollCancelled {
			t.Errorf("roll %d is cancelled as %+v, %v", want, over.Roll, err)
		}
	}
}

// TestNoRollOverADowngrade: a downgrade that was cancelled while housekeeping was
// paused is enabled in etcd still, and only as long as its roll is the newest does
// the keeper end it: no other is ordered before.
func TestNoRollOverADowngrade(t *testing.T) {
	a := lone(t, false)
	o := a.node.Latest().Observation
	e := o.Etcd.Value()
	e.DowngradeTo = cluster.Version{Major: 3, Minor: 6}
	o.Etcd = cluster.Known(e)
	a.publish(o, plan.Decision{Verb: "keep"})
	_, err := a.Roll(t.Context(), control.RollRequest{Kind: cluster.RollRestart})
	if !errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), "a downgrade to 3.6 enabled") {
		t.Errorf("a roll is answered with %v", err)
	}
}

// TestNoRollForTheSilent: one whose agent does not answer would be waited for, for ever.
func TestNoRollForTheSilent(t *testing.T) {
	a := lone(t, false)
	o := a.node.Latest().Observation
	o.Members = cluster.Known(append(o.Members.Value(), cluster.Member{ID: 2, Name: "b", PeerURLs: []string{"http://b:2380"}}))
	a.publish(o, plan.Decision{Verb: "keep"})
	answer, err := a.Roll(t.Context(), control.RollRequest{Kind: cluster.RollRestart, Plan: true})
	if told := strings.Join(answer.Problems, "; "); err != nil || !strings.HasPrefix(told, "b's agent does not respond") {
		t.Errorf("a roll is planned with the problems %q, %v", told, err)
	}
}

// TestNoDowngradeByDefault: where the newest etcd that all offer is older than what runs,
// somebody has to name it.
func TestNoDowngradeByDefault(t *testing.T) {
	a := lone(t, false)
	o := a.node.Latest().Observation
	e := o.Etcd.Value()
	e.Version = "3.7.3"
	o.Etcd = cluster.Known(e)
	older := cluster.Version{Major: 3, Minor: 6, Patch: 14}
	o.Process.Offers = []cluster.Version{older}
	a.publish(o, plan.Decision{Verb: "keep"})
	for to, want := range map[cluster.Version]string{{}: "the newest etcd that every member's --etcd provides is 3.6.14, older than the running one; use --to 3.6.14 to downgrade", older: ""} {
		answer, err := a.Roll(t.Context(), control.RollRequest{Kind: cluster.RollUpgrade, To: to, Plan: true})
		told := strings.Join(answer.Problems, "; ")
		if err != nil || told != want || to == older && answer.Kind != cluster.RollDowngrade {
			t.Errorf("to %s: %+v, %v; want %q", to, answer, err, want)
		}
	}
}

// TestPassedOnOnce: two agents that each take the other for the keeper must not
// pass one request to and fro.
func TestPassedOnOnce(t *testing.T) {
	b := &agenttest.Other{Answer: func(control.BackupRequest) (cluster.Backup, error) { return cluster.Backup{Key: "by b"}, nil }}
	a := following(t, b.Serve(t))
	_, err := a.Backup(t.Context(), control.BackupRequest{PassedOn: true})
	if !errors.Is(err, control.ErrMoved) || b.Asked.Load() > 0 {
		t.Errorf("%v, b asked %d times: want it given back, and b not asked", err, b.Asked.Load())
	}
	if _, err = a.Roll(t.Context(), control.RollRequest{PassedOn: true}); !errors.Is(err, control.ErrMoved) {
		t.Errorf("a roll: %v, want it given back", err)
	}
}

// TestOrderUnanswered: an order of a roll that the keeper does not answer is given
// once, and the asker learns in time whose silence it is and what may have become
// of it.
func TestOrderUnanswered(t *testing.T) {
	if orderLimit >= 5*time.Second {
		t.Errorf("an order may take %s, and the command line waits for 5 s", orderLimit)
	}
	for story, row := range map[string]struct {
		q    control.RollRequest
		want string
	}{
		"a plan":         {control.RollRequest{Plan: true}, "the leader's agent, b, does not answer, and nothing was started"},
		"an order":       {control.RollRequest{}, "the leader's agent, b, does not answer, and it is unknown whether the roll was started"},
		"a cancellation": {control.RollRequest{Cancel: true}, "the leader's agent, b, does not answer, and it is unknown whether the roll was cancelled"},
	} {
		for end, at := range map[string]func(*testing.T) (string, *agenttest.Other){
			"frozen": func(t *testing.T) (string, *agenttest.Other) { return agenttest.Frozen(t), nil },
			"dies":   func(t *testing.T) (string, *agenttest.Other) { b := agenttest.Dies(); return b.Serve(t), b },
		} {
			t.Run(story+", "+end, func(t *testing.T) {
				t.Parallel()
				url, b := at(t)
				a := following(t, url)
				client, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				_, err := a.Roll(client, row.q)
				if client.Err() != nil || err == nil || !strings.Contains(err.Error(), row.want) || !strings.Contains(err.Error(), url) {
					t.Errorf("%v, the client waits no more: %v; want %q of %s", err, client.Err(), row.want, url)
				}
				if b != nil && b.Asked.Load() != 1 {
					t.Errorf("ordered %d times", b.Asked.Load())
				}
			})
		}
	}
}

// following is an agent with a store that takes the agent at that URL for the leader's.
func following(t *testing.T, url string) *Agent {
	t.Helper()
	st, err := store.Open(t.Context(), "mem://asked-"+node.Nonce(), "test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { st.Close() })
	a := newAgent(Options{Name: "a", DataDir: t.TempDir()}, Parts{HTTP: http.DefaultClient, Store: st})
	a.node.Publish(&node.Snapshot{Observation: plan.Observation{Reports: []cluster.Report{agenttest.KeeperAt("b", url)}}})
	return a
}
