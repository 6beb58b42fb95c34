package plan

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func identityTables() []table {
	return []table{{foreignRows(), askCode}, {foreignDetailRows(), askDetail}, {kinRows(), askKin}, {screenedRows(), askScreened}, {firstIdentityRows(), askFirstIdentity}}
}

func TestFirstIdentity(t *testing.T) { checkAs(t, firstIdentityRows(), askFirstIdentity) }

func askFirstIdentity(o Observation) string { return FirstIdentity(o.Ledger.Charter.Value()) }

func firstIdentityRows() map[string]row {
	after := func(lineage string) Observation {
		return see(ledger(func(l *Ledger) { l.Charter = cluster.Known(cluster.Charter{Epoch: 2, Lineage: lineage}) }))
	}
	return map[string]row{
		"recorded":            {after("first"), "first"},
		"never recorded":      {after(cluster.UnknownIdentity), ""},
		"lost with the disks": {after(lostIdentity(7)), ""},
	}
}

func TestForeignLedger(t *testing.T)     { checkAs(t, foreignRows(), askCode) }
func TestForeignLedgerSays(t *testing.T) { checkAs(t, foreignDetailRows(), askDetail) }
func TestKin(t *testing.T)               { checkAs(t, kinRows(), askKin) }

func TestScreenReports(t *testing.T) { checkAs(t, screenedRows(), askScreened) }

func record(f func(*cluster.Charter)) opt {
	return ledger(func(l *Ledger) {
		c := l.Charter.Value()
		f(&c)
		l.Charter = cluster.Known(c)
	})
}

// staging is epoch 2 of another cluster of the same name.
var staging = and(charter(2, "x"), record(func(c *cluster.Charter) { c.Lineage = "other" }))

func foreignRows() map[string]row {
	const refuses, quarantines = "data_other_bootstrap", "epoch_superseded: SetDataAside{epoch-1}"
	after := func(previous string) opt {
		return and(charter(2, "x"), record(func(c *cluster.Charter) { c.Lineage, c.Previous = "e1", previous }))
	}
	return map[string]row{
		"another cluster's later epoch":               {see(data(1), staging), refuses},
		"damaged data stays too":                      {see(data(1), staging, disk(func(d *cluster.Disk) { d.Damage = "x" })), refuses},
		"a running etcd is not stopped":               {see(data(1), following, staging), "etcd_wrong_epoch"},
		"a leader changes nothing":                    {house3(staging), "etcd_wrong_epoch"},
		"the agent has found it":                      {see(data(1), storeDown, ledger(func(l *Ledger) { l.Foreign = "why" })), refuses},
		"a rival's successor":                         {see(data(1), after("x")), refuses},
		"an epoch that this one overtook":             {see(data(1), after(""), disk(func(d *cluster.Disk) { d.Stamp.Charter.Takeovers = 1 })), refuses},
		"its own successor":                           {see(data(1), after("e1")), quarantines},
		"restored after the ledger was lost":          {see(data(1), charter(2, "x"), record(func(c *cluster.Charter) { c.Lineage = lostIdentity(0xc1) })), quarantines},
		"from another cluster's backup":               {see(data(1), charter(2, "x"), record(func(c *cluster.Charter) { c.Lineage = lostIdentity(0xc2) })), refuses},
		"an earlier release's":                        {see(data(1), charter(2, "x")), quarantines},
		"a stamp without data":                        {see(staging, disk(func(d *cluster.Disk) { d.Stamp = diskOf("a", 1, 0, 0).Stamp }), listOnly), "quorum_may_return"},
		"another cluster's data beside an empty node": {fresh(holds("e", 1, 5, 9), diskAt("e", func(d *cluster.Disk) { d.Stamp.Charter.Nonce = "x" })), "unlisted_node_has_data"},
		"is no restore source": {leftover(peers("a", "e"), holds("e", 1, 9, 900), diskAt("e", func(d *cluster.Disk) { d.MemberID, d.Stamp.Charter.Nonce = id("a"), "x" })),
			"recover_from_survivor: WriteCharter{2 survivor a}"},
	}
}

func foreignDetailRows() map[string]row {
	return map[string]row{
		"it names both": {see(data(1), staging), "the data is of epoch 1 of cluster e1 with token test-1-t, but the ledger holds epoch 2 of cluster other with token test-2-t"},
	}
}

