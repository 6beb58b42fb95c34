package ship

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
)

// A poll's revision may be older than its index, so only the next poll's is an upper bound.
func TestCeiling(t *testing.T) {
	var m marks
	want := func(why string, first, last uint64, b chain.Bound) {
		t.Helper()
		if got := m.ceilingWithin(first, last); got != b {
			t.Errorf("%s: %+v, want %+v", why, got, b)
		}
	}
	m.note(20, 9, time.Now())
	want("after one poll", 11, 20, chain.Bound{})
	m.note(30, 15, time.Now())
	want("inside the segment", 11, 30, chain.Bound{Index: 20, Revision: 15})
	want("after the segment", 11, 18, chain.Bound{Index: 18, Revision: 15})
	want("before the segment", 21, 30, chain.Bound{})
	m.missed()
	m.note(30, 12, time.Now())
	want("etcd may have restarted, and be catching up", 21, 30, chain.Bound{})
	m.note(30, 16, time.Now())
	want("idle", 21, 30, chain.Bound{Index: 30, Revision: 16})
}
