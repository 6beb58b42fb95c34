package plan

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func departureTables() []table {
	return []table{{departureRows(), askDeparture}, {departureDetailRows(), askDetail}, {volumeRows(), askVolumes}, {neededDataRows(), askNeededData}, {permitRows(), askPermit}}
}

func TestDeparture(t *testing.T)      { checkAs(t, departureRows(), askDeparture) }
func TestDepartureSays(t *testing.T)  { checkAs(t, departureDetailRows(), askDetail) }
func TestVolumes(t *testing.T)        { checkAs(t, volumeRows(), askVolumes) }
func TestPermit(t *testing.T)         { checkAs(t, permitRows(), askPermit) }
func TestPermitOutdated(t *testing.T) { checkAs(t, outdatedRows(), askOutdated) }

// askDeparture prints the code, and whether the node claims and an operator may name its member.
func askDeparture(o Observation) string {
	_, claims := WantedClaim(o)
	return fmt.Sprint(Decide(o).Code, " claims=", claims, " astray=", MayNameHolders(o))
}

func copied(names ...string) opt {
	return func(o *Observation) {
		for _, n := range names {
			diskAt(n, func(d *cluster.Disk) { d.Copied = true })(o)
		}
	}
}

// stoppedThree is three stopped members with equal logs, and no claim.
func stoppedThree(opts ...opt) Observation {
	stopped := func(name string) opt {
		return and(holds(name, 1, 5, 100), says(name, func(r *cluster.Report) { r.Etcd.Running = false }))
	}
	return ended(data(1), stopped("b"), stopped("c"), noClaim, and(opts...))
}

func storeAhead(o *Observation) { o.Stored = cluster.Stored{Epoch: 1, Index: 150} }

func departureRows() map[string]row {
	const asks, starts = "departure_pending claims=true astray=true", "data_usable claims=false astray=false"
	const permitted = "data_usable claims=false astray=true"
	copies := func(opts ...opt) Observation { return stoppedThree(copied("a", "b", "c"), and(opts...)) }
	unanswered, quorum := claimLists(), vetoBy("b", true)
	emptied := and(unanswered, storeDown, ledger(func(l *Ledger) { l.Charter = cluster.Absent[cluster.Charter]() }))
	departed := func(e cluster.Epoch) opt { return fence(func(f *Fence) { f.Departed, f.Veto.Epoch = true, e }) }
	return map[string]row{
		"a power failure":                        {stoppedThree(), starts},
		"all are behind the store":               {stoppedThree(storeAhead), asks},
		"all are copies":                         {copies(), asks},
		"in another namespace":                   {stoppedThree(sites("k", "l")), asks},
		"in their own":                           {stoppedThree(sites("k", "k")), starts},
		"the namespace is unknown":               {stoppedThree(sites("", "k")), starts},
		"theirs is not recorded":                 {stoppedThree(sites("k", "")), starts},
		"the claim is young":                     {copies(unanswered, openFor(29*time.Second)), "departure_pending claims=false astray=true"},
		"nobody has answered":                    {copies(unanswered), permitted},
		"the original has vetoed":                {copies(unanswered, wasVetoed(quorum)), "recovery_vetoed claims=false astray=true"},
		"its log still grows":                    {copies(unanswered, grewThenStill(time.Second)), "log_still_shipping claims=false astray=true"},
		"the copy is not asked yet":              {copies(unanswered, withCopy, inCopy(noClaim)), "departure_pending claims=false astray=true"},
		"the copy fails":                         {copies(unanswered, withCopy, copyFails), "copy_unanswered claims=false astray=true"},
		"the store is down":                      {copies(unanswered, storeDown), "departure_ledger_unread claims=false astray=true"},
		"the member list is unread":              {copies(unanswered, unknownCheckpoint), "departure_ledger_unread claims=false astray=true"},
		"the store is empty":                     {copies(emptied), permitted},
		"and nobody was asked":                   {copies(emptied, noClaim), "data_usable claims=true astray=true"},
		"the copy fails, and the claim is young": {copies(unanswered, openFor(time.Second), withCopy, copyFails), "departure_pending claims=false astray=true"},
		"it is emptied after a veto":             {copies(emptied, wasVetoed(quorum), departed(1)), "recovery_vetoed claims=false astray=true"},
		"that was of another epoch":              {copies(emptied, wasVetoed(quorum), departed(2)), permitted},
		"or in another store":                    {copies(emptied, wasVetoed(quorum)), permitted},
		"there is no store":                      {copies(noStore), starts},
		"a loss does not bar it":                 {copies(holdsLoss), asks},

		"an original responds":           {stoppedThree(copied("a", "b")), starts},
		"this disk is the original":      {stoppedThree(copied("b", "c")), starts},
		"a copy among unresponsive ones": {copies(silent("b"), silent("c")), asks},
		"an etcd answers for one":        {copies(silent("c"), func(o *Observation) { o.Strangers = []string{at("c")} }), starts},
		"the others are lost":            {copies(silent("b"), silent("c"), peers("a"), claimLists("b", "c")), starts},
		"the others are damaged":         {copies(diskAt("b", func(d *cluster.Disk) { d.Damage = "x" }), diskAt("c", func(d *cluster.Disk) { d.Damage = "x" })), starts},
		"an original is only a learner":  {stoppedThree(copied("a", "b"), checkpoint(voter("a"), voter("b"), learner("c"))), asks},
		"this copy is a learner":         {copies(checkpoint(learner("a"), voter("b"), voter("c"))), starts},
		"a copy has quorum by now":       {copies(says("b", func(r *cluster.Report) { r.Etcd.Healthy = true })), starts},
		"its etcd runs":                  {copies(leaderless), "quorum_may_return claims=false astray=false"},
		"it waits for a newer disk":      {stoppedThree(storeAhead, silent("c")), "reverted_member_unresponsive claims=false astray=true"},
		"it is of an earlier epoch":      {copies(charter(2, "a", "b", "c")), "epoch_superseded claims=false astray=false"},

		"an operator gives them all up":  {copies(unanswered, lost("a", "b", "c")), "recover_from_survivor claims=false astray=true"},
		"after a veto it must ask again": {stoppedThree(storeAhead, silent("c"), lost("c"), authorizedAt(noon), wasVetoed(quorum), departed(1)), asks},
		"or only the unresponsive one":   {stoppedThree(storeAhead, silent("c"), lost("c"), unanswered), "recover_from_reverted claims=false astray=true"},
	}
}

