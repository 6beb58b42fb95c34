package state

import (
	"context"
	"errors"
	"io/fs"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// failingPuts is a store whose overwrites fail while cause is set.
type failingPuts struct {
	ledger.Store
	cause error
	puts  int
}

func (s *failingPuts) Put(ctx context.Context, key string, data []byte) error {
	if s.puts++; s.cause != nil {
		return s.cause
	}
	return s.Store.Put(ctx, key, data)
}

// adopting is a leader whose stored member list lacks the owner's settings.
type adopting struct {
	*Remote
	t       *testing.T
	records *failingPuts
	runner  *node.Runner
	leads   bool
}

func withAdopting(t *testing.T, c node.Config, cause error, test func(*adopting)) {
	synctest.Test(t, func(t *testing.T) {
		st, err := store.Open(t.Context(), "mem://adoption-"+node.Nonce(), "test")
		if err != nil {
			t.Fatal(err)
		}
		defer st.Close()
		c.Name, c.Cluster = "a", "test"
		a := &adopting{t: t, records: &failingPuts{Store: st}, leads: true}
		a.Remote = NewRemote(node.New(c), a.records, nil)
		list := cluster.Checkpoint{Epoch: 1, Term: 2, By: "a", Members: []cluster.Member{{ID: 1, Name: "a"}}}
		if err := a.ledger.ReplaceCheckpoint(t.Context(), list); err != nil {
			t.Fatal(err)
		}
		a.cached = plan.Ledger{Charter: cluster.Known(cluster.Charter{Cluster: "test", Epoch: 1}), Checkpoint: cluster.Known(list)}
		a.records.cause, a.records.puts, a.runner = cause, 0, a.NewRunner(adoptionJob(a.Remote))
		test(a)
	})
}

// pass has a round and a poll each second.
func (a *adopting) pass(d time.Duration) {
	for range d / time.Second {
		l := a.Facts()
		stamp := a.Stamp(l.Charter.Value())
		o := plan.Observation{Now: time.Now(), Settings: plan.Settings{Cluster: "test"}, Ledger: l,
			Etcd:     cluster.Known(cluster.EtcdState{Healthy: a.leads, MemberID: 1, Leader: 1, Term: 2}),
			Members:  cluster.Known(l.Checkpoint.Value().Members),
			Disk:     cluster.Disk{State: cluster.DiskData, Stamp: &stamp},
			Adoption: cluster.Adoption{Identity: "etcd 1", Number: 1, OwnersSettings: cluster.OwnersSettings{Size: 3}}}
		a.Publish(&node.Snapshot{Report: cluster.Report{Keeper: a.leads}, Observation: o})
		a.runner.Poll(a.t.Context())
		time.Sleep(time.Second)
	}
}

func (a *adopting) has(story string, shown, stored bool) {
	a.t.Helper()
	list, err := a.ledger.Checkpoint(a.t.Context(), 1)
	if jobs := a.FailingJobs(); err != nil || (len(jobs) > 0) != shown || (list.Adoption.Number > 0) != stored {
		a.t.Errorf("%s: status shows %v, and the store has %+v (%v)", story, jobs, list.Adoption, err)
	}
}

var errInternal = errors.New("HTTP 500")

func TestAdoptionAfterAPassingFailure(t *testing.T) {
	withAdopting(t, node.Config{}, errInternal, func(a *adopting) {
		a.pass(retryPace - time.Second)
		a.has("after one failure", false, false)
		a.pass(40 * time.Second)
		a.has("after five", true, false)
		a.records.cause = nil
		a.pass(retryPace)
		a.has("after the repair", false, true)
	})
	withAdopting(t, node.Config{}, fs.ErrPermission, func(a *adopting) {
		a.pass(time.Minute)
		a.records.cause = nil
		a.pass(refusedPause - time.Minute)
		a.has("after one refusal", false, false)
		a.pass(time.Second)
		a.has("after its pause", false, true)
	})
}

func TestAdoptionThatKeepsFailing(t *testing.T) {
	for cause, pause := range map[error]time.Duration{errInternal: retryPace, fs.ErrPermission: refusedPause} {
		for _, backupOnly := range []bool{false, true} {
			withAdopting(t, node.Config{BackupOnly: backupOnly}, cause, func(a *adopting) {
				a.pass(time.Hour)
				a.has(cause.Error(), !backupOnly, false)
				if want := int(time.Hour / pause); a.records.puts != want {
					a.t.Errorf("%v: %d writes in an hour, want %d", cause, a.records.puts, want)
				}
				a.leads = false
				a.pass(time.Second)
				a.has("on a follower", false, false)
			})
		}
	}
}
