package status

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestEtcdChanged(t *testing.T) {
	report := func(epoch cluster.Epoch, from, to int, runs string) cluster.Report {
		return cluster.Report{Cluster: "c", Etcd: cluster.EtcdState{Version: runs}, Charter: &cluster.Charter{Epoch: epoch,
			Seed: cluster.Seed{Etcd: cluster.Version{Major: 3, Minor: from, Patch: 23}}, EtcdVersions: []cluster.Version{{Major: 3, Minor: to}}}}
	}
	unrecorded := cluster.Report{Cluster: "c", Charter: &cluster.Charter{Epoch: 2}}
	const change = " changed etcd from 3.4 to 3.6, because too few nodes had 3.4; see `quorate manual rolling-restarts#upgrade-etcd`"
	for name, c := range map[string]struct {
		reports []cluster.Report
		want    string
	}{
		"a recovery":                 {[]cluster.Report{report(2, 4, 6, "3.6.14")}, "the recovery that began epoch 2" + change},
		"an import":                  {[]cluster.Report{report(1, 4, 6, "3.6.14")}, "the import that began epoch 1" + change},
		"an older agent's copy":      {[]cluster.Report{unrecorded, report(2, 4, 6, "3.6.14")}, "the recovery that began epoch 2" + change},
		"the same minor version":     {[]cluster.Report{report(2, 6, 6, "3.6.14")}, ""},
		"it has been upgraded since": {[]cluster.Report{report(2, 4, 6, "3.7.5")}, ""},
		"an earlier epoch's":         {[]cluster.Report{report(2, 4, 6, "3.6.14"), report(3, 6, 6, "3.6.14")}, ""},
	} {
		if got := Summarize("c", 3, c.reports, nil, time.Now()).EtcdChanged; got != c.want {
			t.Errorf("%s: %q; want %q", name, got, c.want)
		}
	}
}
