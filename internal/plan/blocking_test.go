package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func blockingTables() []table {
	return []table{{queueRows(), askQueue}, {yieldRows(), askCode}, {orderRows(), askOrder}, {blocksRows(), askBlocking},
		{makesWayRows(), askCode}, {lateLeaderRows(), askCode}, {setbackRows(), askSetbacks}, {storelessRows(), askCode}, {measuredRows(), askCode}, {membersAgeRows(), askMembersAge},
		{map[string]row{"a prompt follower takes the snapshot": {house3(answersLate("b")), "c"}}, BackupBy}}
}

func TestWaitsEnd(t *testing.T) {
	for _, x := range blockingTables() {
		checkAs(t, x.rows, x.ask)
	}
}

func yielding(name string) opt {
	if name == "a" {
		return func(o *Observation) { o.Process.Stale.Yields = true }
	}
	return says(name, func(r *cluster.Report) { r.Stale.Yields = true })
}

// askQueue gives the place of a node that has yielded until now, and of one that never has.
func askQueue(o Observation) string {
	var all []string
	for _, q := range []Queue{{yields: true}, {}} {
		s := q.After(o).Announce(o.Process.Stale)
		all = append(all, fmt.Sprint(s.Yields, " ", sinceOrZero(o.Now, s.Since)))
	}
	return strings.Join(all, ", ")
}

func queueRows() map[string]row {
	const yields, resumes = "true 10s, true 10s", "false 0s, false 10s"
	renewed := func(o *Observation) {
		o.Process.Stale.Renewed, o.Process.Handshakes = true, []Handshake{{Member: voter("a")}}
	}
	return map[string]row{
		"a late voter is to restart":  {ring("b", answersLate("c"), newCAAt("c", time.Minute)), yields},
		"it is the leader":            {ring("b", answersLate("b"), newCAAt("b", time.Minute)), yields},
		"it has restarted":            {ring("b", answersLate("c")), resumes},
		"it is prompt again":          {ring("b", newCAAt("c", time.Minute)), resumes},
		"five voters bear it":         {house5(newCA(turnAfter), answersLate("c"), isStale("c")), resumes},
		"a renewal has its own order": {ring("b", renewed, answersLate("c"), newCAAt("c", time.Minute)), resumes},
		"we have no restart":          {house3(answersLate("c"), isStale("c")), "false 0s, false 0s"},
	}
}

func yieldRows() map[string]row {
	bothWait := and(newCAAt("b", turnAfter), newCAAt("c", turnAfter))
	return map[string]row{
		"a late leader goes first":           {ring("a", answersLate("a"), bothWait, yielding("b"), yielding("c")), "restart_transfer: TransferLeadership{b}"},
		"but not before an older agent":      {ring("a", answersLate("a"), bothWait, yielding("b")), "restart_queued"},
		"a voter that yields never restarts": {ring("b", yielding("a")), "restart_voter_slow"},
	}
}

func askOrder(o Observation) string { return strings.Join(RollOrder(o), "<") }

func orderRows() map[string]row {
	return map[string]row{
		"by name, and the leader last": {house3(), "b<c<a"},
		"a late voter first":           {house3(answersLate("c")), "c<b<a"},
		"also the leader":              {house3(answersLate("a")), "a<b<c"},
		"nobody waits for one of five": {house5(answersLate("e")), "b<c<d<e<a"},
	}
}

func blockedFor(name string, d time.Duration) opt {
	return probe(name, func(_ *Observation, p *Probe) { p.Blocking = d })
}

func askBlocking(o Observation) string {
	blockedFor("c", cmp.Or(o.Probes[id("c")].Blocking, time.Minute))(&o)
	return Listen(o, time.Second)[id("c")].Blocking.String()
}

func ledgerFails(name string, d time.Duration) opt {
	return cares(name, func(c *cluster.Care) { c.Ledger.FailsFor = d })
}

func hasNoSpace(name string) opt { return cares(name, func(c *cluster.Care) { c.Room = 1 }) }

