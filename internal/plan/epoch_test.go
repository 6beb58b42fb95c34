package plan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func fence(f func(*Fence)) opt { return func(o *Observation) { f(&o.Fence) } }

var noClaim = fence(func(f *Fence) { f.Newest = cluster.Absent[cluster.ClaimEntry]() })

func openFor(d time.Duration) opt { return fence(func(f *Fence) { f.Silence = d }) }

func claimLists(gone ...string) opt {
	return fence(func(f *Fence) { f.Newest = cluster.Known(claimOn(gone...)) })
}

func vetoBy(name string, quorum bool) cluster.ClaimEntry {
	v := cluster.ClaimEntry{Epoch: 1, Number: 2, Kind: cluster.ClaimVeto, By: name, At: noon, Nonce: "v2", Quorum: quorum}
	if !quorum {
		v.Member = name
	}
	return v
}

// wasVetoed is a veto of an earlier claim; isVetoed is one that is still the newest entry.
func wasVetoed(v cluster.ClaimEntry) opt { return fence(func(f *Fence) { f.Veto = v }) }

func isVetoed(v cluster.ClaimEntry) opt {
	return fence(func(f *Fence) { f.Veto, f.Newest, f.Silence = v, cluster.Known(v), 0 })
}

func answeringClaims(names ...string) opt {
	return ledger(func(l *Ledger) {
		c := l.Checkpoint.Value()
		c.Vetoers = names
		l.Checkpoint = cluster.Known(c)
	})
}

func order(f func(*cluster.Verdict)) opt {
	return ledger(func(l *Ledger) {
		v := l.Verdict.Value()
		f(&v)
		l.Verdict = cluster.Known(v)
	})
}

func shipsEvery(d time.Duration) opt { return func(o *Observation) { o.Settings.ShipEvery = d } }

func grewThenStill(d time.Duration) opt {
	return ledger(func(l *Ledger) { l.Grew, l.Still = noon.Add(-d), d })
}

// voids says that the veto came while an authorization of that age stood.
func voids(age time.Duration) opt { return fence(func(f *Fence) { f.Voids = noon.Add(-age) }) }

func storedList(f func(*cluster.Checkpoint)) opt {
	return ledger(func(l *Ledger) {
		c := l.Checkpoint.Value()
		f(&c)
		l.Checkpoint = cluster.Known(c)
	})
}

func onEC2(terminated ...string) opt {
	return view(func(v *cluster.View) { v.Terminated = terminated })
}

// sites sets the Kubernetes namespace of this node, and that of the members.
func sites(here, theirs cluster.Site) opt {
	return and(view(func(v *cluster.View) { v.Site = here }), storedList(func(c *cluster.Checkpoint) { c.Site = theirs }))
}

func stranger(o *Observation) { o.Sight.Stranger = true }

func strangerAt(name string) opt { return says(name, func(r *cluster.Report) { r.Stranger = true }) }

func missesFor(d time.Duration) opt { return func(o *Observation) { o.Sight.LostAt = noon.Add(-d) } }

var (
	overridden = order(func(v *cluster.Verdict) { v.OverrideVeto = true })
	racy       = ledger(func(l *Ledger) { l.Unfit = "two creates won" })
	holdsLoss  = fence(func(f *Fence) { f.HoldsLoss = true })
	// terminatedABC lists the old machines as terminated beside the new ones.
	terminatedABC = and(peers("a", "b", "c", "d", "e", "f"), state("a", cluster.Terminated), state("b", cluster.Terminated), state("c", cluster.Terminated))
	// wipedInPlace has each member's own machine say that its disk is lost.
	wipedInPlace = and(mark("disk-x"), disowns("b", id("b")), disowns("c", id("c")))
)

// copyOfEpoch2 leads a cluster of epoch 2 while the ledger is at epoch 1.
func copyOfEpoch2(opts ...opt) Observation {
	later := func(name string) opt { return says(name, func(r *cluster.Report) { r.Disk = diskOf(name, 2, 5, 100) }) }
	return house3(data(2), later("b"), later("c"), and(opts...))
}

func askCode(o Observation) string {
	d := Decide(o)
	return string(d.Code) + d.stepList()
}

