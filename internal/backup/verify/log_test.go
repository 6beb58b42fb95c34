package verify

import (
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// TestVerifyBesidePruning: what retention lets go while it is read is no damage.
func TestVerifyBesidePruning(t *testing.T) {
	t.Parallel()
	dir, _ := storefixture.Write(t, etcdversion.Version, true, nil)
	st, err := archive.Open(t.Context(), config.Stored{Place: config.Place{Store: "file://" + dir, Cluster: "test"}})
	must(t, err)
	defer st.Close()
	for _, step := range []struct {
		what     string
		segments []int
		problem  string
		index    uint64
	}{
		{"two are let go", []int{1, 2}, "", 73},
		{"one more is, and another is lost", []int{3, 5}, "segment 5 of chain 1: damaged: it is missing", 46},
		{"all are let go", []int{4, 6, 7}, "", 0},
	} {
		chains, err := chain.List(t.Context(), st.Store, 0)
		must(t, err)
		for _, n := range step.segments {
			must(t, st.Delete(t.Context(), chain.Key(1, 1, uint64(n))))
		}
		v, err := new(Job).verifyChain(t.Context(), st, chains[0])
		if err != nil || v.Problem != step.problem || v.Index != step.index || v.Good != (step.problem == "" && step.index > 0) {
			t.Errorf("%s: %+v, %v", step.what, v, err)
		}
	}
}