func blocksRows() map[string]row {
	const goesOn, ends = "1m1s", "0s"
	growing := func(opts ...opt) Observation { return see(keeping(voter("a"), learner("c")), and(opts...)) }
	rolls := ordered(cluster.RollRestart, cluster.Version{}, cluster.Version{})
	return map[string]row{
		"a late learner":                 {growing(answersLate("c")), goesOn},
		"one that does not catch up":     {growing(probe("c", lagging)), goesOn},
		"one that can be promoted":       {growing(), ends},
		"one that loads its database":    {see(keeping(voter("a"), unstarted(learner("c")))), ends},
		"one whose disk is not measured": {growing(lastFsync("c", 0), blockedFor("c", time.Second)), "2s"},
		"a late voter":                   {house3(answersLate("c")), ends},
		"another's restart waits":        {house3(answersLate("c"), isStale("b")), goesOn},
		"ours does":                      {house3(answersLate("c"), newCA(0)), goesOn},
		"it waits for another voter":     {house3(answersLate("b"), newCA(0)), ends},
		"the leader is late too":         {house3(answersLate("a", "c"), isStale("b")), ends},
		"its disk is full":               {house3(rolls, hasNoSpace("c")), goesOn},
		"and it has restarted":           {house3(rolls, hasNoSpace("c"), rolled("c", 9)), ends},
		"and no restart is asked for":    {house3(rolls, cancelled, hasNoSpace("c")), ends},
		"the store refuses it":           {house3(rolls, ledgerFails("c", time.Minute)), goesOn},
		"the store refuses us as well":   {house3(rolls, ledgerFails("c", time.Minute), ledgerFails("a", time.Minute)), ends},
		"it awaits its turn":             {house3(rolls), ends},
	}
}

func setback(name string, ago time.Duration) opt {
	return func(o *Observation) {
		if o.Setbacks == nil {
			o.Setbacks = Setbacks{}
		}
		o.Setbacks[setbackKey(report(name))] = o.Now.Add(-ago)
	}
}

func makesWayRows() map[string]row {
	const adding, replacing = "add_learner: WriteCheckpoint{3 members}, ", "add_learner: WriteCheckpoint{4 members}, AddLearner{d}"
	const held, slowVoter, addsD, addsE = "change_voter_slow", "steady_state", adding + "AddLearner{d}", adding + "AddLearner{e}"
	five := peers("a", "b", "c", "d", "e")
	growing := func(opts ...opt) Observation {
		return see(five, keeping(voter("a"), learner("b")), answersLate("b"), blockedFor("b", time.Minute), and(opts...))
	}
	blocked := and(answersLate("c"), blockedFor("c", leastBlocking))
	full := func(opts ...opt) Observation { return house3(five, blocked, and(opts...)) }
	with := func(more ...cluster.Member) opt {
		return and(five, keeping(of(voters("a", "b", "c"), more...)...), followA, blocked)
	}
	adds := says("d", func(r *cluster.Report) { r.Join = cluster.JoinAdd })
	inGroup := and(auto(3), view(func(v *cluster.View) {
		for i := range v.Peers {
			v.Peers[i].Group = "g"
		}
	}))
	short := func(opts ...opt) Observation {
		return see(five, keeping(voters("a", "b")...), asks("d"), asks("e"), and(opts...))
	}
	return map[string]row{
		"a slow learner makes way":  {growing(asks("d")), "learner_slow: RemoveMember{b}"},
		"not yet":                   {growing(asks("d"), blockedFor("b", time.Minute-1)), held},
		"it has just become prompt": {growing(asks("d"), says("b", func(r *cluster.Report) { r.Etcd.Slow = false })), "promote_learner: PromoteLearner{b}"},
		"nobody waits":              {growing(), held},
		"the next is slow too":      {growing(asks("d"), slow("d")), held},
		"the next has been tried":   {growing(asks("d"), setback("d", time.Hour)), held},
		"the next would be a spare": {growing(asks("d"), size(1)), held},

		"a voter that blocks is replaced": {full(asks("d")), replacing},
		"also during a rolling restart":   {full(asks("d"), ordered(cluster.RollRestart, cluster.Version{}, cluster.Version{})), replacing},
		"a short --dead-after":            {full(asks("d"), blockedFor("c", leastBlocking-1)), slowVoter},
		"a long --dead-after":             {full(asks("d"), func(o *Observation) { o.Settings.DeadAfter = time.Hour }), slowVoter},
		"there is no spare":               {full(), slowVoter},
		"the spare has been tried":        {full(asks("d"), setback("d", time.Hour)), slowVoter},
		"the spare replaces nobody":       {full(asks("d"), adds), slowVoter},
		"the group chooses who goes":      {full(asks("d"), inGroup), slowVoter},
		"a slow replacement makes way":    {see(with(learner("d")), answersLate("d"), blockedFor("d", time.Minute), asks("e")), "learner_slow: RemoveMember{d}"},
		"an adopted cluster's learner":    {see(with(learner("d")), func(o *Observation) { o.Settings.DefaultSize, o.Adoption.Size = true, 3 }), "promote_learner: PromoteLearner{d}"},
		"it goes once the other votes":    {see(with(voter("d"))), "voter_blocks_restarts: DrainMember{c}"},
		"not for a smaller size":          {see(with(voter("d"), voter("e"))), "voter_surplus: DrainMember{c}"},

		"joining nodes go by name":        {short(), addsD},
		"a slow one goes last":            {short(slow("d")), addsE},
		"and stays there":                 {short(slow("e")), addsD},
		"so does one that has been tried": {short(setback("d", time.Hour), slow("e")), addsE},
		"they take turns":                 {short(setback("d", time.Minute), setback("e", time.Hour)), addsE},
	}
}

