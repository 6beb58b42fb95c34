package builtin

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/features"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/gate"
	"github.com/quorate/quorate/internal/testutil/process"
)

// timedJoiner gets its entries, and begins to stop, so long after it began.
type timedJoiner struct {
	began          time.Time
	entries, stops time.Duration
}

func (j timedJoiner) hasEntries() bool { return time.Since(j.began) >= j.entries }
func (j timedJoiner) stopping() bool   { return time.Since(j.began) >= j.stops }

func TestAnnouncementIsHeld(t *testing.T) {
	const never, s, joins = time.Hour, time.Second, embed.ClusterStateFlagExisting
	for name, row := range map[string]struct {
		state                                  string
		arrives, applied, entries, stops, want time.Duration
	}{
		"until a snapshot is applied":     {joins, s, 9 * s, 2 * s, never, 9 * s},
		"until the limit for a snapshot":  {joins, s, never, never, never, s + snapshotLimit},
		"until etcd stops":                {joins, s, never, never, 3 * s, 3 * s},
		"until entries arrive":            {joins, never, never, s, never, s},
		"until the limit for any message": {joins, never, never, never, never, announceLimit},
		"not unless it joins":             {embed.ClusterStateFlagNew, never, never, never, never, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg, began, opened := embed.NewConfig(), time.Now(), false
				cfg.ClusterState = row.state
				cues := map[string]func(){serves: func() { opened = true }}
				holdAnnouncement(cfg, cues, timedJoiner{began, row.entries, row.stops})
				defer time.AfterFunc(row.arrives-time.Millisecond, func() { cues[receiving]() }).Stop()
				defer time.AfterFunc(row.applied-time.Millisecond, func() { cues[applied]() }).Stop()
				propose := func(when string, want time.Duration) {
					if on := cfg.ServerFeatureGate.Enabled(features.PriorityRequest); on || time.Since(began) != want {
						t.Errorf("%s: answered %t after %s, want false after %s", when, on, time.Since(began), want)
					}
				}
				propose("while etcd starts", 0)
				if cues[serves](); !opened {
					t.Error("the earlier cue is lost")
				}
				propose("the first proposal", row.want)
				propose("the second proposal", row.want)
			})
		})
	}
}

// member is a built-in etcd in a process of its own.
type member struct {
	*etcd.Client
	process *os.Process
	url     string
	log     string
}

func startMember(t *testing.T, name, peerURL, initial, state string) member {
	dir, clientURL := t.TempDir(), "http://"+process.FreeAddr(t)
	variable, socket, _ := strings.Cut(gate.Env(dir), "=")
	t.Setenv(variable, socket)
	m := member{Client: etcd.Dial(clientURL, etcd.TLSFiles{}, etcd.Credentials{}), url: clientURL, log: filepath.Join(dir, "log")}
	t.Cleanup(m.Close)
	m.process = process.Start(t, os.Args[0], "etcd", "--name="+name, "--data-dir="+filepath.Join(dir, "data"), "--log-outputs="+m.log,
		"--listen-client-urls="+clientURL, "--advertise-client-urls="+clientURL, "--listen-peer-urls="+peerURL, "--initial-advertise-peer-urls="+peerURL,
		"--initial-cluster="+initial, "--initial-cluster-state="+state, "--snapshot-count=10", "--snapshot-catchup-entries=1")
	return m
}

// awaitStatus returns the member's status once it serves clients and has stored its version, which is a new cluster's last entry.
func (m member) awaitStatus(t *testing.T) cluster.EtcdState {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for {
		s, err := m.Status(ctx)
		if err == nil && !s.Storage.Zero() {
			return s
		}
		if ctx.Err() != nil {
			t.Fatalf("etcd does not serve: %v", err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// snapshotIndex is the index of the first snapshot that the member has received, or 0.
func (m member) snapshotIndex(t *testing.T) uint64 {
	log, err := os.ReadFile(m.log)
	must(t, err)
	for line := range strings.Lines(string(log)) {
		var e struct {
			Message string `json:"msg"`
			Index   uint64 `json:"incoming-snapshot-index"`
		}
		if json.Unmarshal([]byte(line), &e) == nil && e.Message == receiving {
			return e.Index
		}
	}
	return 0
}

// TestSnapshotPrecedesAnnouncement: the snapshot that a joining member gets has no entry from after
// its start. Without the hold that is a race, so several members join.
func TestSnapshotPrecedesAnnouncement(t *testing.T) {
	leaderURL := "http://" + process.FreeAddr(t)
	leader := startMember(t, "a", leaderURL, "a="+leaderURL, embed.ClusterStateFlagNew)
	leader.awaitStatus(t)
	must(t, leader.Propose(t.Context(), 200, 8))
	for i := range 6 {
		name, peerURL := fmt.Sprint("m", i), "http://"+process.FreeAddr(t)
		id, _, err := leader.AddLearner(t.Context(), peerURL)
		must(t, err)
		must(t, leader.Healthy(t.Context())) // the status then counts the new member's entry
		added := leader.awaitStatus(t).Index
		m := startMember(t, name, peerURL, "a="+leaderURL+","+name+"="+peerURL, embed.ClusterStateFlagExisting)
		m.awaitStatus(t)
		if got := m.snapshotIndex(t); got != added {
			t.Fatalf("%s got a snapshot at index %d, want %d", name, got, added)
		}
		if log, _ := os.ReadFile(m.log); !strings.Contains(string(log), `"msg":"`+applied+`"`) {
			t.Fatalf("%s has not logged %q, which ends the hold", name, applied)
		}
		must(t, m.process.Kill())
		must(t, leader.Remove(t.Context(), id))
	}
}
