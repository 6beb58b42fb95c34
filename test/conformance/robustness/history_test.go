//go:build integration

package robustness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/test/conformance/rig"
)

// history is what the clients saw, and what the members' WALs hold.
type history struct {
	reports         []report.ClientReport
	persisted       []model.EtcdRequest
	uniqueRevisions bool
}

func (h history) validate(log *zap.Logger) validate.RobustnessResult {
	return validate.ValidateAndReturnVisualize(log, validate.Config{ExpectRevisionUnique: h.uniqueRevisions}, h.reports, h.persisted, 5*time.Minute)
}

// mustBeValid demands success from each validator, because one that was skipped reports no error.
func (h history) mustBeValid(t *testing.T) {
	log := zap.NewExample(zap.IncreaseLevel(zap.ErrorLevel))
	r := h.validate(log)
	for name, result := range map[string]validate.Result{"assumptions": r.Assumptions, "linearizability": r.Linearization.Result, "serializability": r.Serializable, "watches": r.Watch} {
		if result.Status != validate.Success {
			t.Errorf("%s: %q", name, result)
		}
	}
	if t.Failed() {
		h.save(t, log)
		t.FailNow()
	}
}

// save keeps the clients' reports in the format of etcd's tools.
func (h history) save(t *testing.T, log *zap.Logger) {
	dir, err := os.MkdirTemp("", "quorate-history")
	require.NoError(t, err)
	saved, err := report.NewTestReport(log, dir, nil, &report.TrafficDetail{ExpectUniqueRevision: h.uniqueRevisions})
	require.NoError(t, err)
	saved.SetClientReports(h.reports)
	require.NoError(t, saved.SaveEtcdData())
	t.Logf("the history is in %s", dir)
}

// mostFailedPercent is far more than a fault causes, and less than the share of streamed reads.
const mostFailedPercent = 5

// mustHaveServed limits the failed requests, of which the validators accept any number.
// A learner refuses the pinned clients, which have no other address, as fast as they ask.
func (h history) mustHaveServed(t *testing.T, took time.Duration, oldEtcd bool, pinned map[int]bool) {
	var requests, failed, events int
	causes := map[string]int{}
	for _, r := range h.reports {
		events += r.WatchEventCount()
		for _, op := range r.KeyValue {
			cause := op.Output.(model.MaybeEtcdResponse).Error
			lacksMethod := oldEtcd && strings.Contains(cause, "unknown method RangeStream")
			hasOnlyLearner := pinned[r.ClientID] && cause == rpctypes.ErrorDesc(rpctypes.ErrGRPCNotSupportedForLearner)
			if lacksMethod || hasOnlyLearner {
				continue
			}
			if requests++; cause != "" {
				failed++
				causes[cause]++
			}
		}
	}
	t.Logf("%d requests in %.1f s, %.0f a second; %d watch events; %d failed: %v", requests, took.Seconds(), float64(requests)/took.Seconds(), events, failed, causes)
	if 100*failed > mostFailedPercent*requests {
		t.Errorf("more than %d%% of the requests failed", mostFailedPercent)
	}
}

// persistedRequests reads the WALs of a stopped cluster. etcd's reader panics at requests that its
// traffic never sends, so it gets copies without the agents' queries.
func persistedRequests(c *rig.Cluster) []model.EtcdRequest {
	wal.SegmentSizeBytes = 1 << 20
	var copies []string
	for _, m := range c.All {
		state, entries, err := report.ReadWAL(zap.NewNop(), filepath.Join(m.DataDir, "etcd"))
		require.NoError(c.T, err)
		for _, e := range entries {
			if isQuery(e) {
				e.Data = nil
			}
		}
		dir := m.DataDir + ".copy"
		require.NoError(c.T, os.MkdirAll(filepath.Join(dir, "member"), 0o700))
		w, err := wal.Create(zap.NewNop(), filepath.Join(dir, "member", "wal"), nil)
		require.NoError(c.T, err)
		require.NoError(c.T, w.Save(state, entries))
		require.NoError(c.T, w.Close())
		copies = append(copies, dir)
	}
	persisted, err := report.PersistedRequests(zap.NewNop(), copies)
	require.NoError(c.T, err)
	return persisted
}

// isQuery reports that an entry only asks for the alarms, or for the state of authentication.
func isQuery(e *raftpb.Entry) bool {
	var r pb.InternalRaftRequest
	if e.GetType() != raftpb.EntryNormal || proto.Unmarshal(e.Data, &r) != nil {
		return false
	}
	return r.AuthStatus != nil || r.AuthUserList != nil || r.AuthRoleList != nil || r.Alarm != nil && r.Alarm.Action == pb.AlarmRequest_GET
}