func TestEpochGate(t *testing.T) { checkAs(t, gateRows(), askCode) }

func gateRows() map[string]row {
	const (
		restores = "all_disks_lost: WriteCharter{2 backup d+e+f}"
		survives = "recover_from_survivor: WriteCharter{2 survivor a}"
		voided   = "authorization_vetoed: LapseVerdict{by op}"
		rewrites = "rewrite_record: RewriteCharter{2 empty a+b+c}"
	)
	quorum, holder, abc := vetoBy("b", true), vetoBy("b", false), lost("a", "b", "c")
	survivor := func(opts ...opt) Observation { return leftover(peers("a"), and(opts...)) }
	via := func(name string) opt { return order(func(v *cluster.Verdict) { v.Via = name }) }
	return map[string]row{
		"an unanswered claim":                {fresh(openFor(30 * time.Second)), restores},
		"a young claim":                      {fresh(openFor(30*time.Second - 1)), "claim_pending"},
		"a list that says terminated":        {fresh(terminatedABC, openFor(29*time.Second)), "claim_pending"},
		"disks that are wiped in place":      {ended(wipedInPlace, openFor(29*time.Second)), "claim_pending"},
		"an operator waits as long":          {fresh(abc, openFor(29*time.Second)), "claim_pending"},
		"EC2 has terminated them":            {fresh(onEC2("a", "b", "c"), openFor(ClaimSilence)), restores},
		"but not at once":                    {fresh(onEC2("a", "b", "c"), openFor(ClaimSilence-1)), "claim_pending"},
		"EC2 has forgotten one":              {fresh(onEC2("a", "b"), openFor(29*time.Second)), "claim_pending"},
		"volumes deleted in their namespace": {ended(wipedInPlace, sites("k", "k"), openFor(ClaimSilence)), "all_disks_lost: WriteCharter{2 backup a+b+c}"},
		"two of them":                        {leftover(saysLost("b"), saysLost("c"), sites("k", "k"), openFor(ClaimSilence)), survives},
		"a pod only does not respond":        {leftover(saysLost("b"), lost("c"), sites("k", "k"), openFor(29*time.Second)), "claim_pending"},
		"empty volumes in another namespace": {ended(wipedInPlace, sites("k", "l"), openFor(29*time.Second)), "claim_pending"},
		"no founding wait":                   {fresh(func(o *Observation) { o.Settings.FoundingWait = 0 }, openFor(ClaimSilence-1)), "claim_pending"},
		"no claim":                           {fresh(noClaim), "claim_pending"},
		"unread claims":                      {fresh(fence(func(f *Fence) { f.Newest = cluster.Unknown[cluster.ClaimEntry]() })), "claim_pending"},
		"a claim that spares a member":       {fresh(claimLists("a", "b")), "claim_pending"},
		"a slow store":                       {fresh(openFor(34*time.Second), fence(func(f *Fence) { f.Slowest = 8 * time.Second })), "claim_pending"},
		"a survivor claims too":              {survivor(noClaim), "claim_pending"},
		"a survivor does not list self":      {survivor(claimLists("b", "c")), survives},
		"an operator's word too":             {survivor(lost("b", "c"), noClaim), "claim_pending"},
		"named members are not listed":       {survivor(lost("b", "c"), claimLists()), survives},
		"wiped disks too":                    {ended(wipedInPlace, noClaim), "claim_pending"},
		"without a store":                    {survivor(noStore, lost("b", "c"), noClaim), survives},
		"a first bootstrap":                  {see(empty("b", "c"), noClaim), "bootstrap_new: WriteCharter{1 empty a+b+c}"},

		"a veto":                                        {survivor(isVetoed(quorum)), "recovery_vetoed"},
		"a veto during the founding wait":               {fresh(justStarted, isVetoed(quorum)), "recovery_vetoed"},
		"a veto while the quorum may return":            {leftover(isVetoed(quorum)), "quorum_may_return"},
		"a member without quorum objects":               {survivor(isVetoed(holder)), "recovery_vetoed"},
		"an operator has named that member":             {survivor(lost("b"), wasVetoed(holder)), survives},
		"that member answers by now":                    {fresh(wasVetoed(vetoBy("g", false))), restores},
		"a veto stands":                                 {survivor(wasVetoed(quorum)), "recovery_vetoed"},
		"an operator after a veto":                      {survivor(wasVetoed(quorum), word(time.Second, "b", "c")), survives},
		"a veto after the operator":                     {survivor(word(time.Second, "b", "c"), isVetoed(quorum), voids(time.Second)), voided},
		"the operator learns of it":                     {leftover(lapsed, wasVetoed(quorum), voids(time.Second)), "recovery_vetoed"},
		"an expired authorization is not the later one": {survivor(word(time.Second), wasVetoed(quorum)), "recovery_vetoed"},
		"data starts beside a void authorization":       {ended(data(1), lost("b"), isVetoed(quorum)), "data_usable: StartEtcd{resume}"},
		"damaged data is not given up on it":            {ended(data(1), disk(func(d *cluster.Disk) { d.Damage = "bad" }), word(time.Second, "a"), isVetoed(quorum), voids(time.Second)), voided},
		"etcd is stopped first":                         {survivor(blank, lost("b", "c"), isVetoed(quorum)), "unused_data_stopping: StopEtcd{}"},
		"a member that serves is not held":              {ended(data(1), following, wasVetoed(quorum), voids(time.Second)), "serving_voter"},
		"an operator overrides":                         {survivor(isVetoed(quorum), lost("b", "c"), overridden, grewThenStill(0)), survives},
		"another group never tries again":               {fresh(wasVetoed(quorum)), "recovery_vetoed"},
		"nor one with the same addresses":               {ended(wipedInPlace, wasVetoed(quorum)), "recovery_vetoed"},
		"nor one whose list says terminated":            {fresh(wasVetoed(quorum), terminatedABC), "recovery_vetoed"},
		"until an operator says so":                     {fresh(wasVetoed(quorum), order(func(v *cluster.Verdict) { v.Backup, v.At = "k1", noon })), restores},

		"a node that saw the cluster unlisted": {fresh(stranger), "members_unlisted"},
		"it says so at once":                   {fresh(stranger, justStarted), "members_unlisted"},
		"a new machine among such nodes":       {fresh(strangerAt("e")), "members_unlisted"},
		"such a node of another group":         {fresh(empty("x"), strangerAt("x")), restores},
		"a survivor beside such a node":        {survivor(peers("a", "d"), empty("d"), strangerAt("d")), survives},
		"an operator starts it there":          {fresh(stranger, abc), restores},
		"data still starts beside a veto":      {ended(data(1), peers("a"), isVetoed(quorum)), "data_usable: StartEtcd{resume}"},
		"data is still cleared beside a veto":  {survivor(blank, isVetoed(quorum)), "unused_data_stopping: StopEtcd{}"},

		"a survivor beside a growing log": {survivor(grewThenStill(29 * time.Second)), "log_still_shipping"},
		"it is shipped less often":        {survivor(grewThenStill(39*time.Second), shipsEvery(10*time.Second)), "log_still_shipping"},
		"the log has stopped":             {survivor(grewThenStill(30 * time.Second)), survives},
		"an earlier release wrote it":     {ended(wipedInPlace, answeringClaims(), grewThenStill(299*time.Second)), "log_still_shipping"},
		"and has stopped":                 {ended(wipedInPlace, answeringClaims(), grewThenStill(300*time.Second)), "all_disks_lost: WriteCharter{2 backup a+b+c}"},
		"an operator beside that log":     {fresh(answeringClaims(), order(func(v *cluster.Verdict) { v.Backup = "k1" }), grewThenStill(ClaimSilence)), restores},

		"members without known agents":     {fresh(terminatedABC, answeringClaims()), "claim_unanswerable"},
		"a quorum of them":                 {fresh(answeringClaims("a")), "claim_unanswerable"},
		"only it may reach the store":      {fresh(answeringClaims("a", "b")), "claim_unanswerable"},
		"too few are left to the provider": {survivor(empty("b"), disowns("b", id("b")), answeringClaims()), survives},
		"one of them is the survivor":      {survivor(answeringClaims("b", "c")), survives},
		"an operator names them":           {fresh(answeringClaims(), abc), restores},
		"an operator names only a backup":  {fresh(answeringClaims(), order(func(v *cluster.Verdict) { v.Backup = "k1" })), restores},

		"before the peers are there":       {see(racy), "store_unconditional"},
		"a racy store":                     {fresh(racy), "store_unconditional"},
		"another agent found it racy":      {see(empty("b"), says("c", func(r *cluster.Report) { r.StoreUnfit = "two creates won" })), "store_unconditional"},
		"the node that took the order":     {fresh(racy, abc, via("d")), restores},
		"another node took it":             {fresh(racy, abc, via("e")), "store_unconditional"},
		"a node still joins on that store": {fresh(racy, leads("b", voters("b", "c")...)), "join_requested"},

		"a node with lost writes":    {fresh(holdsLoss), "loss_unacknowledged"},
		"an operator overrules that": {fresh(holdsLoss, abc), restores},

		"a restored copy on the original's store": {copyOfEpoch2(isVetoed(quorum)), "recovery_vetoed"},
		"its machines are still held":             {copyOfEpoch2(isVetoed(quorum), cloud, ending("c")), "extend_hook: HoldMachine{c}"},
		"a node without a store":                  {copyOfEpoch2(noStore, noClaim), rewrites},
		"a store that was rolled back":            {copyOfEpoch2(), rewrites},
		"a lost ledger":                           {house3(noClaim, ledger(func(l *Ledger) { l.Charter = cluster.Absent[cluster.Charter]() })), "rewrite_record: RewriteCharter{1 empty a+b+c}"},

		"an agent was upgraded": {house3(answeringClaims("a", "b")), "store_member_list: WriteCheckpoint{3 members}"},
		"an agent is silent":    {house3(silent("c")), "steady_state"},
		"no store to tell":      {house3(noStore, answeringClaims()), "steady_state"},
	}
}