func lastFsync(name string, d time.Duration) opt {
	return cares(name, func(c *cluster.Care) { c.Fsync = d })
}

func measuredRows() map[string]row {
	const promotes = "promote_learner: PromoteLearner{b}"
	growing := func(opts ...opt) Observation {
		return see(keeping(voter("a"), learner("b")), lastFsync("b", 0), and(opts...))
	}
	return map[string]row{
		"the second voter's disk is measured first": {growing(blockedFor("b", measureLimit-1)), "learner_catching_up"},
		"from the first round on":                   {growing(), "learner_catching_up"},
		"unless that fails":                         {growing(blockedFor("b", measureLimit)), promotes},
		"or it has no agent":                        {growing(silent("b"), blockedFor("b", time.Second)), promotes},
		"one slow fsync":                            {growing(lastFsync("b", SlowFsync)), "change_voter_slow"},
		"a fast one":                                {growing(lastFsync("b", SlowFsync-1)), promotes},
		"which ends the wait":                       {growing(lastFsync("b", SlowFsync-1), blockedFor("b", time.Second)), promotes},
		"the third voter's need not be":             {see(keeping(voter("a"), voter("c"), learner("b")), lastFsync("b", 0), blockedFor("b", time.Second)), promotes},
	}
}

func askMembersAge(o Observation) string {
	o.MembersAge = time.Minute
	return confirmedAge(o).String()
}

func membersAgeRows() map[string]row {
	return map[string]row{
		"the leader's agent confirms a follower's list": {ring("b"), "0s"},
		"unless it has another":                         {ring("b", says("b", func(r *cluster.Report) { r.Members = voters("a", "b") })), "1m0s"},
		"or is slow itself":                             {ring("b", answersLate("b")), "1m0s"},
		"nobody confirms the leader's":                  {ring("a", leads("b", voters("a", "b", "c")...)), "1m0s"},
	}
}