func departureDetailRows() map[string]row {
	copies := func(opts ...opt) Observation { return stoppedThree(copied("a", "b", "c"), claimLists(), and(opts...)) }
	return map[string]row{
		"a veto": {copies(isVetoed(vetoBy("b", true))),
			"b answered through the store at 2026-01-02T12:00:00Z that epoch 1 has quorum; if that cluster has since been lost, run `quorate recover --lost a,b,c`"},
		"the copy fails": {copies(withCopy, copyFails), "503; name every member: `quorate recover --lost a,b,c`"},
	}
}

// askVolumes prints the member list that the leader's agent writes, and this node's own volume.
func askVolumes(o Observation) string {
	text := "own " + OwnVolume(o).Mount
	for _, s := range Decide(o).Steps {
		if c, is := s.(WriteCheckpoint); is {
			text += fmt.Sprintf(", stores %q %v", c.Site, c.Volumes)
		}
	}
	return text
}

func volumeRows() map[string]row {
	v := cluster.Volume{Mount: "/v"}
	on := func(name string, v cluster.Volume) opt { return diskAt(name, func(d *cluster.Disk) { d.Volume = v }) }
	stored := func(name string) opt {
		return storedList(func(c *cluster.Checkpoint) { c.Volumes = map[string]cluster.Volume{name: v} })
	}
	began := ledger(func(l *Ledger) {
		c := l.Charter.Value()
		c.Volumes = map[string]cluster.Volume{"a": v}
		l.Charter = cluster.Known(c)
	})
	unserved := says("b", func(r *cluster.Report) { r.Etcd.Healthy = false })
	noList := ledger(func(l *Ledger) { l.Checkpoint = cluster.Absent[cluster.Checkpoint]() })
	return map[string]row{
		"the epoch has no member list": {leftover(began, noList), "own /v"},
		"the member list is newer":     {house3(began), "own "},
		"two have a volume":            {house3(on("b", v), on("c", v)), `own , stores "ca:1" map[b:{ /v  false  } c:{ /v  false  }]`},
		"one is on the root":           {house3(on("b", cluster.Volume{Mount: "/"})), `own , stores "ca:1" map[b:{ /  false  }]`},
		"it has not served elsewhere":  {house3(stored("b"), unserved), "own "},
		"nor anywhere":                 {house3(on("b", v), unserved), `own , stores "ca:1" map[b:{ /v  false  }]`},
		"it is stored":                 {house3(on("a", v), stored("a")), "own /v"},
		"the data has left it":         {house3(stored("b")), `own , stores "ca:1" map[]`},
		"its agent is unresponsive":    {house3(stored("b"), silent("b")), "own "},
		"its disk is unread":           {house3(stored("b"), says("b", func(r *cluster.Report) { r.Disk = cluster.Disk{} })), "own "},
		"the leader's agent tells":     {see(leads("b", voters("a", "b")...), says("b", func(r *cluster.Report) { r.Volumes = map[string]cluster.Volume{"a": v} })), "own /v"},
		"a new namespace":              {house3(sites("k", "l")), `own , stores "k" map[]`},
		"its name is unread":           {house3(sites("", "l")), "own "},
	}
}

