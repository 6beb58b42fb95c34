package plan

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func view(change func(*cluster.View)) opt {
	return func(o *Observation) {
		v := o.View.Value()
		v.Peers = slices.Clone(v.Peers)
		change(&v)
		o.View = cluster.Known(v)
	}
}

func ownList(names ...string) opt { return func(o *Observation) { o.Local = voters(names...) } }

// upFor has healthy members whose agents started so long ago.
func upFor(age time.Duration, names ...string) opt {
	return func(o *Observation) {
		for _, name := range names {
			holds(name, 1, 5, 100)(o)
			says(name, func(r *cluster.Report) { r.Etcd.Healthy, r.At, r.Launched = true, noon, noon.Add(-age) })(o)
		}
	}
}

func TestStopWaitsFor(t *testing.T) { checkAs(t, stopWaitRows(), StopWaitsFor) }

func stopWaitRows() map[string]row {
	const removal, clients = "the removal of its member", "clients to find the new address of another member"
	pod := func(opts ...opt) Observation {
		return leftover(following, auto(3), ownList("a", "b", "c"), and(opts...))
	}
	begunNow := func(e cluster.Epoch) opt {
		return ledger(func(l *Ledger) { l.Charter = cluster.Known(cluster.Charter{Epoch: e, At: noon}) })
	}
	away, outdated := state("a", cluster.Terminating), view(func(v *cluster.View) { v.Peers[0].Outdated = true })
	return map[string]row{
		"deleted by hand":                      {pod(upFor(time.Second, "b", "c")), ""},
		"updated while others are scaled away": {pod(outdated, auto(1), upFor(time.Hour, "b", "c")), "the removal of the members that are scaled away"},
		"scaled away":                          {pod(away, leads("b", voters("a", "b", "c")...)), removal},
		"scaled away during an election":       {pod(away), removal},
		"scaled away and removed":              {pod(away, leads("b", voters("b", "c")...)), ""},
		"scaled away, and its data says so":    {pod(away, disk(func(d *cluster.Disk) { d.Removed = true })), ""},
		"scaled away with an empty disk":       {ended(away), ""},
		"updated beside a settled member":      {pod(outdated, upFor(addressSettles, "b"), upFor(time.Second, "c")), ""},
		"updated beside new addresses":         {pod(outdated, upFor(addressSettles-time.Second, "b", "c")), clients},
		"updated right after the bootstrap":    {pod(outdated, upFor(time.Second, "b", "c"), begunNow(1)), ""},
		"updated right after a recovery":       {pod(outdated, upFor(time.Second, "b", "c"), begunNow(2)), clients},
		"updated while another is down":        {pod(outdated, upFor(time.Hour, "b")), "c, without which its stop would end the quorum"},
		"updated while one of five is down":    {pod(outdated, auto(5), ownList("a", "b", "c", "d", "e"), upFor(time.Hour, "b", "c", "d")), ""},
		"updated without quorum":               {leftover(outdated, auto(3), ownList("a", "b", "c")), ""},
		"updated with only one other member":   {pod(outdated, ownList("a", "b"), upFor(time.Second, "b")), ""},
	}
}

func TestStopDelay(t *testing.T) {
	for grace, want := range map[time.Duration]time.Duration{0: 0, 10 * time.Second: 0, 90 * time.Second: 75 * time.Second} {
		if got := StopDelay(see(view(func(v *cluster.View) { v.Peers[0].Grace = grace }))); got != want {
			t.Errorf("grace %s: got %s, want %s", grace, got, want)
		}
	}
}

func TestUnreaching(t *testing.T) { checkAs(t, unreachingRows(), askUnreaching) }

func askUnreaching(o Observation) string { return join2(Unreaching(o)) }

func unreachingRows() map[string]row {
	started := see().Self.Since
	reaches := func(from string, since time.Time, names ...string) opt {
		return says(from, func(r *cluster.Report) {
			r.Reaches = map[string]time.Time{}
			for _, name := range names {
				r.Reaches[at(name)] = since
			}
		})
	}
	pod := func(opts ...opt) Observation { return leftover(ownList("a", "b", "c"), and(opts...)) }
	return map[string]row{
		"both reach it":                {pod(reaches("b", started, "a"), reaches("c", started, "a")), ""},
		"one responds, and does not":   {pod(reaches("b", started, "a"), reaches("c", started, "b")), "c"},
		"one reached the previous pod": {pod(reaches("b", started.Add(-time.Hour), "a"), reaches("c", started, "a")), "b"},
		"one is down":                  {pod(reaches("b", started, "a")), ""},
		"only the other hears one":     {pod(reaches("b", started, "a", "c")), "c"},
	}
}

