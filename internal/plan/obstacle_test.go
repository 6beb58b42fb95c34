package plan

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestRecoveryObstacle(t *testing.T) { checkAs(t, recoveryObstacleRows(), askRecoveryObstacle) }

// askRecoveryObstacle gives the start of the obstacle to giving b and c up.
func askRecoveryObstacle(o Observation) string {
	why := AtStake(o, cluster.Verdict{Lost: []string{"b", "c"}}).Obstacle
	return strings.Join(strings.Fields(why)[:min(len(strings.Fields(why)), 9)], " ")
}

func recoveryObstacleRows() map[string]row {
	byHand := func(r *cluster.Report) { r.Code, r.Reason = string(CodeRestoredByHand), "refuse: by hand" }
	five := and(checkpoint(voters("a", "b", "c", "d", "e")...), peers("a", "d", "e"))
	return map[string]row{
		"none":                          {leftover(), ""},
		"none before a restore":         {fresh(lost("a")), ""},
		"too few for a restore":         {fresh(silent("e"), silent("f")), "a restore needs 2 nodes with empty disks, and"},
		"just enough for a restore":     {fresh(silent("f")), ""},
		"too few, and no discovery":     {fresh(silent("e"), silent("f"), sourceDown, checkpoint(voters("b", "c")...)), ""},
		"too few, and no ledger":        {fresh(silent("e"), silent("f"), noStore, lost("a"), checkpoint(voters("b", "c")...)), ""},
		"too few, beside a survivor":    {fresh(silent("e"), silent("f"), peers("a", "d", "e", "f"), holds("a", 1, 5, 100)), ""},
		"too few, and an unread disk":   {fresh(silent("e"), silent("f"), unread), ""},
		"no key, but a backup is found": {fresh(ledger(func(l *Ledger) { l.NoKey = "k1" })), ""},
		"no key for the backup":         {fresh(unknownBackup, ledger(func(l *Ledger) { l.NoKey = "k1" })), "d would still refuse: cannot recover: this node cannot"},
		"no key, and a survivor":        {leftover(unknownBackup, ledger(func(l *Ledger) { l.NoKey = "k1" })), "a would still refuse: cannot recover: this node cannot"},
		"none after a veto":             {leftover(isVetoed(cluster.ClaimEntry{Epoch: 1, By: "b", Quorum: true}), unknownBackup), ""},
		"a pause":                       {leftover(paused), "maintenance is paused by ann (upgrade), and no recovery"},
		"a needed member is missing":    {leftover(five, holds("d", 1, 5, 100)), "the recovery would wait for the unresponsive members e:"},
		"a needed member responds":      {leftover(five, holds("d", 1, 5, 100), empty("e")), ""},
		"enough members are left":       {leftover(five, holds("d", 1, 5, 100), holds("e", 1, 5, 100)), ""},
		"enough without a missing one":  {leftover(checkpoint(voters("a", "d", "e")...), peers("a", "d", "e"), holds("d", 1, 5, 100)), ""},
		"this node refuses its data":    {see(unstamped, charter(1, "a", "b", "c")), "a would still refuse: the data directory belongs to"},
		"another's data is by hand":     {leftover(holds("d", 1, 1, 3), says("d", byHand)), "d would still refuse: by hand"},
	}
}