func TestGateSaysWhy(t *testing.T) { checkAs(t, gateDetailRows(), askDetail) }

func askDetail(o Observation) string { return Decide(o).Detail }

func gateDetailRows() map[string]row {
	const when = "b answered through the store at 2026-01-02T12:00:00Z that "
	const remedy = "; if that cluster has since been lost, run `quorate recover --lost "
	return map[string]row{
		"a quorum":        {leftover(peers("a"), isVetoed(vetoBy("b", true))), when + "epoch 1 has quorum" + remedy + "b,c`"},
		"a member":        {leftover(peers("a"), isVetoed(vetoBy("b", false))), when + "it is running and holds data of epoch 1" + remedy + "b,c`"},
		"another group":   {fresh(isVetoed(vetoBy("b", true))), when + "epoch 1 has quorum" + remedy + "a,b,c`"},
		"a restored copy": {copyOfEpoch2(isVetoed(vetoBy("b", true))), when + "epoch 1 has quorum"},
		"a stranger":      {fresh(stranger), "if the cluster is lost, run `quorate recover --lost a,b,c`"},
		"old releases":    {leftover(peers("a"), answeringClaims()), "if they are gone, run `quorate recover --lost b,c`"},
		"a first epoch":   {see(empty("b"), says("c", func(r *cluster.Report) { r.StoreUnfit = "two creates won" })), "two creates won"},
		"a next epoch":    {fresh(racy), "two creates won; to start the next epoch on it anyway, order a recovery through this node"},
	}
}

