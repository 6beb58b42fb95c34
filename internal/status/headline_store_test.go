package status

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// TestBackupsStopOnlyIfNoAgentCanStore: the leader's agent, a, cannot use the store.
func TestBackupsStopOnlyIfNoAgentCanStore(t *testing.T) {
	const long = 2 * time.Minute
	for name, row := range map[string]struct {
		shipper          string
		failsFor, stored time.Duration // how long ago the leader's failure began, and the last write was stored
		change           func(*cluster.Report)
		stopped          bool
	}{
		"b stores writes":                {"b", long, 0, nil, false},
		"the failure has just begun":     {"b", 4 * time.Second, 0, nil, false},
		"b stores, but reads no ledger":  {"b", long, 0, func(r *cluster.Report) { r.Care.Ledger.FailsFor = long }, false},
		"idle, and b reads the store":    {"b", long, time.Hour, nil, false},
		"idle, and b has had no time":    {"b", 4 * time.Second, time.Hour, nil, true},
		"idle, and b's reads fail too":   {"b", long, time.Hour, func(r *cluster.Report) { r.Care.Ledger.FailsFor = time.Second }, true},
		"idle, and b would not say so":   {"b", long, time.Hour, func(r *cluster.Report) { r.StoreUse.Name = "" }, true},
		"b's uploads have begun to fail": {"b", long, 5 * time.Second, func(r *cluster.Report) { r.Log.Unable, r.Log.Failing = "denied", moment }, true},
		"idle, and a is the shipper":     {"a", long, time.Hour, nil, true},
	} {
		reports, members := abc(func(all map[string]*cluster.Report) {
			for _, r := range all {
				r.BackupOnly, r.StoreUse.Name, r.Backup = true, "s3://b", &cluster.Backup{Epoch: 2, At: moment}
			}
			all["a"].Care.Store, all["a"].Care.StoreSince = "denied", moment.Add(-row.failsFor)
			all[row.shipper].Log = &cluster.LogReport{Shipping: true, End: cluster.LogEnd{Epoch: 2, Chain: 1, Number: 3, At: moment.Add(-row.stored)}}
			if row.change != nil {
				row.change(all[row.shipper])
			}
		})
		s := Summarize("c", 3, reports, members, moment)
		h, f := BackupHeadline(s), s.Find(CodeStoreFailing)
		namesLeader := h.Verdict == "backups AT RISK" && f.Variant == leaderLacksStore && slices.Equal(f.Nodes, []string{"a"})
		if row.stopped && h.Verdict != "backups STOPPED" || !row.stopped && !namesLeader {
			t.Errorf("%s: %s\n%s", name, h, f.Reason)
		}
	}
}

func TestRangesComeFromAnAgentThatCanList(t *testing.T) {
	for cause, want := range map[string]int64{"": 1, "denied": 9} {
		reports, members := abc(func(all map[string]*cluster.Report) {
			all["a"].Care.Store = cause
			all["a"].Restorable = &cluster.Restorable{Ranges: []cluster.Range{{LastRevision: 1}}}
			all["b"].Restorable = &cluster.Restorable{Ranges: []cluster.Range{{LastRevision: 9}}}
		})
		if got := Summarize("c", 3, reports, members, moment).Restorable.Ranges[0].LastRevision; got != want {
			t.Errorf("the leader's failure is %q, and the ranges end at revision %d", cause, got)
		}
	}
}
