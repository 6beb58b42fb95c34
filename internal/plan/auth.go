package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// enablesAuth reports that authentication is to be enabled when this epoch begins. Data that was
// recovered or adopted keeps its own setting.
func enablesAuth(o Observation, c cluster.Charter) bool {
	return o.Settings.EnableAuth && (c.Seed.Kind == cluster.SeedEmpty || c.Seed.Kind == cluster.SeedBackup && c.Epoch == 1)
}

// AwaitsAuth reports that etcd may still be open to anyone, although the epoch is to begin with
// authentication. Any member's etcd can show that it is on, so this needs no store.
//
// An epoch that has been ready does not wait: the flag came later, or an operator has disabled authentication.
// Its ready mark shows that, and so does a backup, which follows the mark.
func AwaitsAuth(o Observation) bool {
	c := stampCharter(o)
	if !enablesAuth(o, c) || o.Ledger.Ready.Known() || o.Stored.Epoch == c.Epoch {
		return false
	}
	return !slices.ContainsFunc(o.answers(), func(r cluster.Report) bool {
		return r.Disk.Epoch() == c.Epoch && (r.Auth == cluster.AuthOn || r.Auth == cluster.AuthOff)
	})
}
