package restore

import (
	"testing"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
)

// TestIdentityOfEachRestore follows one state through three restores, as the members a and c see them.
func TestIdentityOfEachRestore(t *testing.T) {
	const bump = 1_000_000_000
	members, err := membersOf(InitialCluster(named("a", "b", "c")))
	must(t, err)
	plan, state := replay.Plan{Base: cluster.Backup{Epoch: 1}}, backup.State{Digest: "same", Revision: 6}
	store := since{stored: storedCluster{charter: cluster.Charter{Epoch: 1}}, snapshots: []cluster.Backup{{Epoch: 1, Revision: 900}}}
	on := func(name string) *Job { return &Job{Name: name, Bump: bump, members: members, since: store} }
	startsWithoutC := func(id identity) {
		a := on("a").idsOf(id)
		store.stored.charter = cluster.Charter{Epoch: store.stored.charter.Epoch + 1, Seed: cluster.Seed{ClusterID: a.ClusterID}}
		store.stored.list.Members = []cluster.Member{{ID: a.MemberID, ClientURLs: []string{"http://a:2379"}}}
		store.snapshots = append(store.snapshots, cluster.Backup{Epoch: store.stored.charter.Epoch, Revision: int64(id.bump) + 50})
	}
	tokens := map[string]bool{}
	for restores := uint64(1); restores <= 3; restores++ {
		id := on("a").identityOf(plan, state)
		if tokens[id.token] || id.bump != restores*bump {
			t.Errorf("restore %d: %+v, after the tokens %v", restores, id, tokens)
		}
		tokens[id.token] = true
		startsWithoutC(id)
		if late := on("c").identityOf(plan, state); late.token != id.token || late.bump != id.bump {
			t.Errorf("restore %d: the late member has %+v, and the others %+v", restores, late, id)
		}
	}
	exact := on("a")
	exact.Bump, exact.ExactBump = 1000, true
	if id := exact.identityOf(plan, state); id.bump != 1000 {
		t.Errorf("--bump 1000 became %d", id.bump)
	}
}
