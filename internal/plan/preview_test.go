package plan

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func membersAt(versions ...string) (members []VersionFacts) {
	for i, v := range versions {
		f := VersionFacts{Name: fmt.Sprintf("m%d", i)}
		f.Runs, _ = cluster.ParseVersion(v)
		members = append(members, f)
	}
	return members
}

// TestNotAllSay: an upgrade's plan says from where only when every member says
// what it runs.
func TestNotAllSay(t *testing.T) {
	at := func(v string) (f cluster.Version) { f, _ = cluster.ParseVersion(v); return f }
	for _, row := range []struct {
		runs []string // "": it does not say
		from string
	}{
		{[]string{"3.7.3", "3.6.14"}, "3.6.14"}, {[]string{"3.7.3", ""}, ""}, {[]string{"", "3.7.3"}, ""}, {nil, ""},
	} {
		if got := oldestOf(membersAt(row.runs...)); got != at(row.from) {
			t.Errorf("%q: from %s, want %q", row.runs, got, row.from)
		}
	}
	if got := offersNothing(membersAt("3.7.3", "")); !slices.Equal(got, []string{"m0 has not reported its available etcd versions", "m1 has not reported its available etcd versions"}) {
		t.Errorf("%q", got)
	}
}
