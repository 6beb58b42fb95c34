package replay

import (
	"strings"
	"testing"
	"time"
)

// TestClockAheadOnQuietCluster: two snapshots have the same revision, and the earlier one has the
// later time. Only the later one leads to the log, which holds every write since.
func TestClockAheadOnQuietCluster(t *testing.T) {
	s := newSketch(t)
	s.snapshotAt(1, 10, second(10).Add(26*time.Hour))
	s.snapshotOf(1, 20, 10, second(20))
	s.chain(1, 2, 21, 3)
	if got, want := s.says(Cut{}), "epoch 1, 20 and 3 segments to 50"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// TestClocks: a restore to a moment never holds what was written after it, because
// somebody's clock was wrong: the log dates the snapshots, and a log whose own times
// go back is not gone by.
func TestClocks(t *testing.T) {
	const off, back = 5 * time.Minute, "the log's timestamps are out of order"
	behind := func(n int) time.Duration { // since segment 31 another ships, whose clock is behind
		if n > 30 {
			return -off
		}
		return 0
	}
	ahead := func(n int) time.Duration { // one did for a while, whose clock was ahead
		if n > 20 && n <= 40 {
			return off
		}
		return 0
	}
	right := func(int) time.Duration { return 0 }
	for name, test := range map[string]struct {
		off  func(int) time.Duration
		late time.Duration // the clock of who took the snapshot at index 300, 0: there is none
		cut  uint64
		want string
	}{
		"a shipper's clock is behind":              {behind, 0, 150, back},
		"a shipper's clock was ahead":              {ahead, 0, 550, back},
		"before it was":                            {ahead, 0, 150, "epoch 1, 10 and 14 segments to 150"},
		"a snapshot's clock was behind":            {right, -off, 150, "epoch 1, 10 and 14 segments to 150"},
		"a snapshot's clock was ahead":             {right, off, 450, "epoch 1, 300 and 15 segments to 450"},
		"a snapshot right before, its clock ahead": {right, off, 300, "epoch 1, 300 and 0 segments to 300"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSketch(t)
			s.snapshot(1, 10)
			if test.late != 0 {
				s.snapshotAt(1, 300, second(300).Add(test.late))
			}
			s.chainBy(1, 1, 11, 60, test.off)
			if got := s.says(Cut{Time: second(test.cut)}); !strings.HasPrefix(got, test.want) {
				t.Errorf("%s, want %s", got, test.want)
			}
		})
	}
}
