package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestSpace(t *testing.T) { check(t, spaceRows()) }

func TestDefragStale(t *testing.T) { checkAs(t, defragRows(), askDefrag) }

func askDefrag(o Observation) string {
	if DefragStale(o) {
		return string(StaleDefrag)
	}
	return ""
}

const mega = 1 << 20

// db has a member's database be that large, with so much in use, in megabytes,
// of a quota of 1,000.
func db(name string, size, inUse int64) opt {
	set := func(e *cluster.EtcdState) { e.DBSize, e.DBInUse, e.Quota = size*mega, inUse*mega, 1000*mega }
	if name == "a" {
		return func(o *Observation) {
			e := o.Etcd.Value()
			set(&e)
			o.Etcd = cluster.Known(e)
		}
	}
	return probe(name, func(_ *Observation, p *Probe) { set(&p.State) })
}

func noSpace(name string) opt {
	return func(o *Observation) {
		e := o.Etcd.Value()
		e.Alarms = append(e.Alarms, cluster.Alarm{Member: id(name), Kind: cluster.NoSpace})
		o.Etcd = cluster.Known(e)
	}
}

// was has the cluster have come to a revision so long ago; keeps has it forget
// what is older than an hour, or so.
func was(rev int64, ago time.Duration) opt {
	return func(o *Observation) {
		o.Care.Moments = append(o.Care.Moments, Moment{o.Now.Add(-ago), rev})
	}
}
func keepsAnHour(o *Observation) { o.Settings.Care.CompactKeep = time.Hour }
func compacted(rev int64, ago time.Duration) opt {
	return func(o *Observation) { o.Care.Compacted = Compacted{Moment{o.Now.Add(-ago), rev}, rev} }
}

func tried(ago time.Duration) opt {
	return func(o *Observation) { o.Care.CompactTried = o.Now.Add(-ago) }
}

// writtenAfter has the cluster have come to a revision after the last compaction.
func writtenAfter(rev int64) opt { return etcdOf("a", func(e *cluster.EtcdState) { e.Revision = rev }) }

// freed has the keeper have had these members defragmented so long ago.
func freed(ago time.Duration, names ...string) opt {
	return func(o *Observation) {
		o.Care.Freed = map[cluster.MemberID]time.Time{}
		for _, n := range names {
			o.Care.Freed[id(n)] = o.Now.Add(-ago)
		}
	}
}

// room is what a member's disk has free, in megabytes; unfreed has its defragmentation
// have failed so often, and so long ago at last.
func room(name string, free int64) opt {
	if name == "a" {
		return func(o *Observation) { o.Care.Own.Room = free * mega }
	}
	return says(name, func(r *cluster.Report) { r.Care.Room = free * mega })
}
func unfreed(name string, times int, ago time.Duration) opt {
	return func(o *Observation) {
		o.Care.Unfreed = map[cluster.MemberID]Setback{id(name): {At: o.Now.Add(-ago), Times: times, Why: "no space left on device"}}
	}
}
func busy(o *Observation) { o.Care.Busy = "defragmenting b" }