func TestWantedClaim(t *testing.T) { checkAs(t, wantedRows(), askWanted) }

func askWanted(o Observation) string {
	text := fmt.Sprint("watches ", WatchedEpoch(o))
	if c, wanted := WantedClaim(o); wanted {
		text += fmt.Sprintf(", claims %d/%d %s", c.Epoch, c.Number, strings.Join(c.Gone, ","))
	}
	return text
}

func wantedRows() map[string]row {
	quorum := vetoBy("b", true)
	survivor := func(opts ...opt) Observation { return leftover(peers("a"), noClaim, and(opts...)) }
	return map[string]row{
		"during the founding wait":         {fresh(justStarted, noClaim), "watches 1, claims 1/1 a,b,c"},
		"a survivor":                       {survivor(), "watches 1, claims 1/1 b,c"},
		"an open claim is shared":          {fresh(), "watches 1"},
		"or widened":                       {survivor(claimLists("a", "b")), "watches 1, claims 1/2 a,b,c"},
		"unread claims":                    {fresh(fence(func(f *Fence) { *f = Fence{} })), "watches 1"},
		"after a start":                    {fresh(fence(func(f *Fence) { f.Newest = cluster.Known(cluster.ClaimEntry{Kind: cluster.ClaimStart}) })), "watches 1"},
		"after a veto":                     {survivor(isVetoed(quorum), openFor(time.Hour)), "watches 1"},
		"an operator after that":           {survivor(isVetoed(quorum), word(time.Second, "b")), "watches 1, claims 1/3 c"},
		"the quorum is missed":             {leftover(noClaim, missesFor(electionTime)), "watches 1, claims 1/1 "},
		"only for an election":             {leftover(noClaim, missesFor(electionTime-1)), "watches 1"},
		"the node has asked once":          {leftover(noClaim, missesFor(time.Hour), fence(func(f *Fence) { f.Asked = true })), "watches 1"},
		"the epoch never served":           {leftover(noClaim, missesFor(time.Hour), ledger(func(l *Ledger) { l.Ready = cluster.Absent[cluster.ReadyMark]() })), "watches 1"},
		"a new machine beside a mere list": {fresh(noClaim, listOnly, missesFor(time.Hour)), "watches 1, claims 1/1 "},
		"a standby whose store is down":    {fresh(noClaim, withCopy, storeDown, second(func(c *Copy) { c.StoreDown = true }), missesFor(time.Hour)), "watches 1, claims 1/1 "},
		"a foreign ledger":                 {survivor(storeDown, ledger(func(l *Ledger) { l.Foreign = "x" })), "watches 0"},
		"a veto of somebody else's":        {fresh(isVetoed(quorum), wasVetoed(cluster.ClaimEntry{})), "watches 1, claims 1/3 a,b,c"},
		"a veto in an earlier epoch":       {survivor(wasVetoed(quorum), openFor(0)), "watches 1"},
		"another group":                    {fresh(isVetoed(quorum), openFor(time.Hour)), "watches 1"},
		"a node with lost writes":          {survivor(holdsLoss), "watches 1"},
		"a leader with lost writes":        {copyOfEpoch2(noClaim, holdsLoss), "watches 1, claims 1/1 "},
		"an override":                      {survivor(lost("b", "c"), overridden), "watches 1"},
		"the quorum may return":            {leftover(noClaim), "watches 1"},
		"a silent member is not listed":    {survivor(checkpoint(voter("a"), voter("b"), voter("c"), learner("d")), peers("a", "d")), "watches 1, claims 1/1 b,c"},
		"a follower has quorum":            {survivor(following), "watches 1"},
		"another agent has quorum":         {survivor(says("d", func(r *cluster.Report) { r.Etcd.Healthy = true })), "watches 1"},
		"automatic recovery is off":        {survivor(func(o *Observation) { o.Settings.AutoRecover = false }), "watches 1"},
		"but an operator wants it":         {survivor(lost("b"), func(o *Observation) { o.Settings.AutoRecover = false }), "watches 1, claims 1/1 c"},
		"the member list is unread":        {survivor(unknownCheckpoint), "watches 1"},
		"data of an earlier epoch":         {survivor(charter(2, "d"), checkpoint(voter("d"))), "watches 2"},
		"an empty node without the ledger": {fresh(noClaim, unknownCharter), "watches 0"},
		"the ledger is unread":             {survivor(unknownCharter), "watches 1"},
		"another cluster's data":           {survivor(disk(func(d *cluster.Disk) { d.Stamp.Cluster = "x" })), "watches 0"},
		"no store":                         {survivor(noStore), "watches 0"},
		"a spare":                          {fresh(noClaim, leads("b", voters("a", "b", "c")...)), "watches 0"},
		"a leader":                         {house3(noClaim), "watches 1"},
		"a leader ahead of the ledger":     {copyOfEpoch2(noClaim), "watches 1, claims 1/1 "},
		"a follower ahead of the ledger":   {copyOfEpoch2(noClaim, following), "watches 1"},
	}
}

