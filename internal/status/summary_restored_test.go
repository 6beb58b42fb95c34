package status

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestRestored(t *testing.T) {
	const key = "backups/0000000001/20270105T100000Z-40-0123456789abcdef.json"
	taken := time.Date(2027, 1, 5, 10, 0, 0, 0, time.UTC)
	log := cluster.LogEnd{Epoch: 1, Chain: 1, Number: 7, Revision: 52, At: taken.Add(time.Minute)}
	whole := cluster.Seed{Kind: cluster.SeedBackup, Backup: key, Log: log}
	rewound := whole
	rewound.Rewind.Revision = 45
	for name, c := range map[string]struct {
		seed cluster.Seed
		disk cluster.Epoch
		want Restored
	}{
		"a snapshot and its log": {whole, 2, Restored{log.At, 52}},
		"a snapshot alone":       {cluster.Seed{Kind: cluster.SeedBackup, Backup: key}, 2, Restored{taken, 40}},
		"not restored yet":       {whole, 1, Restored{}},
		"a survivor's disk":      {cluster.Seed{Kind: cluster.SeedSurvivor, Revision: 9}, 2, Restored{}},
		"a rewind":               {rewound, 2, Restored{}},
		"before a fatal entry":   {whole.EndingBefore(cluster.FatalEntry{Term: 2, Index: 50}), 2, Restored{}},
		"an import":              {cluster.Seed{Kind: cluster.SeedBackup, Backup: "backups/0000000000/20270105T100000Z-40-0123456789abcdef.json"}, 2, Restored{}},
	} {
		r := cluster.Report{Cluster: "c", Charter: &cluster.Charter{Epoch: 2, Seed: c.seed, At: time.Now()},
			Disk: cluster.Disk{State: cluster.DiskData, Stamp: &cluster.Stamp{Epoch: c.disk}}}
		if got := Summarize("c", 3, []cluster.Report{r}, nil, time.Now()).Restored; got != c.want {
			t.Errorf("%s: %+v; want %+v", name, got, c.want)
		}
	}
}
