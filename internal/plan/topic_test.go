package plan

import "testing"

func TestTopic(t *testing.T) {
	slower := func(o *Observation) {
		o.Care.Own.Fsync *= 2
		for i := range o.Reports {
			o.Reports[i].Care.Fsync *= 2
		}
	}
	for _, name := range []string{"a", "c"} { // the leader and a follower
		d, later := Decide(house3(slow(name))), Decide(house3(slow(name), slower))
		if d.Detail == later.Detail || !later.Repeats(d) {
			t.Errorf("a measurement changes the topic of %q and %q", d, later)
		}
	}
	lossy := func(n int) Decision { return Decide(compared(linked(late(n), "ac", "bc"))) }
	if d, later := lossy(20), lossy(30); d.Detail == later.Detail || !later.Repeats(d) {
		t.Errorf("a measurement changes the topic of %q and %q", d, later)
	}
	b, c := Decide(house3(slow("b"))), Decide(house3(slow("c")))
	if c.Topic() == b.Topic() || c.Repeats(b) {
		t.Errorf("%q and %q have one topic", b, c)
	}
	if do(VerbKeep, "backup_due", nil, TakeBackup{"b"}).Repeats(do(VerbKeep, "backup_due", nil, TakeBackup{"c"})) {
		t.Error("other steps repeat a decision")
	}
}