func TestVeto(t *testing.T) { checkAs(t, vetoRows(), askVeto) }

// askVeto answers the newest entry, with a quorum if the observation's etcd has one.
func askVeto(o Observation) string {
	v, objects := Veto(o, o.Fence.Newest.Value(), o.Etcd.Value().HasQuorum())
	if !objects {
		return "silent"
	}
	return fmt.Sprintf("%d/%d quorum=%t %s", v.Epoch, v.Number, v.Quorum, v.Member)
}

func vetoRows() map[string]row {
	adopted := and(unstamped, seed(cluster.Seed{Kind: cluster.SeedAdopted, ClusterID: 0x77}))
	named := func(o *Observation) { o.Local = []cluster.Member{{ID: id("a"), Name: "infra0"}} }
	return map[string]row{
		"a member with quorum":      {leftover(following, claimLists()), "1/2 quorum=true "},
		"without, taken for gone":   {leftover(), "1/2 quorum=false a"},
		"under etcd's name for it":  {leftover(named, claimLists("infra0")), "1/2 quorum=false infra0"},
		"without, and not listed":   {leftover(claimLists("b", "c")), "silent"},
		"without a log":             {leftover(blank), "silent"},
		"no open claim":             {leftover(following, isVetoed(vetoBy("b", true))), "silent"},
		"another epoch's member":    {leftover(data(2), following), "silent"},
		"another cluster's member":  {leftover(following, disk(func(d *cluster.Disk) { d.Stamp.Cluster = "x" })), "silent"},
		"adopted data":              {leftover(adopted), "1/2 quorum=false a"},
		"an adopted etcd elsewhere": {leftover(adopted, following, elsewhere), "1/2 quorum=true "},
		"other unstamped data":      {leftover(adopted, disk(func(d *cluster.Disk) { d.ClusterID = 0x78 })), "silent"},
		"an empty disk":             {ended(following), "silent"},
	}
}

