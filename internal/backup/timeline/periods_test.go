package timeline

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// In either direction, the periods hold each stored change once, and a gap is named.
func TestPeriods(t *testing.T) {
	for name, c := range map[string]struct {
		damage      harm
		want, warns string
	}{
		"whole":                     {nil, "2-64", ""},
		"a damaged snapshot":        {damageSnapshot(1), "2-64", "skipping a snapshot"},
		"a damaged newest snapshot": {damageSnapshot(2), "2-64", "skipping a snapshot"},
		"a missing segment":         {remove(2), "2-10 21-64", "between revisions 10 and 20 is not stored"},
		"a damaged segment":         {damageSegment(2), "2-10 21-64", "between revisions 10 and 20 is not stored"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			stored := fixture(t, true, c.damage)
			for _, order := range [][]int{{0, 1, 2}, {2, 1, 0}} {
				r, warnings := *stored, ""
				r.Warn = func(text string) { warnings += text + "\n" }
				defer r.KeepLastSnapshot()()
				periods := r.Periods()
				if start, err := periods.Start(t.Context(), 3); err != nil || start != (cluster.Point{}) {
					t.Fatalf("a fourth period: %v, %v", start, err)
				}
				var revisions []int64
				for _, i := range order {
					_, _, err := periods.Read(t.Context(), i, time.Time{}, func(c keytable.Change, at func() cluster.Point) {
						revisions = append(revisions, at().Revision)
						if was := c.Previous(); c.Revision > 2 && string(was.GetValue()) != fmt.Sprint(c.Revision-3) {
							t.Errorf("revision %d replaces %v", c.Revision, was)
						}
					})
					if err != nil {
						t.Fatal(err)
					}
				}
				var got runs
				for _, revision := range slices.Sorted(slices.Values(revisions)) {
					_ = got.Revision(cluster.Point{Revision: revision}, replay.Origin{}, 0)()
				}
				if got.end(); strings.Join(got.text, " ") != c.want || !strings.Contains(warnings, c.warns) || c.warns == "" && warnings != "" {
					t.Errorf("read %v, with the warnings %q", got.text, warnings)
				}
			}
		})
	}
}

func TestStates(t *testing.T) {
	want := []int64{1, 5, 5, 12, 20, 40, 64}
	var points []cluster.Point
	for _, revision := range want {
		points = append(points, cluster.Point{Epoch: 1, Revision: revision})
	}
	var got []int64
	err := fixture(t, true, nil).States(t.Context(), points, func(_ int, keys *keytable.Table) error {
		got = append(got, keys.Revision())
		return nil
	})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}
