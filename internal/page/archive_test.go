package page

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// TestArchive reads a store with snapshots at revisions 1, 20 and 34, and seven segments of
// nine revisions each.
func TestArchive(t *testing.T) {
	ctx, moment := t.Context(), storefixture.Moment
	dir, manifests := storefixture.Write(t, "3.6.0", true, nil)
	st, err := store.Open(ctx, "file://"+dir, "test")
	must(t, err)
	defer st.Close()
	must(t, backup.NoteProven(ctx, st, manifests[1]))
	must(t, ledger.Open(st, "test").Journal(ctx, ledger.Entry{Epoch: 1, At: moment(3), Nonce: "n", What: map[string]string{"node": "a", "decision": "remove b"}}))
	read := FromStore(st, nil)
	a, err := read(ctx, Archive{})
	must(t, err)
	if len(a.Snapshots) != 3 || !a.Snapshots[1].Tested || a.Snapshots[0].Tested || !a.Test.Snapshot.Equal(moment(20).Truncate(time.Second)) || a.Test.At.IsZero() {
		t.Errorf("snapshots %+v, test %+v", a.Snapshots, a.Test)
	}
	if len(a.journal) != 1 || a.journal[0].Text != "Journal, by a: remove b" {
		t.Errorf("journal: %+v", a.journal)
	}
	before := st.Requests()
	_, err = read(ctx, a)
	must(t, err)
	if after := st.Requests(); after["list"]-before["list"] != 3 || after["read"] != before["read"] {
		t.Errorf("requests went from %v to %v, want listings of the snapshots, their tests and the journal only", before, after)
	}
}
