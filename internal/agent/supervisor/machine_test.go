package supervisor

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/limits"
)

func TestNewClients(t *testing.T) {
	serving := cluster.Report{Etcd: cluster.EtcdState{Healthy: true, PID: 1}}
	for name, row := range map[string]struct {
		before, after cluster.Report // the first attempt
		failures      int
		refuses       bool
	}{
		"a client connects":     {serving, serving, 0, false},
		"one attempt fails":     {serving, serving, 1, false},
		"every attempt fails":   {serving, serving, 100, true},
		"etcd does not serve":   {cluster.Report{}, cluster.Report{}, 100, false},
		"etcd begins to stop":   {serving, cluster.Report{Etcd: serving.Etcd, Restarting: true}, 100, false},
		"another etcd has come": {serving, cluster.Report{Etcd: cluster.EtcdState{Healthy: true, PID: 2}}, 100, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			sv, tries := &Supervisor{Node: node.New(node.Config{})}, 0
			sv.Publish(&node.Snapshot{Report: row.before})
			why := sv.tryNewClient(t.Context(), func(ctx context.Context) error {
				sv.Publish(&node.Snapshot{Report: row.after})
				if tries++; tries <= row.failures {
					<-ctx.Done()
				}
				return ctx.Err()
			})
			if strings.Contains(why, "no new clients: a new connection gets no response") != row.refuses {
				t.Errorf("%s: %q", name, why)
			}
		})
	}
}

func TestHung(t *testing.T) {
	for name, row := range map[string]struct {
		served   bool
		peerPort error
		hung     bool
	}{
		"it waits for a leader after its start": {false, nil, false},
		"neither port responds":                 {false, context.DeadlineExceeded, true},
		"it has stopped serving":                {true, nil, true},
	} {
		sv := &Supervisor{Node: node.New(node.Config{AtPeer: func(context.Context, string) (etcd.PeerPort, error) { return etcd.PeerPort{}, row.peerPort }})}
		running := plan.Process{Running: true}
		if row.served {
			sv.isHung(t.Context(), time.Now(), Facts{Process: running, Etcd: cluster.Known(cluster.EtcdState{})})
		}
		if sv.isHung(t.Context(), time.Now(), Facts{Process: running}) != row.hung {
			t.Errorf("%s: hung is %t", name, !row.hung)
		}
	}
}

func TestShortages(t *testing.T) {
	low, warning := shortages([]consumer{
		{"etcd", []limits.Use{{Resource: limits.OpenFiles, Used: 90, Limit: 100}}},
		{"the agent", []limits.Use{{Resource: limits.OpenFiles, Used: 9, Limit: 100}}}})
	if !low[limits.OpenFiles] || low[limits.Inodes] || warning == nil ||
		!strings.HasPrefix(warning.Error(), "etcd uses 90% of the 100 open files") || strings.Contains(warning.Error(), "agent") {
		t.Errorf("%v: %v", low, warning)
	}
}

func TestMemoryHint(t *testing.T) {
	for _, row := range []struct {
		exit, line string
		hints      bool
	}{
		{"signal: killed", "no error logged", true},
		{"exit status 2", "fatal error: runtime: out of memory", true},
		{"exit status 2", "failed to open database: cannot allocate memory", true},
		{"signal: terminated", "no error logged", false},
		{"exit status 1", "address already in use", false},
	} {
		if hint := memoryHint(row.exit, row.line); strings.Contains(hint, "lack of memory") != row.hints {
			t.Errorf("%s, %s: %q", row.exit, row.line, hint)
		}
	}
}
