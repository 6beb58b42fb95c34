package handover

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestUnplannedElections(t *testing.T) {
	// Each letter is a second: . nothing changes, a announces a transfer, v is a vote without a
	// winner, E elects a leader, d has etcd down, and N begins another cluster.
	for story, want := range map[string]int{"...": 0, ".E.": 1, ".vvE": 1, ".aE": 0, ".aEE": 1, ".a..........E": 1, ".dE": 0, ".N": 0} {
		var el elections
		now, e, got := time.Now(), cluster.EtcdState{ClusterID: 1, Term: 1}, 0
		for _, letter := range story {
			now, e.Leader = now.Add(time.Second), 1
			switch letter {
			case 'a':
				el.announce(now)
			case 'v':
				e.Term, e.Leader = e.Term+1, 0
			case 'E':
				e.Term++
			case 'N':
				e.Term, e.ClusterID = e.Term+1, 2
			}
			if el.observe(now, letter != 'd', e) {
				got++
			}
		}
		if got != want {
			t.Errorf("%s: %d unplanned elections, want %d", story, got, want)
		}
	}
}
