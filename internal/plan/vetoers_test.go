package plan

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestVetoers(t *testing.T) { checkAs(t, vetoerRows(), askVetoers) }

// askVetoers prints the vetoers of the next member list, and those of a bootstrap record for the same members.
func askVetoers(o Observation) string {
	return fmt.Sprint(vetoers(o, o.Members.Value()), newCharter(o, 2, currentVoters(o), cluster.Seed{}, "").Vetoers)
}

func vetoerRows() map[string]row {
	recorded := func(names ...string) opt {
		return ledger(func(l *Ledger) {
			c := l.Charter.Value()
			c.Vetoers = names
			l.Charter = cluster.Known(c)
		})
	}
	noList := ledger(func(l *Ledger) { l.Checkpoint = cluster.Absent[cluster.Checkpoint]() })
	unreadList := ledger(func(l *Ledger) { l.Checkpoint = cluster.Unknown[cluster.Checkpoint]() })
	joining := checkpoint(voter("a"), voter("b"), cluster.Member{PeerURLs: []string{at("c")}, Learner: true})
	return map[string]row{
		"all respond":   {house3(noList), "[a b c] [a b c]"},
		"--backup-only": {house3(says("c", func(r *cluster.Report) { r.BackupOnly = true })), "[a b c] [a b]"},
		"no ledger":     {house3(noStore), "[a b c] []"},

		"unresponsive, and in the bootstrap record": {house3(silent("c"), recorded("a", "b", "c"), noList), "[a b c] [a b]"},
		"unresponsive, and not in it":               {house3(silent("c"), recorded("a", "b"), noList), "[a b] [a b]"},
		"the list outranks the record":              {house3(silent("c"), recorded("a", "b", "c"), answeringClaims("a", "b")), "[a b] [a b]"},
		"so may a list that is not read":            {house3(silent("c"), recorded("a", "b", "c"), unreadList), "[a b] [a b]"},

		"unresponsive, and stored under its peer URL": {house3(silent("c"), joining, answeringClaims("a", "b", at("c"))), "[a b c] [a b]"},
		"its agent was never heard":                   {house3(silent("c"), joining, answeringClaims("a", "b")), "[a b] [a b]"},
	}
}