func TestHints(t *testing.T) { checkAs(t, hintRows(), askDetail) }

func hintRows() map[string]row {
	fromProvider := view(func(v *cluster.View) { v.Hint = "use Parallel" })
	forBootstrap := func(o *Observation) { o.Settings.BootstrapHint = "in a pod" }
	return map[string]row{
		"none":                         {see(), "1 of 3; waiting for b c"},
		"quarantined data":             {fresh(ledger(func(l *Ledger) { l.Backup = cluster.Absent[cluster.Backup]() }), disk(func(d *cluster.Disk) { d.Aside = []string{"removed-1"} })), "epoch 1; first look at the older data in DATA-DIR/aside on d"},
		"the provider's":               {see(fromProvider), "1 of 3; waiting for b c; use Parallel"},
		"a pod's with any provider":    {see(forBootstrap, sourceDown), "in a pod"},
		"a pod's after the bootstrap":  {leftover(forBootstrap), "waiting for b c"},
		"a decision that is no wait":   {house3(fromProvider), "3 of 3 voters healthy"},
		"a wait beside a live cluster": {ended(fromProvider, mark("old"), leads("b", voters("b", "c")...)), "leader b"},
	}
}

func TestLedgerApart(t *testing.T) { checkAs(t, ledgerApartRows(), askCode) }

func ledgerApartRows() map[string]row {
	apart := and(noStore, func(o *Observation) {
		o.Settings.LedgerApart, o.Ledger.Backup = true, cluster.Absent[cluster.Backup]()
	})
	twoLost := and(disowns("b", id("b")), disowns("c", id("c")))
	otherBackup := ledger(func(l *Ledger) { l.NoKey, l.Verdict = "k1", cluster.Known(cluster.Verdict{Backup: "k0"}) })
	return map[string]row{
		"a majority bootstraps":             {see(apart, empty("b")), "bootstrap_new: WriteCharter{1 empty a+b}"},
		"but not beside a kept volume":      {see(apart, empty("b", "c"), left("d"), func(o *Observation) { o.Settings.Pods = true }), "volume_unread"},
		"pods without one":                  {see(apart, empty("b", "c"), func(o *Observation) { o.Settings.Pods = true }), "bootstrap_new: WriteCharter{1 empty a+b+c}"},
		"a machine that has left is none":   {see(empty("b", "c"), left("d")), "bootstrap_new: WriteCharter{1 empty a+b+c}"},
		"a survivor recovers by itself":     {leftover(apart, twoLost), "recover_from_survivor: WriteCharter{2 survivor a}"},
		"but not without a claim":           {leftover(apart, twoLost, func(o *Observation) { o.Fence = Fence{} }), "claim_pending"},
		"no disk is left":                   {fresh(apart), "nothing_to_restore"},
		"an operator accepts that":          {fresh(apart, orEmpty), "all_disks_lost: WriteCharter{2 empty d+e+f}"},
		"no backup is due":                  {house3(apart), "steady_state"},
		"a store that an operator gives up": {leftover(twoLost, unknownBackup, orEmpty, ledger(func(l *Ledger) { l.NoKey = "k1" })), "recover_from_survivor: WriteCharter{2 survivor a}"},
		"a store, and another backup":       {fresh(unknownBackup, otherBackup), "backup_search"},
	}
}

func TestEnableAuth(t *testing.T) { checkAs(t, enableAuthRows(), askStepNames) }

func askStepNames(o Observation) string { return strings.Join(Decide(o).StepNames(), " ") }

func enableAuthRows() map[string]row {
	unready := func(epoch cluster.Epoch, kind cluster.SeedKind) Observation {
		return house3(charter(epoch, "a", "b", "c"), data(epoch), seed(cluster.Seed{Kind: kind}), func(o *Observation) {
			o.Settings.EnableAuth, o.Ledger.Ready = true, cluster.Absent[cluster.ReadyMark]()
		})
	}
	return map[string]row{
		"a new cluster":        {unready(1, cluster.SeedEmpty), "EnableAuth{} WriteReadyMark{1}"},
		"an imported snapshot": {unready(1, cluster.SeedBackup), "EnableAuth{} WriteReadyMark{1}"},
		"an adopted cluster":   {unready(1, cluster.SeedAdopted), "WriteReadyMark{1}"},
		"recover --empty":      {unready(2, cluster.SeedEmpty), "EnableAuth{} WriteReadyMark{2}"},
		"a restore":            {unready(2, cluster.SeedBackup), "WriteReadyMark{2}"},
	}
}