func lateLeaderRows() map[string]row {
	const moves, stays = "leader_late: TransferLeadership{b}", "steady_state"
	waits := func(d time.Duration) opt { return and(newCAAt("b", d), newCAAt("c", d)) }
	everyone := answersLate("a", "b", "c")
	return map[string]row{
		"restarts wait for a late leader":      {house3(answersLate("a"), waits(leaderBlocking)), moves},
		"not for long":                         {house3(answersLate("a"), waits(leaderBlocking-1)), stays},
		"for another voter":                    {house3(answersLate("c"), waits(time.Hour)), stays},
		"leadership has just moved":            {house3(answersLate("a"), waits(time.Hour), unburdened(time.Second)), stays},
		"a minute ago":                         {house3(answersLate("a"), waits(time.Hour), unburdened(burdened)), moves},
		"everyone is late":                     {house3(everyone, waits(time.Hour)), stays},
		"the prompt voter would lose the lead": {house3(answersLate("a"), slow("a"), slow("c"), waits(time.Hour)), "leader_slow_no_successor"},
		"the disks are slow":                   {house3(everyone, slow("b"), slow("c"), waits(time.Hour)), "voter_slow"},
		"nobody else can lead":                 {see(size(2), keeping(voters("a", "b")...), answersLate("a"), newCAAt("b", time.Hour), down("b", 0), newCAAt("b", time.Hour)), "voter_unhealthy"},
	}
}

func askSetbacks(o Observation) string {
	var all []string
	for key, at := range o.Setbacks.After(o) {
		all = append(all, fmt.Sprint(key[len("http://"):][:1], " ", o.Now.Sub(at)))
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func setbackRows() map[string]row {
	return map[string]row{
		"a learner":              {see(keeping(voter("a"), learner("b"))), "b 0s"},
		"a late voter":           {house3(answersLate("c")), "c 0s"},
		"a full disk":            {house3(hasNoSpace("c")), "c 0s"},
		"a voter that is prompt": {house3(setback("c", time.Hour)), ""},
		"one that is down":       {house3(setback("c", time.Hour), says("c", noEtcd)), "c 1h0m0s"},
		"a spare":                {house3(asks("d"), setback("d", time.Hour)), "d 1h0m0s"},
		"after a day":            {house3(asks("d"), setback("d", setbackCounts)), ""},
	}
}

func TestLaunchEndsSetback(t *testing.T) {
	o := house3(peers("a", "b", "c", "d"), asks("d"), setback("d", time.Hour), says("d", func(r *cluster.Report) { r.Launched = noon }))
	if _, isBetter := betterJoiner(o, survey(o)); !isBetter {
		t.Error("a machine that has been launched again still has its setback")
	}
}

func storelessRows() map[string]row {
	const moves, stays = "leader_store_failing: TransferLeadership{c}", "steady_state"
	tested := func(ago time.Duration) opt { return cares("c", func(c *cluster.Care) { c.Ledger.TestedAgo = ago }) }
	refused := func(opts ...opt) Observation {
		return house3(ledgerFails("a", storelessFor), tested(retriedSince), and(opts...))
	}
	pauseUntil := func(t time.Time) opt {
		return says("c", func(r *cluster.Report) { r.Lock = &cluster.Lock{Number: 1, Holder: "op", Expires: t} })
	}
	return map[string]row{
		"the store refuses only the leader":    {refused(), moves},
		"which has never read it":              {refused(storeDown), moves},
		"not for long":                         {refused(ledgerFails("a", storelessFor-1)), stays},
		"it refuses everyone":                  {refused(tested(0)), stays},
		"the outage has just ended":            {refused(tested(retriedSince - 1)), stays},
		"the test is from before":              {refused(tested(storelessFor + 1)), stays},
		"leadership has just moved":            {refused(unburdened(time.Second)), stays},
		"the other voter is late":              {refused(answersLate("c")), stays},
		"during a pause":                       {refused(paused), "maintenance_paused"},
		"that only the other has read":         {refused(pauseUntil(noon.Add(time.Hour))), stays},
		"while no majority agrees on the keys": {refused(hashes(time.Second, "abc", "abc")), "hashes_no_majority"},
		"after a pause":                        {refused(pauseUntil(noon.Add(-time.Hour))), moves},
		"a successor has the store":            {house3(leaving, leaves("a"), ledgerFails("b", time.Minute)), "leader_departing: TransferLeadership{c}"},
		"and so has a preferred leader":        {farLeader(ledgerFails("b", time.Minute), ledgerFails("c", time.Minute)), stays},
	}
}
