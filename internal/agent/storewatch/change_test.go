package storewatch

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// TestChangeOfStore: what the store lacks is put down to the change while the agents differ, and until
// the first snapshot after that. Then it is a loss again.
func TestChangeOfStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := keeping(t)
		own := b.Store.String()
		reports := func(newest, theirs string) {
			s := *b.Latest()
			s.Report.Backup, s.Report.StoreUse = &cluster.Backup{Key: newest}, cluster.StoreUse{Name: own, BackupIn: []string{own}, Others: []string{"s3://old"}}
			s.Observation.Reports = []cluster.Report{{Name: "b", StoreUse: cluster.StoreUse{Name: theirs}}}
			b.Publish(&s)
			time.Sleep(time.Minute) // of the bubble's clock
		}
		losesUpTo := func(index uint64) {
			b.HearStored(cluster.Stored{Epoch: 1, Index: index, Term: 1})
			b.StoreReplaced()
			time.Sleep(time.Minute)
		}
		wants := func(when string, lacks, byChange bool) {
			t.Helper()
			if (b.Lacks() != "") != lacks || lacks && b.LacksByChange() != byChange {
				t.Fatalf("%s: it lacks %q, by a change: %v", when, b.Lacks(), b.LacksByChange())
			}
		}
		reports("first", "s3://old")
		losesUpTo(20)
		wants("b has shipped to the old store", true, true)
		stored(t, b, 20)
		reports("second", "s3://old")
		wants("b stays on the old store", false, false)
		reports("second", own)
		wants("b has moved", true, true)
		stored(t, b, 30)
		reports("third", own)
		wants("the move is complete", false, false)
		losesUpTo(40)
		wants("a later loss", true, false)
	})
}
