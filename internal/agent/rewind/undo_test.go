package rewind

import (
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/version"
)

// The rows on 8 GiB are the sizes in charts/DESIGN.md.
func TestUndoWarning(t *testing.T) {
	const wal = 7 * 64_000_000
	volume := func(totalMiB, databaseMiB int64) voterSpace {
		return voterSpace{name: "a", total: totalMiB << 20, free: (totalMiB-databaseMiB)<<20 - wal}
	}
	with := func(v voterSpace, change func(*voterSpace)) voterSpace { change(&v); return v }
	for name, tt := range map[string]struct {
		voter       voterSpace
		now, target int64 // MiB
		etcd, want  string
	}{
		"1.5 GiB on 8":        {voter: volume(8192, 1536), now: 1536, target: 1536},
		"1.6 GiB on 8":        {voter: volume(8192, 1638), now: 1638, target: 1638, want: "needs about 4556 MiB, and about 4366 MiB would be left"},
		"2 GiB on 10":         {voter: volume(10240, 2048), now: 2048, target: 2048},
		"to a small database": {voter: volume(8192, 2048), now: 2048, target: 10},
		"an older etcd's log": {voter: volume(8192, 1536), now: 1536, target: 1536, etcd: "3.5.21", want: "too little free space"},
		"with a store":        {voter: with(volume(8192, 1536), func(v *voterSpace) { v.stored = 1 << 30 }), now: 1536, target: 1536, want: "too little free space"},
		"an earlier release":  {voter: with(volume(8192, 1638), func(v *voterSpace) { v.total = 0 }), now: 1638, target: 1638, want: "needs about 4556 MiB"},
		"unknown":             {voter: voterSpace{name: "a"}, now: 1638, target: 1638},
		"with earlier copies": {voter: with(volume(900, 1), func(v *voterSpace) { v.quarantined = "these copies" }), now: 1, target: 1, want: "Already, these copies"},
	} {
		if tt.etcd == "" {
			tt.etcd = version.Version
		}
		got := newUndoSpace(tt.now<<20, tt.target<<20, tt.etcd).warning(tt.voter)
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
