package status

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// TestStoreTrouble: that the store does not answer is told, and since when; that
// one of many cannot reach it is not.
func TestStoreTrouble(t *testing.T) {
	began := moment.Add(-45 * time.Second)
	ships := func(unable string, failing, stored time.Time) func(*cluster.Report) {
		return func(r *cluster.Report) {
			r.Log = &cluster.LogReport{Shipping: true, Unable: unable, Failing: failing, End: cluster.LogEnd{Epoch: 1, Chain: 1, Number: 3, At: stored}}
		}
	}
	looks := func(r *cluster.Report) { r.Care.Store, r.Care.StoreSince = "not a directory", began }
	fails, earlier := ships("writing: not a directory", began, began.Add(-time.Hour)), began.Add(-time.Minute)
	for name, row := range map[string]struct {
		changes []func(map[string]*cluster.Report)
		want    string
	}{
		"all is well":                        {changes(at("b", ships("", time.Time{}, began))), ""},
		"who ships":                          {changes(at("b", fails)), "the backup store has been unavailable since 2026-11-21 11:59:15 UTC: writing: not a directory"},
		"the keeper":                         {changes(at("a", looks)), "the backup store has been unavailable since 2026-11-21 11:59:15 UTC: not a directory"},
		"the keeper, and nobody else can":    {changes(at("a", looks), at("b", fails)), "the backup store has been unavailable since 2026-11-21 11:59:15 UTC: writing: not a directory"},
		"another stored something since":     {changes(at("b", ships("writing: x", earlier, began))), "the backup store has been unavailable since 2026-11-21 11:59:15 UTC: writing: x"},
		"it is full":                         {changes(at("b", fails), at("b", func(r *cluster.Report) { r.Log.UnableKind.FullStore = "s3://b" })), "the backup store has been full since 2026-11-21 11:59:15 UTC: writing: not a directory"},
		"another can ship":                   {changes(at("b", fails), at("c", ships("", time.Time{}, began))), ""},
		"who does not ship any more":         {changes(at("b", fails), at("b", func(r *cluster.Report) { r.Log.Shipping = false })), ""},
		"its log lacks an entry":             {changes(at("b", fails), at("b", func(r *cluster.Report) { r.Log.Hole = true })), ""},
		"its own log cannot be read":         {changes(at("b", ships("reading the log: x", time.Time{}, began))), "the agent on b cannot back up new writes: reading the log: x"},
		"who is not the keeper does not say": {changes(at("b", looks)), ""},
	} {
		reports, members := abc(row.changes...)
		s := Summarize("c", 3, reports, members, moment)
		state, by := Healthy, ""
		if row.want != "" {
			state, by = Degraded, "b"
		}
		if name == "the keeper" {
			by = "a"
		}
		if by != strings.Join(s.Find(CodeStoreFailing).Nodes, ",") || s.Store != row.want || s.Reason != row.want || s.State != state {
			t.Errorf("%s: %s %q\n got %q\nwant %q", name, s.State, s.Reason, s.Store, row.want)
		}
	}
	reports, members := abc(dead("c"), at("b", fails)) // a lost voter is the worse news
	if s := Summarize("c", 3, reports, members, moment); s.Store == "" || s.Code != CodeVotersUnhealthy {
		t.Errorf("%q, %q", s.Reason, s.Store)
	}
}

func TestStoreChange(t *testing.T) {
	uses := func(node, name string, others ...string) func(map[string]*cluster.Report) {
		return at(node, func(r *cluster.Report) { r.StoreUse = cluster.StoreUse{Name: name, Others: others} })
	}
	lacks := func(changed bool) func(map[string]*cluster.Report) {
		return at("a", func(r *cluster.Report) { r.Lacks, r.StoreUse.Changed = "why", changed })
	}
	for name, row := range map[string]struct {
		changes []func(map[string]*cluster.Report)
		code    Code
		details string
	}{
		"two stores":        {changes(uses("a", "old"), uses("b", "new", "old"), uses("c", "old")), CodeStoreChanged, "new on b; old on a, c"},
		"two spellings":     {changes(uses("a", "one"), uses("b", "uno"), uses("c", "one")), "", ""},
		"older agents":      {changes(uses("b", "new", "old")), "", ""},
		"all have moved":    {changes(uses("a", "new", "old"), uses("b", "new", "old"), uses("c", "new")), "", ""},
		"before a snapshot": {changes(lacks(true)), CodeStoreChanged, "why"},
		"a loss":            {changes(lacks(false)), CodeStoreRolledBack, "why"},
	} {
		reports, members := abc(row.changes...)
		if s := Summarize("c", 3, reports, members, moment); s.Code != row.code || strings.Join(s.Find(s.Code).Details, "; ") != row.details || len(s.Findings) > 1 {
			t.Errorf("%s: %+v", name, s.Findings)
		}
	}
}
