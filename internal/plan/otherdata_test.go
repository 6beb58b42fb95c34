package plan

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestOtherData(t *testing.T) {
	for _, table := range otherDataTables() {
		checkAs(t, table.rows, table.ask)
	}
}

func otherDataTables() []table {
	here := disk(func(d *cluster.Disk) { d.OtherData = "/q/data/member" })
	onC := says("c", func(r *cluster.Report) { r.Disk.OtherData = "/q/member" })
	imported := ledger(func(l *Ledger) { l.Backup = cluster.Known(cluster.Backup{Key: "k", Imported: true}) })
	refused := func(where string) string { return "refuse: " + CodeOtherData.Text() + " (" + where + ")" }
	emptyBootstrap := map[string]row{
		"on this node":             {see(empty("b", "c"), here), refused("a: /q/data/member")},
		"before any peer responds": {see(justStarted, here), refused("a: /q/data/member")},
		"on one peer":              {see(empty("b", "c"), onC), refused("c: /q/member")},
		"on two nodes":             {see(empty("b", "c"), here, onC), refused("a: /q/data/member; c: /q/member")},
		"without a store":          {see(noStore, unknownBackup, empty("b", "c"), onC), refused("c: /q/member")},
	}
	unaffected := map[string]row{
		"after an import":        {see(empty("b", "c"), imported, here), "bootstrap_import"},
		"the backups are unread": {see(empty("b", "c"), unknownBackup, here), "backups_unchecked"},
		"the ledger is lost":     {see(empty("b", "c"), snapshot("k", 0), here), "ledger_lost"},
		"an initial member":      {see(empty("b", "c"), charter(1, "a", "b", "c"), here), "start_initial_member"},
	}
	return []table{{emptyBootstrap, askDecide}, {unaffected, func(o Observation) string { return string(Decide(o).Code) }}}
}
