package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func signerTables() []table { return []table{{signerRows(), askSigner}, {lostMarkRows(), askIsReady}} }

func TestMissingSigner(t *testing.T)             { checkAs(t, signerRows(), askSigner) }
func TestReadyMarkLostFromTheStore(t *testing.T) { checkAs(t, lostMarkRows(), askIsReady) }

// askSigner says whether an empty node and a survivor refuse for the missing key.
func askSigner(o Observation) string {
	_, restore, restores := nextSeed(o)
	_, _, survive, survives := longerHistory(o)
	return fmt.Sprintf("empty=%t survivor=%t", restore.Code == "backups_untrusted" && !restores, survive.Code == "backups_untrusted" && !survives)
}

func signerRows() map[string]row {
	const neither, both = "empty=false survivor=false", "empty=true survivor=true"
	noSigner := ledger(func(l *Ledger) { l.NoSigner = "k2" })
	told := func(v cluster.Verdict) opt { return ledger(func(l *Ledger) { l.Verdict = cluster.Known(v) }) }
	farther := func(o *Observation) { o.Stored = cluster.Stored{Epoch: 1, Index: 1000, Term: 9} }
	with := func(facts ...opt) Observation {
		return see(data(1), charter(1, "a", "b", "c"), ledger(func(l *Ledger) {
			l.Backup, l.Ready = cluster.Known(cluster.Backup{Key: "k1", Epoch: 1}), cluster.Known(cluster.ReadyMark{Epoch: 1})
		}), and(facts...))
	}
	return map[string]row{
		"no key is missing":            {with(farther), neither},
		"the survivor has every write": {with(noSigner), "empty=true survivor=false"},
		"the store has later writes":   {with(noSigner, farther), both},
		"a later snapshot, and no log": {with(noSigner, ledger(func(l *Ledger) { l.NoSignerRevision = 1 })), both},
		"members are declared lost":    {with(noSigner, farther, told(cluster.Verdict{Lost: []string{"b"}})), both},
		"a backup is named":            {with(noSigner, farther, told(cluster.Verdict{Backup: "k1"})), neither},
		"the backups are given up":     {with(noSigner, farther, told(cluster.Verdict{Empty: true})), neither},
	}
}

func askIsReady(o Observation) string {
	ready, _ := Readiness(o)
	return fmt.Sprint(ready)
}

func lostMarkRows() map[string]row {
	hears := func(r cluster.Report) Observation {
		o := see(data(2), charter(2, "a", "b", "c"))
		o.Process.Running, o.Etcd, o.Ledger.Ready, o.Reports = true, cluster.Known(cluster.EtcdState{Healthy: true}), cluster.Absent[cluster.ReadyMark](), []cluster.Report{r}
		return o
	}
	current := &cluster.Backup{Epoch: 2}
	return map[string]row{
		"a ready leader has a snapshot": {hears(cluster.Report{Keeper: true, Ready: true, Backup: current}), "true"},
		"it has none":                   {hears(cluster.Report{Keeper: true, Ready: true}), "false"},
		"it has an earlier epoch's":     {hears(cluster.Report{Keeper: true, Ready: true, Backup: &cluster.Backup{Epoch: 1}}), "false"},
		"it is not ready":               {hears(cluster.Report{Keeper: true, Backup: current}), "false"},
		"it does not lead":              {hears(cluster.Report{Ready: true, Backup: current}), "false"},
	}
}

// Without flags, recover is always refused, and so is resume for another operator's pause.
func TestReasonsNameWholeCommands(t *testing.T) {
	for _, code := range Codes() {
		if text := code.Text(); strings.Contains(text, "run `quorate recover`") || strings.Contains(text, "`quorate resume`") {
			t.Errorf("%s: %s", code, text)
		}
	}
}
