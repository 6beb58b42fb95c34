package plan

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestQuorumEnded(t *testing.T) { checkAs(t, quorumEndedRows(), askEarly) }

// askEarly prints the decision's code, and whether the search for a backup has begun.
func askEarly(o Observation) string { return fmt.Sprint(Decide(o).Code, " ", SeeksBackup(o)) }

func TestWatchesLog(t *testing.T) { checkAs(t, watchesLogRows(), askWatches) }

func askWatches(o Observation) string { return fmt.Sprint(WatchesLog(o)) }

func watchesLogRows() map[string]row {
	gone := and(state("b", cluster.Terminated), state("c", cluster.Terminated))
	return map[string]row{
		"two are terminated":    {leftover(gone), "true"},
		"no member is known":    {see(), "false"},
		"two are unresponsive":  {leftover(), "false"},
		"our etcd has a quorum": {leftover(gone, following), "false"},
		"a leader answers":      {leftover(gone, leads("e", voters("e")...)), "false"},
	}
}

// quorumEndedRows: the founding wait has only just begun.
func quorumEndedRows() map[string]row {
	still := func(d time.Duration) opt { return ledger(func(l *Ledger) { l.Still = d }) }
	terminated := func(names ...string) opt {
		return func(o *Observation) {
			for _, n := range names {
				state(n, cluster.Terminated)(o)
			}
		}
	}
	listing := func(names ...string) opt { return and(peers(names...), terminated("a", "b", "c")) }
	total := func(opts ...opt) Observation {
		return fresh(justStarted, listing("a", "b", "c", "d", "e", "f"), onEC2("a", "b", "c"), still(4*time.Second), and(opts...))
	}
	survivor := func(opts ...opt) Observation {
		justAlone := func(o *Observation) { o.UnhealthySince = o.Now.Add(-5 * time.Second) }
		return leftover(justAlone, terminated("b", "c"), onEC2("b", "c"), still(4*time.Second), and(opts...))
	}
	ec2 := func(opts ...opt) Observation {
		return total(peers("d", "e", "f"), onEC2("a", "b", "c"), and(opts...))
	}
	pods := func(opts ...opt) Observation {
		return ended(justStarted, listOnly, sites("k", "k"), mark("x"), saysLost("b"), saysLost("c"), still(4*time.Second), and(opts...))
	}
	older := answeringClaims("a", "b")
	const restores, waits = "all_disks_lost true", "recovery_grace false"
	const survives, stays = "recover_from_survivor true", "etcd_not_ready false"
	return map[string]row{
		"an empty node beside a survivor": {total(state("a", cluster.Running), onEC2("b", "c"), holds("a", 1, 5, 100)), "survivor_awaited false"},

		"all are terminated":                {total(), restores},
		"only a list says so":               {total(onEC2()), waits},
		"the log has only just stopped":     {total(still(3 * time.Second)), waits},
		"nothing is known of the log":       {total(still(0)), waits},
		"all are absent from the list":      {total(peers("d", "e", "f"), onEC2()), waits},
		"one is absent from the list":       {total(listing("a", "b", "d", "e", "f"), onEC2("a", "b")), waits},
		"an operator gives up the absent":   {total(listing("a", "b", "d", "e", "f"), onEC2("a", "b"), lost("c")), waits},
		"one is terminating":                {total(state("c", cluster.Terminating)), waits},
		"one runs, with an empty disk":      {total(state("c", cluster.Running), empty("c")), waits},
		"one runs, and disowns its disk":    {total(state("c", cluster.Running), saysLost("c")), waits},
		"one cannot veto":                   {total(older), waits},
		"a mere list":                       {total(listOnly), waits},
		"the provider is down":              {total(sourceDown), waits},
		"its namesake elsewhere":            {total(movedTo("c", "x"), onEC2()), waits},
		"nobody knows the members":          {total(checkpoint(), charter(1)), waits},
		"an old address is untried":         {total(untried("c")), waits},
		"an etcd answers at an old address": {total(func(o *Observation) { o.Strangers = []string{at("c")} }), waits},
		"another cluster's agent answers":   {total(func(o *Observation) { o.Others = []string{"c"} }), waits},
		"an agent fails the TLS handshake":  {total(func(o *Observation) { o.Distrusted = []string{"c"} }), waits},
		"a terminated machine answers":      {total(empty("c")), waits},
		"a detached machine exists":         {total(left("x")), waits},
		"a new machine is unresponsive":     {total(silent("f")), waits},
		"a new machine's disk is unread":    {total(says("f", func(r *cluster.Report) { r.Disk = cluster.Disk{} })), waits},
		"a new machine holds data":          {total(holds("f", 1, 5, 9)), "unlisted_node_has_data true"},
		"the log is shipped less often":     {total(shipsEvery(30 * time.Second)), "recovery_grace false"},
		"the log grew a moment ago":         {total(func(o *Observation) { o.Ledger.Grew = o.Now.Add(-time.Minute) }), "recovery_grace false"},
		"recovery is paused":                {total(paused), "recovery_paused true"},

		"EC2 reports all as terminated":  {ec2(), restores},
		"EC2 has only forgotten one":     {ec2(onEC2("a", "b")), waits},
		"one EC2 region does not answer": {ec2(listOnly), waits},
		"a terminated instance answers":  {ec2(empty("c")), waits},
		"a terminated spare answers":     {ec2(onEC2("a", "b", "c", "x"), empty("x")), waits},

		"a static list, all are wiped":         {pods(sites("", "")), waits},
		"all volumes are deleted":              {pods(), restores},
		"wiped, the log has only just stopped": {pods(still(3 * time.Second)), waits},
		"wiped, and one is unresponsive":       {pods(silent("c")), waits},
		"wiped, and one does not disown":       {pods(says("c", func(r *cluster.Report) { r.Disowns = nil })), waits},
		"wiped, another name at the address":   {pods(says("c", func(r *cluster.Report) { r.Name = "x" })), waits},
		"wiped, and one could not veto":        {pods(older), waits},
		"wiped, and the provider is down":      {pods(sourceDown), waits},
		"wiped, a listed spare is silent":      {pods(peers("a", "b", "c", "d"), listOnly), waits},
		"wiped, and one was just joining":      {pods(checkpoint(voter("a"), voter("b"), cluster.Member{PeerURLs: []string{at("c")}, Learner: true})), waits},
		"wiped, and a claim was vetoed":        {pods(isVetoed(cluster.ClaimEntry{Kind: cluster.ClaimVeto, Quorum: true})), "recovery_vetoed true"},

		"one survivor, the others wiped":    {survivor(peers("a", "b", "c"), saysLost("b"), saysLost("c"), sites("k", "k")), stays},
		"one survivor, on EC2":              {survivor(peers("a"), onEC2("b", "c")), survives},
		"one survivor":                      {survivor(), survives},
		"one survivor, just restarted":      {survivor(justStarted), survives},
		"one survivor, the log grows":       {survivor(still(0)), stays},
		"one survivor, the others absent":   {survivor(peers("a"), onEC2()), stays},
		"two survivors":                     {survivor(state("b", cluster.Running), holds("b", 1, 5, 50)), stays},
		"two, and an operator gives one up": {survivor(state("b", cluster.Running), holds("b", 1, 5, 50), lost("b", "c")), stays},
		"a learner survives too":            {survivor(checkpoint(voter("a"), voter("b"), learner("d")), peers("a", "b", "d"), terminated("b"), holds("d", 1, 5, 50)), survives},
	}
}