func TestNeedsDataOf(t *testing.T) { checkAs(t, neededDataRows(), askNeededData) }

// askNeededData asks about a's data of epoch 1.
func askNeededData(o Observation) string {
	return fmt.Sprint(NeedsDataOf(o, cluster.Stamp{Name: "a", Epoch: 1}))
}

func neededDataRows() map[string]row {
	return map[string]row{
		"there is no quorum":          {ended(), "true"},
		"a fresh copy is here":        {ended(data(1)), "false"},
		"an old one":                  {ended(data(1), storeAhead), "true"},
		"there is one":                {ended(leads("b", voters("a", "b", "c")...)), "false"},
		"an operator gives it up":     {ended(lost("a")), "false"},
		"its epoch has ended":         {ended(charter(2, "a", "b", "c")), "false"},
		"it is another node's":        {ended(func(o *Observation) { o.Self.Name = "x" }), "false"},
		"a drill on the same machine": {ended(func(o *Observation) { o.Self.PeerURL = at("x") }), "false"},
	}
}

func askPermit(o Observation) string {
	var p *Permit
	switch s := Decide(o).Steps[0].(type) {
	case WriteCharter:
		p = &s.Permit
	case RewriteCharter:
		p = s.Permit
	case StartEtcd:
		p = s.Permit
	}
	if p == nil {
		return "none"
	}
	return fmt.Sprintf("epoch %d, %d stores, alive=%t", p.Epoch, len(p.Claims), p.Alive)
}

func permitRows() map[string]row {
	return map[string]row{
		"a recovery":          {fresh(), "epoch 1, 1 stores, alive=false"},
		"with a copy":         {fresh(withCopy), "epoch 1, 2 stores, alive=false"},
		"that fails":          {fresh(withCopy, copyFails, lost("a", "b", "c")), "epoch 1, 1 stores, alive=false"},
		"an override":         {fresh(lost("a", "b", "c"), overridden), "epoch 1, 1 stores, alive=true"},
		"a departure":         {stoppedThree(storeAhead, claimLists(), withCopy), "epoch 1, 2 stores, alive=false"},
		"an ordinary start":   {stoppedThree(), "none"},
		"a store rolled back": {copyOfEpoch2(withCopy), "epoch 1, 1 stores, alive=false"},
		"a lost ledger":       {house3(ledger(func(l *Ledger) { l.Charter = cluster.Absent[cluster.Charter]() })), "none"},
	}
}

// askOutdated changes a permit, and asks the original about it.
func askOutdated(change func(now, decided *Permit)) string {
	decided := PermitOf(fresh(withCopy))
	now := PermitOf(fresh(withCopy))
	change(&now, &decided)
	return decided.Outdated(now)
}

func outdatedRows() map[string]rowOf[func(now, decided *Permit)] {
	return map[string]rowOf[func(now, decided *Permit)]{
		"nothing":            {func(_, _ *Permit) {}, ""},
		"a takeover":         {func(p, _ *Permit) { p.Takeovers++ }, "a takeover has exchanged the stores"},
		"an epoch":           {func(p, _ *Permit) { p.InCopy = "x" }, "the second store holds another epoch"},
		"a member":           {func(p, _ *Permit) { p.Members.Members = voters("a") }, "the stored member list has changed"},
		"a release":          {func(p, _ *Permit) { p.Members.Vetoers = nil }, "the stored member list has changed"},
		"an authorization":   {func(p, _ *Permit) { p.Authorization.At = noon }, "the recovery authorization has changed"},
		"the log":            {func(p, _ *Permit) { p.Growths++ }, "the store has received more log or another snapshot of epoch 1"},
		"a veto in the copy": {func(p, _ *Permit) { p.Claims[1] = vetoBy("b", true) }, "another node has answered the claim"},
		"an override":        {func(p, was *Permit) { p.Growths, was.Alive = 1, true }, ""},
	}
}