func spaceRows() map[string]row {
	const (
		calm   = "keep: no membership change is needed (3 of 3 voters healthy)"
		hour   = time.Hour
		minute = time.Minute
		tryC   = "keep: etcd is out of space: defragmenting a member (c: 990.0 MB used of 999.0 MB): Defragment{c}"
	)
	roomy := and(db("a", 100, 90), db("b", 100, 90), db("c", 899, 890))
	at9 := writtenAfter(9)
	return map[string]row{
		"nothing is old enough":      {house3(keepsAnHour, was(5, hour-1), was(9, 0)), calm},
		"something is old":           {house3(keepsAnHour, was(3, 2*hour), was(5, hour), was(9, minute)), "keep: compacting old revisions (up to 5): Compact{5}"},
		"nothing is to be forgotten": {house3(was(5, hour)), calm},
		"forgotten already":          {house3(keepsAnHour, was(5, hour), compacted(5, hour)), calm},
		"forgotten a moment ago":     {house3(keepsAnHour, was(5, hour), compacted(3, 6*minute-1)), calm},
		"forgotten six minutes ago":  {house3(keepsAnHour, was(5, hour), compacted(3, 6*minute)), "keep: compacting old revisions (up to 5): Compact{5}"},
		// The store was away for a week, and the database grew to its quota.
		"old, and the lock is unread":       {house3(keepsAnHour, was(5, hour), unknownLock), "keep: compacting old revisions (up to 5): Compact{5}"},
		"old, and a roll is unread":         {house3(keepsAnHour, was(5, hour), unknownRoll), "keep: compacting old revisions (up to 5): Compact{5}"},
		"no space, and the store is away":   {house3(roomy, storeDown, noSpace("b"), db("b", 999, 100)), "keep: etcd is out of space: defragmenting a member (b: 100.0 MB used of 999.0 MB): Defragment{b}"},
		"full for good, the lock is unread": {house3(roomy, unknownLock, noSpace("c"), db("c", 999, 990), freed(minute, "c")), "keep: etcd is out of space and nothing is left to compact: delete keys, or raise etcd's quota (c uses 990.0 MB of 1000.0 MB)"},
		"corrupt, old, the lock is unread":  {house3(keepsAnHour, was(5, hour), unknownLock, alarmed(id("b"))), "keep: etcd raised a CORRUPT alarm: comparing the members' key hashes (b): CompareHashes{}"},
		// Its removal failed again and again, and nothing was ever forgotten.
		"old, and a voter is lost":      {house3(keepsAnHour, was(5, hour), peers("a", "b", "c", "d"), asks("d"), down("c", hour)), "keep: compacting old revisions (up to 5): Compact{5}"},
		"forgetting has just failed":    {house3(keepsAnHour, was(5, hour), tried(6*minute-1)), calm},
		"forgetting failed a while ago": {house3(keepsAnHour, was(5, hour), tried(6*minute)), "keep: compacting old revisions (up to 5): Compact{5}"},
		// All history went because one compaction had failed.
		"no space, and forgetting has just failed": {house3(keepsAnHour, was(5, hour), tried(0), noSpace("c"), db("c", 999, 990), at9), "keep: etcd is out of space: compacting old revisions (up to 5): Compact{5}"},
		"space is being freed":                     {house3(keepsAnHour, was(5, hour), busy), calm},
		"paused":                                   {house3(paused, noSpace("b"), db("b", 999, 100)), "keep: maintenance is paused (ann: upgrade)"},
		"no space: policy first":                   {house3(keepsAnHour, was(5, hour), noSpace("b"), db("b", 999, 100)), "keep: etcd is out of space: compacting old revisions (up to 5): Compact{5}"},
		"no space: being freed":                    {house3(keepsAnHour, was(5, hour), busy, noSpace("b"), db("b", 999, 100)), "keep: etcd is out of space and refuses writes: freeing space (defragmenting b)"},
		"no space: followers first":                {house3(roomy, noSpace("a"), db("a", 999, 100), db("c", 999, 100)), "keep: etcd is out of space: defragmenting a member (c: 100.0 MB used of 999.0 MB): Defragment{c}"},
		"no space: the leader last":                {house3(roomy, noSpace("a"), db("a", 999, 100)), "keep: etcd is out of space: defragmenting a member (a: 100.0 MB used of 999.0 MB): Defragment{a}"},
		"no space: nothing to free":                {house3(roomy, noSpace("c"), db("c", 999, 990), freed(minute, "c")), "keep: etcd is out of space and nothing is left to compact: delete keys, or raise etcd's quota (c uses 990.0 MB of 1000.0 MB)"},
		"no space: one full, one to do":            {house3(roomy, noSpace("b"), db("b", 999, 990), db("c", 999, 100), freed(minute, "b")), "keep: etcd is out of space: defragmenting a member (c: 100.0 MB used of 999.0 MB): Defragment{c}"},
		"no space: proven to be free":              {house3(roomy, noSpace("c")), "keep: every member has free space again: disarming the NOSPACE alarm: DisarmAlarm{NOSPACE of c}"},
		"no space: hardly any room":                {house3(roomy, noSpace("c"), db("c", 900, 899), freed(hour-1, "c")), "keep: etcd is out of space and nothing is left to compact: delete keys, or raise etcd's quota (c uses 899.0 MB of 1000.0 MB)"},
		"no space: one is not seen":                {house3(roomy, noSpace("c"), down("b", 0)), "keep: the NOSPACE alarm stays until every member's database size is known (b)"},
		"no space: one is away for a moment":       {house3(roomy, noSpace("c"), down("b", awayLong-1)), "keep: the NOSPACE alarm stays until every member's database size is known (b)"},
		// A machine was off for a night, and nobody could write.
		"no space: one is away":                      {house3(roomy, noSpace("c"), down("b", awayLong)), "keep: every member has free space again: disarming the NOSPACE alarm (b is down): DisarmAlarm{NOSPACE of c}"},
		"no space: one was never asked":              {house3(roomy, noSpace("c"), func(o *Observation) { delete(o.Probes, id("b")) }), "keep: the NOSPACE alarm stays until every member's database size is known (b)"}, // we lead since a moment
		"no space: one is away, and another is full": {house3(roomy, noSpace("c"), down("b", awayLong), db("c", 999, 100)), "keep: etcd is out of space: defragmenting a member (c: 100.0 MB used of 999.0 MB): Defragment{c}"},
		// A follower that was compacted and gets no writes tells what was in use before:
		// writes were refused for ever after the keys had gone.
		// It was written full within --compaction-keep: nobody could write for an hour.
		"no space: nothing is old enough":         {house3(roomy, keepsAnHour, was(5, minute), noSpace("c"), db("c", 999, 990), freed(minute, "c"), at9), "keep: etcd is out of space: compacting up to the current revision, regardless of --compaction-keep (up to 9): Compact{9}"},
		"no space: all is forgotten":              {house3(roomy, keepsAnHour, was(5, minute), compacted(9, 2*minute), noSpace("c"), db("c", 999, 990), freed(minute, "c"), at9), "keep: etcd is out of space and nothing is left to compact: delete keys, or raise etcd's quota (c uses 990.0 MB of 1000.0 MB)"},
		"no space: nobody wants it forgotten":     {house3(roomy, noSpace("c"), db("c", 999, 990), freed(minute, "c"), at9), "keep: etcd is out of space and nothing is left to compact: delete keys, or raise etcd's quota (c uses 990.0 MB of 1000.0 MB)"},
		"no space: proven, and younger revisions": {house3(roomy, keepsAnHour, was(5, minute), noSpace("c"), at9), "keep: every member has free space again: disarming the NOSPACE alarm: DisarmAlarm{NOSPACE of c}"},
		// Twice as long as need be: nothing was free, and each was defragmented to see that.
		"no space: it is seen that nothing is free":  {house3(keepsAnHour, was(5, hour), compacted(5, hour), noSpace("c"), db("a", 999, 990), db("b", 999, 990), db("c", 999, 990), at9), "keep: etcd is out of space: compacting up to the current revision, regardless of --compaction-keep (up to 9): Compact{9}"},
		"no space: the policy was just followed":     {house3(keepsAnHour, was(6, hour), compacted(5, 6*minute-1), noSpace("c"), db("a", 999, 990), db("b", 999, 990), db("c", 999, 990), at9), "keep: etcd is out of space: compacting up to the current revision, regardless of --compaction-keep (up to 9): Compact{9}"},
		"no space: the policy was followed long ago": {house3(keepsAnHour, was(6, hour), compacted(5, 6*minute), noSpace("c"), db("a", 999, 990), db("b", 999, 990), db("c", 999, 990), at9), "keep: etcd is out of space: compacting old revisions (up to 6): Compact{6}"},
		// A tenth was free, and the member was full again at once: it was defragmented twice.
		"no space: too little is free":                          {house3(roomy, keepsAnHour, was(5, minute), noSpace("c"), db("c", 1010, 905), at9), "keep: etcd is out of space: compacting up to the current revision, regardless of --compaction-keep (up to 9): Compact{9}"},
		"no space: nobody wants it forgotten, a little is free": {house3(roomy, noSpace("c"), db("c", 1010, 905), freed(minute, "c")), "keep: etcd is out of space: defragmenting a member (c: 905.0 MB used of 1010.0 MB): Defragment{c}"},
		"no space: enough is free":                              {house3(roomy, keepsAnHour, was(5, minute), noSpace("c"), db("c", 1010, 899), at9), "keep: etcd is out of space: defragmenting a member (c: 899.0 MB used of 1010.0 MB): Defragment{c}"},
		"no space: not tried":                                   {house3(roomy, noSpace("c"), db("c", 999, 990), freed(0, "a", "b")), tryC},
		"no space: tried an hour ago":                           {house3(roomy, noSpace("c"), db("c", 999, 990), freed(hour, "c")), tryC},
		"no space: compacted since":                             {house3(roomy, noSpace("c"), db("c", 999, 990), freed(minute, "c"), compacted(5, minute-1)), tryC},
		"no space: freed, and more is":                          {house3(roomy, noSpace("c"), db("c", 999, 100), freed(minute, "c")), "keep: etcd is out of space: defragmenting a member (c: 100.0 MB used of 999.0 MB): Defragment{c}"},
		"no space: compacted before":                            {house3(roomy, noSpace("c"), db("c", 999, 990), freed(minute, "c"), compacted(5, minute)), "keep: etcd is out of space and nothing is left to compact: delete keys, or raise etcd's quota (c uses 990.0 MB of 1000.0 MB)"},
		"no space: use is not told":                             {house3(roomy, noSpace("c"), db("c", 999, 0), freed(minute, "c")), "keep: etcd is out of space and nothing is left to compact: delete keys, or raise etcd's quota (c uses 0.0 MB of 1000.0 MB)"},
		"no space: one does not tell":                           {house3(roomy, noSpace("c"), db("b", 0, 0)), "keep: the NOSPACE alarm stays until every member's database size is known (b)"},
		"no space, in a corrupt cluster":                        {house3(roomy, noSpace("c"), alarmed(id("b"))), "keep: etcd raised a CORRUPT alarm: comparing the members' key hashes (b): CompareHashes{}"},
		"a turn to defragment":                                  {ring("b", func(o *Observation) { o.Process.Stale.Why = StaleDefrag }), "turn: restarting etcd (the database needs defragmenting): StopEtcd{}, DefragmentData{}"},

		// With a nearly full disk it was tried twice a second, for ever, and each time the
		// disk was full to the last byte under etcd's own log.
		"no space: no room for the copy":     {house3(roomy, noSpace("c"), db("c", 999, 100), room("c", 163)), "keep: etcd is out of space, and a member cannot be defragmented (c: its disk lacks the 164.0 MB of free space that the copy may need)"},
		"no space: quarantined copies":       {house3(roomy, noSpace("c"), db("c", 999, 100), room("c", 163), hasCopies("c")), "keep: etcd is out of space, and a member cannot be defragmented (c: its disk lacks the 164.0 MB of free space that the copy may need; on c, delete the copies)"},
		"no space: our own copies":           {house3(roomy, noSpace("a"), db("a", 999, 100), room("a", 163), hasCopies("a")), "keep: etcd is out of space, and a member cannot be defragmented (a: its disk lacks the 164.0 MB of free space that the copy may need; on a, delete the copies)"},
		"no space: room for the copy":        {house3(roomy, noSpace("c"), db("c", 999, 100), room("c", 164), room("a", 1)), "keep: etcd is out of space: defragmenting a member (c: 100.0 MB used of 999.0 MB): Defragment{c}"},
		"no space: no room on our own disk":  {house3(roomy, noSpace("a"), db("a", 999, 100), room("a", 163)), "keep: etcd is out of space, and a member cannot be defragmented (a: its disk lacks the 164.0 MB of free space that the copy may need)"},
		"no space: no room, the next one":    {house3(roomy, noSpace("c"), db("b", 999, 100), room("b", 1), db("c", 999, 100)), "keep: etcd is out of space: defragmenting a member (c: 100.0 MB used of 999.0 MB): Defragment{c}"},
		"no space: failed a moment ago":      {house3(roomy, noSpace("c"), db("c", 999, 100), unfreed("c", 1, 10*time.Second-1)), "keep: etcd is out of space, and a member cannot be defragmented (c: the last attempt failed, retrying after 10s: no space left on device)"},
		"no space: failed a while ago":       {house3(roomy, noSpace("c"), db("c", 999, 100), unfreed("c", 1, 10*time.Second)), "keep: etcd is out of space: defragmenting a member (c: 100.0 MB used of 999.0 MB): Defragment{c}"},
		"no space: failed again and again":   {house3(roomy, noSpace("c"), db("c", 999, 100), unfreed("c", 4, 80*time.Second-1)), "keep: etcd is out of space, and a member cannot be defragmented (c: the last attempt failed, retrying after 1m20s: no space left on device)"},
		"no space: failed for days":          {house3(roomy, noSpace("c"), db("c", 999, 100), unfreed("c", 400, hour)), "keep: etcd is out of space: defragmenting a member (c: 100.0 MB used of 999.0 MB): Defragment{c}"},
		"no space: use is not told, no room": {house3(roomy, noSpace("c"), db("c", 999, 0), room("c", 1062)), "keep: etcd is out of space, and a member cannot be defragmented (c: its disk lacks the 1063.0 MB of free space that the copy may need)"},
	}
}

