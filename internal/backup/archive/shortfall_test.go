package archive

import (
	"cmp"
	"errors"
	"strings"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// TestNearestPoints: a point that is not stored gets an error that names those around it.
func TestNearestPoints(t *testing.T) {
	t.Parallel()
	dir, _ := storefixture.Write(t, etcdversion.Version, false, nil)
	opened, err := store.Open(t.Context(), "file://"+dir, "test")
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	st := New(opened, "test", nil, nil)
	for at, want := range map[string][]string{
		"25":                   {"(index 29, revision 20)", "the next restorable point is revision 34 (index 43), at 2026-03-10T12:00:34Z"},
		"index=15":             {"(index 10, revision 1)", "the next restorable point is revision 20 (index 29)"},
		"99":                   {"(index 43, revision 34)"},
		"index=5":              {"the earliest is revision 1, at 2026-03-10T12:00:01Z (index=1/10)"},
		"history=7/0":          {"the earliest is revision 1, at 2026-03-10T12:00:01Z (index=1/10)"},
		"2026-03-10T12:00:25Z": {"between 2026-03-10T12:00:20Z (revision 20) and 2026-03-10T12:00:34Z (revision 34)"},
	} {
		cut, err := replay.ParseCut(at)
		if err != nil {
			t.Fatal(err)
		}
		c, err := st.Choose(t.Context(), Target{Cut: cut}, Headers)
		err = cmp.Or(err, c.Refusal())
		for _, part := range want {
			if !errors.Is(err, replay.ErrNothing) || !strings.Contains(err.Error(), part) {
				t.Errorf("--at %s: got %v, want %q", at, err, part)
			}
		}
	}
}
