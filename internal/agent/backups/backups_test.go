package backups

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/state"
	"github.com/quorate/quorate/internal/agent/storewatch"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/agenttest"
)

// askedAgent is node a with a store, beside a healthy etcd, that takes a backup
// by take.
func askedAgent(t *testing.T, take Taker) *Backups {
	t.Helper()
	st, err := store.Open(t.Context(), "mem://asked-"+node.Nonce(), "test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { st.Close() })
	return bare(t, node.Config{Name: "a", Cluster: "test", HTTP: http.DefaultClient}, Parts{Vault: node.Vault{Store: st}, Take: take})
}

// shows publishes whether a is the keeper, and whom it hears.
func (a *Backups) shows(keeper bool, reports ...cluster.Report) {
	s := &node.Snapshot{Report: cluster.Report{Keeper: keeper}, Observation: plan.Observation{Reports: reports}}
	s.Observation.Etcd = cluster.Known(cluster.EtcdState{Healthy: true})
	s.Observation.Ledger.Charter = cluster.Known(cluster.Charter{Cluster: "test", Epoch: 2})
	s.Observation.Disk = cluster.Disk{State: cluster.DiskData, Stamp: &cluster.Stamp{Cluster: "test", Epoch: 2}}
	s.Observation.Settings.Cluster = "test"
	a.Publish(s)
}

func takenAs(key string) func(control.BackupRequest) (cluster.Backup, error) {
	return func(control.BackupRequest) (cluster.Backup, error) { return cluster.Backup{Key: key}, nil }
}

// TestBackupAcrossAnElection: a backup that is asked for while a leader is
// elected waits for the next keeper: one that is not known yet, one that has
// died, one that is the keeper no more.
func TestBackupAcrossAnElection(t *testing.T) {
	var elected func() // the next keeper is known from now on
	moved := &agenttest.Other{Answer: func(q control.BackupRequest) (cluster.Backup, error) {
		if !q.PassedOn {
			t.Error("passed on without saying so")
		}
		elected()
		return cluster.Backup{}, control.ErrMoved
	}}
	dead := httptest.NewServer(nil)
	dead.Close()
	next := (&agenttest.Other{Answer: takenAs("by next")}).Serve(t)
	for _, row := range []struct {
		story   string
		before  []cluster.Report
		answers bool // who was it, and not before that the next one is known
		keeper  bool // a itself comes to be it
		want    string
	}{
		{"none is known", nil, false, false, "by next"},
		{"it has died", []cluster.Report{agenttest.KeeperAt("b", dead.URL)}, false, false, "by next"},
		{"it is the keeper no more", []cluster.Report{agenttest.KeeperAt("b", moved.Serve(t))}, true, false, "by next"},
		{"the next is this node", nil, false, true, "here"},
	} {
		t.Run(row.story, func(t *testing.T) {
			a := askedAgent(t, func(context.Context, string, backup.Meta) (cluster.Backup, error) {
				return cluster.Backup{Key: "here"}, nil
			})
			a.shows(false, row.before...)
			elected = func() {
				if row.keeper {
					a.shows(true)
					return
				}
				a.shows(false, agenttest.KeeperAt("c", next))
			}
			if !row.answers {
				time.AfterFunc(300*time.Millisecond, elected)
			}
			b, err := a.Backup(t.Context(), control.BackupRequest{})
			if err != nil || b.Key != row.want {
				t.Errorf("%q, %v: want %q", b.Key, err, row.want)
			}
		})
	}
	if moved.Asked.Load() == 0 {
		t.Error("the former keeper has not been asked")
	}
}

// TestBackupByAnother: what a follower refuses or has died of, the keeper does
// itself; what has failed there has failed.
func TestBackupByAnother(t *testing.T) {
	dead := httptest.NewServer(nil)
	dead.Close()
	answers := func(err error) string {
		return (&agenttest.Other{Answer: func(control.BackupRequest) (cluster.Backup, error) { return cluster.Backup{Key: "by b"}, err }}).Serve(t)
	}
	for _, row := range []struct{ story, at, want, fails string }{
		{"it does it", answers(nil), "by b", ""},
		{"it has died", dead.URL, "here", ""},
		{"it refuses", answers(control.ErrRefused), "here", ""},
		{"it fails", answers(errors.New("the store is full")), "", "the store is full"},
		{"it is not heard any more", "", "here", ""},
	} {
		t.Run(row.story, func(t *testing.T) {
			a := askedAgent(t, func(context.Context, string, backup.Meta) (cluster.Backup, error) {
				return cluster.Backup{Key: "here"}, nil
			})
			a.shows(true)
			if row.at != "" {
				a.shows(true, cluster.Report{Name: "b", Agent: row.at})
			}
			b, err := a.backupAt(t.Context(), "b", "")
			switch {
			case row.fails == "" && (err != nil || b.Key != row.want):
				t.Errorf("%q, %v: want %q", b.Key, err, row.want)
			case row.fails != "" && (err == nil || !strings.Contains(err.Error(), row.fails)):
				t.Errorf("%v, want %q", err, row.fails)
			}
		})
	}
}

// TestBackupByTheNext: whoever refuses is not asked again in the same breath, and a follower
// does it before the keeper.
func TestBackupByTheNext(t *testing.T) {
	refuses := &agenttest.Other{Answer: func(control.BackupRequest) (cluster.Backup, error) { return cluster.Backup{}, control.ErrRefused }}
	takes := &agenttest.Other{Answer: takenAs("by c")}
	a := askedAgent(t, func(context.Context, string, backup.Meta) (cluster.Backup, error) {
		return cluster.Backup{Key: "here"}, nil
	})
	a.shows(true)
	o := &a.Latest().Observation
	o.Self.Name, o.Etcd, o.Probes = "a", cluster.Known(cluster.EtcdState{Healthy: true, MemberID: 1}), map[cluster.MemberID]plan.Probe{}
	members := []cluster.Member{{ID: 1, Name: "a", PeerURLs: []string{"http://a:2380"}}}
	for i, other := range []*agenttest.Other{refuses, takes} {
		m := cluster.Member{ID: cluster.MemberID(i + 2), Name: string(rune('b' + i))}
		m.PeerURLs = []string{"http://" + m.Name + ":2380"}
		e := cluster.EtcdState{Healthy: true, MemberID: m.ID}
		members, o.Probes[m.ID] = append(members, m), plan.Probe{Healthy: true, State: e}
		o.Reports = append(o.Reports, cluster.Report{Cluster: "test", Name: m.Name, Agent: other.Serve(t), PeerURL: m.PeerURLs[0], Etcd: e})
	}
	o.Members = cluster.Known(members)
	b, err := a.Backup(t.Context(), control.BackupRequest{})
	if err != nil || b.Key != "by c" || refuses.Asked.Load() != 1 {
		t.Errorf("%q, %v, b asked %d times: want it by c, and b asked once", b.Key, err, refuses.Asked.Load())
	}
}

// TestBackupsPassOver: who has failed at a backup is not asked for the next one, until he
// has taken one, or the keeper had to.
func TestBackupsPassOver(t *testing.T) {
	fails := errors.New("its clock is off")
	var here, there error
	a := askedAgent(t, func(context.Context, string, backup.Meta) (cluster.Backup, error) {
		return cluster.Backup{}, here
	})
	b := &agenttest.Other{Answer: func(control.BackupRequest) (cluster.Backup, error) { return cluster.Backup{}, there }}
	a.shows(true, cluster.Report{Name: "b", Agent: b.Serve(t)})
	gone, leave := context.WithCancel(t.Context())
	leave()
	for _, step := range []struct {
		ctx         context.Context
		by          string
		there, here error
		want        string
	}{
		{gone, "b", nil, nil, "[]"}, // who asked has gone
		{t.Context(), "b", fails, nil, "[b]"},
		{t.Context(), "a", nil, fails, "[b a]"},
		{t.Context(), "b", fails, nil, "[a b]"},
		{t.Context(), "b", nil, nil, "[a]"},
		{t.Context(), "b", fails, nil, "[a b]"},
		{t.Context(), "a", nil, nil, "[]"},
	} {
		here, there = step.here, step.there
		a.backupAt(step.ctx, step.by, "")
		if got := fmt.Sprint(a.Observe(plan.Observation{}).Failed); got != step.want {
			t.Errorf("after %+v: %s have failed, want %s", step, got, step.want)
		}
	}
}

// TestBackupsInTurn: a backup that is asked for while another is taken waits and
// is taken then: the other may lack what has been written since.
func TestBackupsInTurn(t *testing.T) {
	var under, most, taken atomic.Int32
	begun, end := make(chan struct{}, 2), make(chan struct{})
	a := askedAgent(t, func(context.Context, string, backup.Meta) (cluster.Backup, error) {
		most.Store(max(most.Load(), under.Add(1)))
		defer under.Add(-1)
		taken.Add(1)
		begun <- struct{}{}
		<-end
		return cluster.Backup{}, nil
	})
	a.shows(true)
	done := make(chan error, 2)
	for range 2 {
		go func() { _, err := a.backupHere(t.Context(), ""); done <- err }()
	}
	<-begun
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := a.backupHere(ctx, ""); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("who waits no longer: %v", err)
	}
	close(end)
	for range 2 {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	if taken.Load() != 2 || most.Load() != 1 {
		t.Errorf("%d taken, at most %d at a time: want 2, one after the other", taken.Load(), most.Load())
	}
}

// TestBackupOfTheEpochAlone: what runs on data of an epoch that is over, or of
// another cluster, is not stored as this epoch's.
func TestBackupOfTheEpochAlone(t *testing.T) {
	for story, row := range map[string]struct {
		change func(*plan.Observation)
		epoch  cluster.Epoch // 0: refused
	}{
		"of the epoch":            {func(*plan.Observation) {}, 2},
		"of an older one":         {func(o *plan.Observation) { o.Disk.Stamp.Epoch = 1 }, 0},
		"of another cluster":      {func(o *plan.Observation) { o.Disk.Stamp.Cluster = "x" }, 0},
		"the charter is not read": {func(o *plan.Observation) { o.Ledger.Charter = cluster.Unknown[cluster.Charter]() }, 0},
		"etcd is not healthy":     {func(o *plan.Observation) { o.Etcd = cluster.Known(cluster.EtcdState{}) }, 0},
		"of an etcd elsewhere":    {func(o *plan.Observation) { o.Disk = cluster.Disk{State: cluster.DiskEmpty} }, 2},
	} {
		t.Run(story, func(t *testing.T) {
			var taken cluster.Epoch
			a := askedAgent(t, func(_ context.Context, _ string, m backup.Meta) (cluster.Backup, error) {
				taken = m.Epoch
				return cluster.Backup{}, nil
			})
			a.shows(true)
			row.change(&a.Latest().Observation)
			_, err := a.backupHere(t.Context(), "")
			if taken != row.epoch || (row.epoch == 0) != errors.Is(err, control.ErrRefused) {
				t.Errorf("taken as epoch %d, %v: want %d", taken, err, row.epoch)
			}
		})
	}
}

// TestNewestBackup: a clock that was ahead once hides no later backup.
func TestNewestBackup(t *testing.T) {
	now := time.Now()
	first, ahead, last := cluster.Backup{Epoch: 1, Index: 5, At: now}, cluster.Backup{Epoch: 1, Index: 7, At: now.Add(time.Hour)}, cluster.Backup{Epoch: 1, Index: 9, At: now.Add(time.Minute)}
	again, next := cluster.Backup{Epoch: 1, Index: 9, At: now.Add(2 * time.Minute)}, cluster.Backup{Epoch: 2, Index: 1, At: now}
	a := bare(t, node.Config{}, Parts{})
	if got := a.catalog.newestBackup(plan.Observation{Reports: []cluster.Report{{Backup: &next}}}); got != nil {
		t.Errorf("without a bootstrap record it has taken over %+v", *got)
	}
	ledger := plan.Ledger{Charter: cluster.Known(cluster.Charter{Epoch: 2})}
	for _, heard := range []struct{ told, want cluster.Backup }{{first, first}, {ahead, ahead}, {last, last}, {ahead, last}, {again, again}, {last, again}, {next, next}, {again, next}} {
		if got := a.catalog.newestBackup(plan.Observation{Ledger: ledger, Reports: []cluster.Report{{Backup: &heard.told}}}); *got != heard.want {
			t.Errorf("told of %+v: newest %+v, want %+v", heard.told, *got, heard.want)
		}
	}
}

// bare is a Backups with a ledger in its own directory.
func bare(t *testing.T, c node.Config, p Parts) *Backups {
	c.DataDir = t.TempDir()
	n := node.New(c)
	p.Contents = storewatch.NewContents(n, node.Vault{}, state.NewLocal(n, nil))
	p.Second, p.Lost = workingCopy{}, func(context.Context, cluster.Loss) error { return nil }
	if p.Losses == nil {
		p.Losses = func() []cluster.Loss { return nil }
	}
	return New(n, p)
}

// workingCopy is a second store that is ready and current.
type workingCopy struct{}

func (workingCopy) CopyDown() error        { return nil }
func (workingCopy) CopyUnready() error     { return nil }
func (workingCopy) LedgerLag() cluster.Lag { return cluster.Lag{} }

func noticesOf(n *node.Node) []string {
	texts, _ := n.NoticesWithKinds()
	return texts
}