func defragRows() map[string]row {
	ofTwo := func(o *Observation) { o.Members = cluster.Known(voters("a", "b")) }
	alone := func(o *Observation) { o.Members = cluster.Known(of(voters("a"), learner("b"), learner("c"))) }
	half := func(o *Observation) { o.Settings.Care.DefragBelow = 0.5 }
	see := func(size, inUse int64, opts ...opt) Observation {
		return house3(append([]opt{half, db("a", size, inUse)}, opts...)...)
	}
	return map[string]row{
		"mostly empty":                {see(100, 49), string(StaleDefrag)},
		"half full":                   {see(100, 50), ""},
		"small":                       {see(99, 10), ""},
		"near its quota":              {see(800, 720), string(StaleDefrag)},
		"near its quota, and full":    {see(800, 721), ""},
		"not near its quota":          {see(799, 700), ""},
		"near etcd's own quota":       {see(1639, 1000, func(o *Observation) { e := o.Etcd.Value(); e.Quota = 0; o.Etcd = cluster.Known(e) }), string(StaleDefrag)},
		"not near etcd's own quota":   {see(1638, 1000, func(o *Observation) { e := o.Etcd.Value(); e.Quota = 0; o.Etcd = cluster.Known(e) }), ""},
		"without a quota":             {see(9000, 5000, func(o *Observation) { e := o.Etcd.Value(); e.Quota = -1; o.Etcd = cluster.Known(e) }), ""},
		"nobody wants it":             {house3(db("a", 100, 1)), ""},
		"nobody wants it, it is full": {house3(db("a", 900, 1)), ""},
		"what is in use is not told":  {see(900, 0), ""},
		"etcd does not tell":          {see(900, 0, func(o *Observation) { o.Settings.Care.DefragBelow = 0 }), ""},
		"unhealthy":                   {see(100, 10, sick(time.Hour)), ""},
		"a learner":                   {see(100, 10, func(o *Observation) { e := o.Etcd.Value(); e.Learner = true; o.Etcd = cluster.Known(e) }), ""},
		"unhealthy near its quota":    {see(800, 720, sick(time.Hour)), ""},
		"not ours to stop":            {see(100, 10, foreign), ""},
		"not running":                 {see(100, 10, func(o *Observation) { o.Process.Running = false }), ""},
		"done a while ago":            {see(100, 10, func(o *Observation) { o.Care.Defragged = o.Now.Add(-time.Hour + 1) }), ""},
		"done an hour ago, in vain":   {see(100, 10, func(o *Observation) { o.Care.Defragged, o.Care.DefragVain = o.Now.Add(-2*time.Hour+1), 1 }), ""},
		"done two hours ago, in vain": {see(100, 10, func(o *Observation) { o.Care.Defragged, o.Care.DefragVain = o.Now.Add(-2*time.Hour), 1 }), string(StaleDefrag)},
		"mostly empty, one of two":    {see(100, 10, ofTwo), ""},
		"mostly empty, the only one":  {see(100, 10, alone), ""},
		"near its quota, alone":       {see(800, 720, alone), string(StaleDefrag)},
		"mostly empty, voters unread": {see(100, 10, func(o *Observation) { o.Members = cluster.Unknown[[]cluster.Member]() }), ""},
		"half full, and not told":     {see(500, 0), ""},
		"near its quota, done lately": {see(800, 720, func(o *Observation) { o.Care.Defragged = o.Now.Add(-time.Hour + 1) }), ""},
		"near its quota, one of two":  {see(800, 720, ofTwo), string(StaleDefrag)},
		"done an hour ago":            {see(100, 10, func(o *Observation) { o.Care.Defragged = o.Now.Add(-time.Hour) }), string(StaleDefrag)},
		"etcd has no space":           {see(999, 10, noSpace("b")), ""},   // the keeper frees it at once
		"its disk has no room":        {see(100, 49, room("a", 112)), ""}, // it restarted each hour, for nothing
		"its disk has room":           {see(100, 49, room("a", 113)), string(StaleDefrag)},
		"a roll is open":              {see(100, 10, func(o *Observation) { o.Ledger.Roll = cluster.Known(cluster.Roll{Number: 1, State: cluster.RollOpen}) }), ""},
		"whether one is, is unknown":  {see(100, 10, func(o *Observation) { o.Ledger.Roll = cluster.Unknown[cluster.Roll]() }), ""},
		"etcd says something else":    {see(100, 10, alarmed(id("b"))), string(StaleDefrag)},
	}
}
