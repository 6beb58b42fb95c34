package agent

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/state"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// TestNoWordWhileAQuorumLives: whoever's etcd reads from a quorum, our own, the
// leader's or a follower's, nothing is lost; and who has just lost its leader may
// not know it yet.
func TestNoWordWhileAQuorumLives(t *testing.T) {
	healthy := func(name string) cluster.Report {
		return cluster.Report{Name: name, Etcd: cluster.EtcdState{Healthy: true}}
	}
	for story, row := range map[string]struct {
		own    cluster.Report
		others []cluster.Report
		ends   bool // that quorum, a second later
		misses bool // the first round does not see it
		lives  string
	}{
		"nobody's reads":              {cluster.Report{Name: "a"}, []cluster.Report{{Name: "b"}}, false, false, ""},
		"our own":                     {healthy("a"), nil, false, false, "a"},
		"another's":                   {cluster.Report{Name: "a"}, []cluster.Report{{Name: "b"}, healthy("c")}, false, false, "c"},
		"our own, and denies us":      {cluster.Report{Name: "a", Etcd: cluster.EtcdState{Denied: true}}, nil, false, false, "a"},
		"our own, and then no longer": {healthy("a"), nil, true, false, ""},
		"our own, but for one round":  {cluster.Report{Name: "a"}, nil, false, true, "a"},
	} {
		t.Run(story, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := withBook(slowBook{})
				a.node.Publish(&node.Snapshot{Report: row.own, Observation: plan.Observation{Reports: row.others}})
				began := time.Now()
				var rounds sync.WaitGroup
				defer rounds.Wait()
				ctx, stop := context.WithCancel(context.Background())
				defer stop()
				rounds.Go(func() {
					for ctx.Err() == nil {
						time.Sleep(300 * time.Millisecond)
						now := *a.node.Latest()
						if now.Report.At = time.Now(); row.ends && time.Since(began) > time.Second || row.misses {
							now.Report.Etcd.Healthy = !row.ends
						}
						a.node.Publish(&now)
					}
				})
				_, err := a.noQuorum(t.Context())
				took := time.Since(began)
				switch {
				case row.lives == "" && (err != nil || took > 2*time.Second):
					t.Errorf("%v after %s, want a word taken", err, took)
				case row.lives != "" && (!errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), "of "+row.lives+" serves") || took > 5*time.Second):
					t.Errorf("%v after %s, want it refused for %s within 5s", err, took, row.lives)
				}
			})
		})
	}
}

// sayingBook keeps the last word.
type sayingBook struct {
	state.Book
	said *cluster.Verdict
}

func (b sayingBook) WriteVerdict(_ context.Context, v cluster.Verdict) error { *b.said = v; return nil }

// TestWordAfterAWord: a new word is later than the one before, by whatever clocks:
// the latest counts.
func TestWordAfterAWord(t *testing.T) {
	before := cluster.Verdict{Epoch: 1, By: "keeper", At: time.Now().Add(time.Hour)}
	o := plan.Observation{Settings: plan.Settings{Cluster: "test"}}
	o.Ledger.Charter = cluster.Known(cluster.Charter{Cluster: "test", Epoch: 1})
	o.Ledger.Checkpoint = cluster.Known(cluster.Checkpoint{Epoch: 1, Members: []cluster.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}}})
	o.Ledger.Verdict = cluster.Known(before)
	var said cluster.Verdict
	a := withBook(sayingBook{said: &said})
	a.node.Publish(&node.Snapshot{Observation: o})
	a.goesRound(t)
	if _, err := a.Recover(t.Context(), control.RecoverRequest{Lost: []string{"a", "b"}}); err != nil || !said.At.After(before.At) {
		t.Errorf("%v, said at %s: want it after %s", err, said.At, before.At)
	}
}