// TestFenceReads replays reads of the claims and compares the result with what may be concluded.
func TestFenceReads(t *testing.T) {
	for _, wrong := range wrongFenceReads() {
		t.Error(wrong)
	}
}

func wrongFenceReads() (wrong []string) {
	expect := func(what string, ok bool) {
		if !ok {
			wrong = append(wrong, what)
		}
	}
	read := func(f Fence, e cluster.ClaimEntry, passed time.Duration, claiming bool) Fence {
		return f.AfterRead(cluster.Known(e), passed, time.Millisecond, Intent{Claiming: claiming, Identity: "e1"})
	}
	claim, quorum, holder := claimOn("b"), vetoBy("b", true), vetoBy("c", false)
	holder.Nonce = "v4"
	open := read(read(Fence{}, claim, time.Hour, true), claim, time.Second, true)
	expect("silence counts from the first sight", open.Silence == time.Second && open.Veto.Kind == "")
	expect("a first read counts no silence", Fence{}.AfterRead(cluster.Absent[cluster.ClaimEntry](), time.Second, 0, Intent{}).Silence == 0)
	expect("a freeze counts as one poll", read(open, claim, time.Hour, true).Silence == time.Second+ClaimPoll)
	expect("a failure restarts the silence", open.AfterFailure().Silence == 0)
	expect("a new entry restarts the silence", read(open, quorum, time.Second, true).Silence == 0)
	failed := open
	failed.FailedClaims = 3
	expect("only a new entry ends the failed claims", read(failed, claim, 0, true).FailedClaims == 3 && read(failed, quorum, 0, true).FailedClaims == 0)
	expect("a veto is kept", read(open, quorum, 0, true).Veto.By == "b" && read(open, holder, 0, true).Veto.By == "c")
	expect("a claim is no veto", read(read(open, quorum, 0, false), claim, 0, true).Veto.Kind == "")
	expect("a bystander keeps none", read(open, quorum, 0, false).Veto.Kind == "")
	expect("one from before the node looked is not kept", read(Fence{}, quorum, 0, true).Veto.Kind == "")
	expect("nor is one that may be from before it reached the cluster",
		open.AfterRead(cluster.Known(quorum), 0, 0, Intent{Claiming: true, Reached: true}).Veto.Kind == "")
	expect("a quorum's veto outlasts a member's", read(read(open, quorum, 0, true), holder, 0, true).Veto.By == "b")
	later := vetoBy("a", true)
	later.Nonce = "v6"
	expect("a quorum's veto replaces another", read(read(open, quorum, 0, true), later, 0, true).Veto.By == "a")
	foreign := later
	foreign.Identity = "x"
	expect("another cluster's is not kept", read(open, foreign, 0, true).Veto.Kind == "")
	ordered := read(open, quorum, 0, true).AfterRead(cluster.Known(holder), 0, 0, Intent{Claiming: true, Authorized: noon})
	expect("any veto voids a later authorization", ordered.Veto.By == "c" && ordered.Voids.Equal(noon))
	expect("an open claim is noted", read(open, quorum, 0, false).Asked && !read(Fence{}, quorum, 0, false).Asked)
	return wrong
}

