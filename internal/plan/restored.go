package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// AfterRestore is for an agent with --backup-only whose etcd has another cluster ID than the ledger's
// epoch. If the owner has restored that epoch's cluster, it returns the record of the next epoch.
// Otherwise it says why not. last is the record under which this node last made backups, if any.
// o must have both member lists.
func AfterRestore(o Observation, last cluster.Charter) (next cluster.Charter, whyNot string) {
	c, stored := o.Ledger.Charter.Value(), o.Ledger.Checkpoint.Value()
	backedUpHere := last.Identity() == c.Identity()
	isManaged := func(name string) bool { return !slices.Contains(stored.BackupOnly, name) }
	switch {
	case c.Seed.Kind != cluster.SeedAdopted, slices.ContainsFunc(stored.Vetoers, isManaged): // a new epoch would stop them
		return next, "quorate runs members of that one"
	case backedUpHere && last.Epoch < c.Epoch && last.Seed.ClusterID == EtcdID(o):
		return next, "that one has replaced this one"
	case !backedUpHere && (len(stored.BackupOnly) == 0 || !sharesMachine(stored.Members, o.Members.Value())):
		return next, "nothing shows that this one was restored from it"
	}
	first := adoption(o)
	next = newCharter(o, c.Epoch+1, first.Founders, first.Seed, "etcd's owner has restored it under a new cluster ID")
	next.Size, next.Former = first.Size, nil
	return next, ""
}

// sharesMachine reports that both lists have a member with the same name and address. Every machine is localhost.
func sharesMachine(a, b []cluster.Member) bool {
	return slices.ContainsFunc(a, func(m cluster.Member) bool {
		return slices.ContainsFunc(b, func(n cluster.Member) bool {
			return m.Name == n.Name && slices.ContainsFunc(n.PeerURLs, func(u string) bool { return m.Listens(u) && !cluster.IsLocalhost(u) })
		})
	})
}
