package supervisor

import (
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

func TestAuthCheck(t *testing.T) {
	ready, unready, unread := cluster.Known(cluster.ReadyMark{}), cluster.Absent[cluster.ReadyMark](), cluster.Unknown[cluster.ReadyMark]()
	const pending, on, off = cluster.AuthPending, cluster.AuthOn, cluster.AuthOff
	type round struct {
		after time.Duration
		epoch cluster.Epoch
		mark  cluster.Fact[cluster.ReadyMark]
		etcd  string // its answer; empty: it must not be asked
		want  cluster.Auth
	}
	for name, rounds := range map[string][]round{
		"a bootstrap":                    {{0, 1, unready, "", pending}, {0, 1, ready, "on", on}, {time.Hour, 1, ready, "", on}},
		"the store fails in a bootstrap": {{0, 1, unread, "off", pending}, {0, 1, unread, "", pending}, {0, 1, ready, "on", on}},
		"a restart without the store":    {{0, 1, unread, "on", on}},
		"the flag is added later":        {{0, 1, ready, "off", off}, {0, 1, ready, "", off}, {authEvery, 1, ready, "error", off}, {authEvery, 1, ready, "on", on}},
		"an empty epoch follows":         {{0, 1, ready, "on", on}, {0, 2, unready, "", pending}, {0, 2, ready, "on", on}},
		"etcd cannot tell":               {{0, 1, unready, "", pending}, {0, 1, ready, "error", ""}, {0, 1, ready, "", ""}},
	} {
		var c authCheck
		now := time.Unix(1e9, 0)
		for i, r := range rounds {
			o := plan.Observation{Settings: plan.Settings{EnableAuth: true}, Ledger: plan.Ledger{Ready: r.mark}, Etcd: cluster.Known(cluster.EtcdState{Healthy: true}),
				Disk: cluster.Disk{State: cluster.DiskData, Stamp: &cluster.Stamp{Epoch: r.epoch}}}
			now, c = now.Add(r.after), c.in(o)
			if c.due(o, now) != (r.etcd != "") {
				t.Errorf("%s, round %d: a check is due: %v", name, i, c.due(o, now))
			}
			if r.etcd != "" {
				c = c.answered(o, now, r.etcd == "on", map[string]error{"error": errors.New("unimplemented")}[r.etcd])
			}
			if got := c.state(o); got != r.want {
				t.Errorf("%s, round %d: got %q, want %q", name, i, got, r.want)
			}
		}
	}
	for name, row := range map[string]struct {
		flag bool
		mark cluster.Fact[cluster.ReadyMark]
		etcd cluster.EtcdState
		want cluster.Auth
	}{
		"without the flag":           {false, unready, cluster.EtcdState{Healthy: true}, ""},
		"a voter that has not asked": {true, ready, cluster.EtcdState{Healthy: true}, pending},
		"a rejected login":           {true, unread, cluster.EtcdState{Denied: true}, on},
		"a spare in a bootstrap":     {true, unready, cluster.EtcdState{}, pending},
		"a spare":                    {true, ready, cluster.EtcdState{}, ""},
		"a learner":                  {true, ready, cluster.EtcdState{Healthy: true, Learner: true}, ""},
	} {
		o := plan.Observation{Settings: plan.Settings{EnableAuth: row.flag}, Ledger: plan.Ledger{Ready: row.mark}, Etcd: cluster.Known(row.etcd)}
		if got := (authCheck{}).state(o); got != row.want {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}