func TestFenceFacts(t *testing.T) { checkAs(t, fenceFactRows(), askFenceFacts) }

func askFenceFacts(o Observation) string {
	return fmt.Sprintf("quorum=%t grows=%t told=%s", SeesQuorumOf(o, 1), LogGrows(o), HeardOver(o))
}

func fenceFactRows() map[string]row {
	relays := func(e cluster.Epoch, identity string) opt {
		return says("b", func(r *cluster.Report) { r.Successor = cluster.Successor{Identity: identity, Epoch: e, By: "d"} })
	}
	allThere := and(holds("b", 1, 5, 100), holds("c", 1, 5, 100))
	const nothing = "quorum=false grows=false told="
	return map[string]row{
		"a quorum":                       {house3(), "quorum=true grows=false told="},
		"a quorum of a later epoch":      {copyOfEpoch2(), nothing},
		"a growing log":                  {leftover(allThere, grewThenStill(time.Second)), "quorum=false grows=true told="},
		"a log that grows less often":    {leftover(allThere, grewThenStill(10*time.Second), shipsEvery(10*time.Second)), "quorum=false grows=true told="},
		"a log that grew":                {leftover(allThere, grewThenStill(time.Minute)), nothing},
		"a later epoch is passed on":     {see(data(1), storeDown, relays(2, "e1")), "quorum=false grows=false told=d"},
		"after an agent that knows none": {see(data(1), storeDown, empty("c"), relays(2, "e1")), "quorum=false grows=false told=d"},
		"of another cluster":             {see(data(1), storeDown, relays(2, "x")), nothing},
		"although the ledger was read before": {leftover(allThere, func(o *Observation) { o.ToldOver = "d" }),
			"quorum=false grows=false told=d"},
	}
}

func TestFormerMembers(t *testing.T) { checkAs(t, formerRows(), askFormer) }

func askFormer(o Observation) string {
	return fmt.Sprint(formerMembers(o, []cluster.Founder{{PeerURL: at("a")}}))
}

func formerRows() map[string]row {
	earlier := ledger(func(l *Ledger) {
		c := l.Charter.Value()
		c.Former = []string{at("a"), at("c"), at("x")}
		l.Charter = cluster.Known(c)
	})
	hasRead := func(e cluster.Epoch) opt {
		return says("x", func(r *cluster.Report) { r.Charter = &cluster.Charter{Cluster: "test", Epoch: e} })
	}
	const last, withX = "[http://b:2380 http://c:2380]", "[http://b:2380 http://c:2380 http://x:2380]"
	return map[string]row{
		"the last members, responding or not": {leftover(empty("b")), last},
		"an earlier member that is silent":    {leftover(earlier), withX},
		"one that has read no record":         {leftover(earlier, empty("x")), withX},
		"one that has read an earlier record": {leftover(earlier, hasRead(0)), withX},
		"one that knows the ending epoch":     {leftover(earlier, hasRead(1)), last},
	}
}

func TestExplainPassesTheGate(t *testing.T) {
	_, alternatives := Explain(fresh(noClaim))
	for _, a := range alternatives {
		if len(a.Decision.Steps) > 0 {
			t.Errorf("%s: %s", a.Choice, a.Decision)
		}
	}
}