// askKin says what the first report is to this node, and which record a new epoch would follow.
func askKin(o Observation) string {
	r, own := o.Reports[0], OwnCharter(o)
	return fmt.Sprintf("%s kin=%t shares=%t backups=%t after=%s", OrderOf(r, own), IsKin(r, own), SharesHistory(r, own),
		BackupCharter(o).Known(), newCharter(o, 2, nil, cluster.Seed{}, "").Previous)
}

func kinRows() map[string]row {
	knows := func(c cluster.Charter) opt { return says("b", func(r *cluster.Report) { r.Charter = &c }) }
	other := charterOf(1)
	other.Nonce = "x"
	return map[string]row{
		"the same epoch":       {ended(holds("b", 1, 5, 9), knows(charterOf(1))), "same kin=true shares=true backups=true after=e1"},
		"an earlier one":       {ended(charter(2, "a"), holds("b", 1, 5, 9)), "earlier kin=true shares=true backups=true after=e2"},
		"a later one":          {ended(empty("b"), knows(charterOf(2))), "later kin=true shares=false backups=true after=e1"},
		"a wrong store":        {ended(holds("b", 1, 5, 9), knows(other)), "another cluster kin=false shares=false backups=true after=e1"},
		"this node knows none": {see(empty("b"), knows(other)), "same kin=true shares=true backups=false after="},
		"without a store":      {ended(noStore, empty("b")), "same kin=true shares=true backups=true after="},
		"its own store is wrong": {ended(data(1), withCopy, storeDown, ledger(func(l *Ledger) { l.Foreign = "why" }), empty("b")),
			"same kin=true shares=true backups=false after="},
	}
}

// askScreened says what is left of the first report.
func askScreened(o Observation) string {
	r := ScreenReports(slices.Clone(o.Reports), OwnCharter(o))[0]
	return fmt.Sprintf("backup=%t log=%t hashes=%t %q losses=%v of %d, stored=%d", r.Backup != nil, r.Log != nil, r.Care.Hashes != nil, r.Lacks+r.Diverged,
		r.Losses[0].Path, len(r.Losses), r.Stored.Index)
}

func screenedRows() map[string]row {
	const (
		whole    = `backup=true log=true hashes=true "ld" losses=history=2/0 of 2, stored=7`
		screened = `backup=false log=false hashes=false "" losses=aside of 1, stored=7`
	)
	of := func(change func(*cluster.Charter)) Observation {
		return see(charter(2, "a"), record(func(c *cluster.Charter) { c.Takeovers, c.Lineage, c.Previous = 1, "e1", "e1" }), func(o *Observation) {
			c := o.Ledger.Charter.Value()
			change(&c)
			o.Reports = []cluster.Report{{Charter: &c, Backup: &cluster.Backup{}, Log: &cluster.LogReport{}, Lacks: "l", Diverged: "d",
				Care: cluster.Care{Hashes: &cluster.HashCheck{}}, Stored: cluster.Stored{Index: 7},
				Losses: []cluster.Loss{cluster.AbandonedHistory(2, 0, noon), {Node: "b", Path: "aside"}}}}
		})
	}
	unread := of(func(*cluster.Charter) {})
	unread.Reports[0].Charter = nil
	overtaken := func(c *cluster.Charter) { c.Takeovers, c.Epoch, c.Nonce = 0, 1, "x" }
	onlyData, informed := of(overtaken), of(func(*cluster.Charter) {})
	stamp := &cluster.Stamp{Charter: *onlyData.Reports[0].Charter}
	onlyData.Reports[0].Charter, onlyData.Reports[0].Disk.Stamp, informed.Reports[0].Disk.Stamp = nil, stamp, stamp
	return map[string]row{
		"overtaken data, no ledger":  {onlyData, screened},
		"overtaken data, our ledger": {informed, whole},
		"the same epoch":             {of(func(*cluster.Charter) {}), whole},
		"a later one":                {of(func(c *cluster.Charter) { c.Takeovers, c.Epoch = 2, 3 }), screened},
		"one that overtakes it":      {of(func(c *cluster.Charter) { c.Takeovers++ }), screened},
		"it knows none":              {unread, whole},
		"an overtaken one":           {of(func(c *cluster.Charter) { c.Takeovers-- }), screened},
		"the one before":             {of(func(c *cluster.Charter) { c.Takeovers, c.Epoch, c.Nonce = 0, 1, "e1" }), whole},
		"overtaken earlier":          {of(overtaken), screened},
		"a rival":                    {of(func(c *cluster.Charter) { c.Nonce = "x" }), screened},
		"another cluster":            {of(func(c *cluster.Charter) { c.Lineage = "other" }), screened},
	}
}
