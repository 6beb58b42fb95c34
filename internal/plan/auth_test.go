package plan

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestReadinessFollowsAuth(t *testing.T) { checkAs(t, authReadinessRows(), askUnready) }

func authReadinessRows() map[string]row {
	const open = "--etcd-enable-auth is set, and etcd's authentication is not on yet"
	flagged := func(o *Observation) { o.Settings.EnableAuth, o.Process.Auth = true, cluster.AuthPending }
	reports := func(a cluster.Auth) opt { return says("b", func(r *cluster.Report) { r.Auth = a }) }
	return map[string]row{
		"the store fails in a bootstrap":     {house3(flagged, storeDown), open},
		"or is emptied":                      {house3(flagged, bareLedger), open},
		"the local etcd has it on":           {house3(flagged, storeDown, func(o *Observation) { o.Process.Auth = cluster.AuthOn }), ""},
		"another member has":                 {house3(flagged, storeDown, reports(cluster.AuthOn)), ""},
		"in another epoch":                   {house3(flagged, storeDown, holds("b", 2, 5, 100), reports(cluster.AuthOn)), open},
		"the flag came after the ready mark": {house3(flagged), ""},
		"as another agent has read":          {house3(flagged, storeDown, reports(cluster.AuthOff)), ""},
		"or after a backup":                  {house3(flagged, storeDown, func(o *Observation) { o.Stored.Epoch = 1 }), ""},
		"adopted data keeps its setting":     {house3(flagged, storeDown, disk(func(d *cluster.Disk) { d.Stamp.Charter.Seed.Kind = cluster.SeedAdopted })), ""},
		"without the flag":                   {house3(storeDown), ""},
	}
}
