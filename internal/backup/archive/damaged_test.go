package archive

import "testing"

func TestMarkedSnapshotBeginsNoRange(t *testing.T) {
	w := steady(t, 3)
	for i, want := range []string{"B-12", "A-12"} {
		must(t, w.MarkDamage(t.Context(), map[string]bool{w.snapshots[0].Key: i == 0}))
		if got := w.brief(w.ranges()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
