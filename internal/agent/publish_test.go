package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/dns/publish"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// TestStoodThroughAClockSet: for how long an etcd has had to restart is told right
// where the machine's clock has been put back by an hour since.
func TestStoodThroughAClockSet(t *testing.T) {
	since := time.Now()
	now := since.Add(time.Minute)
	*(*uint64)(unsafe.Pointer(&now)) -= 3600 << 30 // the wall clock's seconds; the monotonic reading stays
	if now.Sub(since) != time.Minute || now.Round(0).Sub(since.Round(0)) != time.Minute-time.Hour {
		t.Fatal("package time keeps its two readings otherwise")
	}
	raw, err := json.Marshal(plan.Report(plan.Observation{Now: now, Process: plan.Process{Stale: cluster.Stale{Why: plan.StaleCA, Since: since}}}, plan.Decision{}))
	if err != nil {
		t.Fatal(err)
	}
	var heard cluster.Report
	if err := json.Unmarshal(raw, &heard); err != nil {
		t.Fatal(err)
	}
	if got := heard.At.Sub(heard.Stale.Since); got != time.Minute {
		t.Errorf("others hear that it has stood for %s", got)
	}
}

// TestSlowDiskIsSaidOnce: of a disk that stays slow each round tells how slow it is
// just now. The log has one line, and status since when.
func TestSlowDiskIsSaidOnce(t *testing.T) {
	offers, err := etcd.OpenOffers(t.Context(), etcd.BuiltInSpec, t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	a := newAgent(Options{Name: "a", DataDir: t.TempDir()}, Parts{Log: slog.New(slog.NewTextHandler(&log, nil)), Offers: offers})
	began := time.Now()
	for i, took := range []time.Duration{1234 * time.Millisecond, 2 * time.Second, 1*time.Minute + 50*time.Millisecond} {
		o := plan.Observation{Now: began.Add(time.Duration(i) * time.Second), Process: plan.Process{Running: true}}
		o.Etcd = cluster.Known(cluster.EtcdState{Healthy: true, Leader: 1, MemberID: 1})
		o.Self.PeerURL = "http://a:2380"
		o.Members = cluster.Known([]cluster.Member{{ID: 1, Name: "a", PeerURLs: []string{o.Self.PeerURL}}, {ID: 2, Name: "b", PeerURLs: []string{"http://b:2380"}}})
		faster := cluster.EtcdState{Running: true, Healthy: true, Leader: 1, MemberID: 2}
		o.Reports = []cluster.Report{{Name: "b", PeerURL: "http://b:2380", Etcd: faster, Care: cluster.Care{Fsync: time.Millisecond}}}
		o.Probes = map[cluster.MemberID]plan.Probe{2: {State: faster, Healthy: true}}
		o.Disk = cluster.Disk{State: cluster.DiskData, MemberID: 1, Stamp: &cluster.Stamp{Epoch: 1}}
		o.Ledger.Lock, o.Ledger.Roll = cluster.Absent[cluster.Lock](), cluster.Absent[cluster.Roll]()
		o.Care.Own.Slow, o.Care.Own.Fsync, o.Care.Unburdened = true, took, o.Now
		ails := plan.Ailments(o)
		if len(ails) != 1 || !strings.Contains(ails[0].Why, took.String()) {
			t.Fatalf("its ailments are %v", ails)
		}
		a.publish(o, plan.Decide(o))
		if r := a.Report(); !strings.Contains(r.Reason, took.String()) || !r.Since.Equal(began) {
			t.Errorf("after %s: %q since %s", took, r.Reason, r.Since.Sub(began))
		}
	}
	if n := strings.Count(log.String(), "msg="); n != 1 {
		t.Errorf("%d lines:\n%s", n, &log)
	}
}

// TestFailingProvidersAreInTheStatus: what the components know reaches the report.
func TestFailingProvidersAreInTheStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAgent(Options{Name: "a", Host: "10.0.0.1", Etcd: etcd.Config{PeerPort: 2380}, DataDir: t.TempDir(),
			Naming: plan.Naming{Style: plan.StyleEtcd, Zone: "example.org", TTL: time.Minute}}, Parts{Source: denied{}, Names: denied{}, Secure: Schemes{Peer: "http"}})
		c := cluster.Charter{Epoch: 1}
		o := plan.Observation{Now: time.Now(), Self: a.self(), Disk: cluster.Disk{State: cluster.DiskData, Stamp: &cluster.Stamp{Epoch: 1, Charter: c}},
			Etcd:    cluster.Known(cluster.EtcdState{Healthy: true, Leader: 1, MemberID: 1}),
			Members: cluster.Known([]cluster.Member{{ID: 1, Name: "a", PeerURLs: []string{a.node.PeerURL()}}}),
			Ledger:  plan.Ledger{Charter: cluster.Known(c), Ready: cluster.Known(cluster.ReadyMark{Epoch: 1})}}
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		a.dns.Offer(o)
		a.node.Go(ctx, a.gossip.Run, a.dns.Run)
		a.node.Work.Wait()
		a.publish(o, plan.Decision{})
		if n := a.Status().Nodes; len(n) != 1 || n[0].DiscoveryError != "no list" || n[0].DNSError != "no update" {
			t.Errorf("%+v", n)
		}
	})
}

type denied struct{}

func (denied) View(context.Context) (cluster.View, error) {
	return cluster.View{}, errors.New("no list")
}
func (denied) Reconcile(context.Context, publish.Wish) (publish.Result, error) {
	return publish.Result{}, errors.New("no update")
}

// TestQuietStart: a healthy node warns of nothing before etcd starts, though its first round
// comes before the first answer of the store and of discovery. A missing store is one warning.
func TestQuietStart(t *testing.T) {
	for _, missing := range []bool{false, true} {
		dir := t.TempDir()
		st, err := store.Open(t.Context(), "file://"+dir, "test")
		if err == nil && missing {
			err = os.RemoveAll(dir)
		}
		if err != nil {
			t.Fatal(err)
		}
		defer st.Close()
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			a := newAgent(Options{Name: "a", DataDir: t.TempDir(), Settings: plan.Settings{Cluster: "test", HasStore: true, Size: 3}},
				Parts{Log: slog.New(slog.NewTextHandler(&log, nil)), Store: st, Offers: &etcd.Offers{}})
			round := func() {
				o := plan.Observation{Now: time.Now(), Settings: a.orders.settings, Self: a.self(), Disk: cluster.Disk{State: cluster.DiskEmpty, ID: "d"}}
				o = a.withGossip(o)
				o.Ledger.Backups, o.Stored = a.stored.Observe(o)
				a.publish(o, plan.Decide(o))
			}
			round()
			ctx, stop := context.WithTimeout(t.Context(), 5*time.Minute+time.Millisecond) // between two reads
			defer stop()
			a.node.Go(ctx, a.book.Run, a.stored.Run)
			a.node.Work.Wait()
			round()
			warnings := strings.Count(log.String(), "level=WARN") + strings.Count(log.String(), "level=ERROR")
			if missing && warnings != 1 || !missing && (warnings > 0 || strings.Contains(log.String(), "unreadable")) {
				t.Errorf("the store is missing: %t\n%s", missing, &log)
			}
		})
	}
}
