package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestRevertedAndCloned(t *testing.T) { check(t, revertRows()) }

func revertRows() map[string]row {
	abc := voters("a", "b", "c")
	storeAt := func(e cluster.Epoch) opt {
		return func(o *Observation) { o.Stored = cluster.Stored{Epoch: e, Index: 150} }
	}
	old := func(opts ...opt) Observation { return ended(data(1), storeAt(1), and(opts...)) }
	// ordered disks cannot end their epoch, because the store takes no claim. An operator starts them.
	ordered := func(opts ...opt) Observation { return old(startedWithoutClaim, and(opts...)) }
	oldB, newC := holds("b", 1, 5, 100), holds("c", 1, 5, 150)
	off := func(name string) opt { return diskAt(name, func(d *cluster.Disk) { d.OffHistory = true }) }
	surveying := func(o *Observation) { o.Process.Surveying = true }
	listingFor := func(d time.Duration) opt {
		return func(o *Observation) {
			o.Process.Surveying, o.Process.ListingLog, o.Self.Since = true, true, o.Now.Add(-d)
		}
	}
	twin := func(o *Observation) { o.Process.Twin = at("c") }
	copyOfC := disk(func(d *cluster.Disk) { *d = diskOf("c", 1, 5, 100); d.PeerURLs = []string{at("c")} })
	cHere := voter("c")
	cHere.PeerURLs = []string{at("a")}
	diverged := ledger(func(l *Ledger) { l.Diverged = true })
	unled := func(o *Observation) { o.Process.Unled = true }
	stoppedB := says("b", func(r *cluster.Report) { r.Etcd.Running = false })
	follows := func(name string) opt { return says(name, func(r *cluster.Report) { r.Etcd.Healthy = true }) }
	etcdAt := func(names ...string) opt {
		return func(o *Observation) {
			for _, n := range names {
				o.Strangers = append(o.Strangers, at(n))
			}
		}
	}
	storeDown := func(o *Observation) { o.Ledger, o.Stored = Ledger{}, cluster.Stored{} }
	ledgerGone := and(storeDown, ledger(func(l *Ledger) { l.Charter = cluster.Absent[cluster.Charter]() }))
	lists := func(name string, members ...string) opt {
		return diskAt(name, func(d *cluster.Disk) { d.Members = voters(members...) })
	}
	twoReverted := and(oldB, newC, committed("c", 150))
	// None of the initial members is left.
	replaced := and(charter(1, "x", "y", "z"), disk(func(d *cluster.Disk) { d.Stamp.Charter = charterOf(1, "x", "y", "z") }))
	const (
		behind  = "wait: this disk lacks committed writes: waiting for a member that has them (start one of them, or go on without them: `quorate recover --lost b,c`)"
		refuses = "refuse: a majority of the disks lack committed writes, as after a revert, and an unresponsive member may have them (start it, or go on without it: `quorate recover --lost c`)"
		start   = "start: starting etcd on the existing data: StartEtcd{resume}"
		yields  = "wait: a majority of the disks lack committed writes, as after a revert: waiting for a member that has them to lead (c)"
		asking  = "wait: asking the store and the other agents before starting etcd"
		clone   = "refuse: this disk is a clone of another member's disk, so etcd is not started (the original is at http://c:2380): "
		well    = "keep: no membership change is needed (3 of 3 voters healthy)"
	)
	return map[string]row{
		"one is behind":                               {old(holds("b", 1, 5, 150), newC), start},
		"two are behind, and the other runs":          {old(oldB, newC), yields},
		"two are behind, and we are first":            {old(oldB, newC, says("b", func(r *cluster.Report) { r.Etcd.Running = false })), start},
		"behind a disk's commit index":                {ended(data(1), oldB, newC, committed("c", 150)), yields},
		"behind an abandoned history":                 {ended(data(1), oldB, newC, committed("c", 150), off("c"), checkpoint(voters("a", "b", "c", "d")...), peers("a", "b", "c", "d")), start},
		"behind another epoch's disk":                 {ended(data(1), oldB, holds("c", 0, 5, 150), committed("c", 150)), start},
		"behind another epoch's store":                {old(storeAt(0), oldB), start},
		"of an abandoned history":                     {ended(data(1), oldB, newC, off("a"), off("b")), yields},
		"a learner is behind too":                     {old(oldB, newC, checkpoint(voter("a"), learner("b"), voter("c"))), start},
		"a removed member is behind too":              {old(oldB, newC, removed("b")), start},
		"a leader has been elected":                   {old(oldB, says("b", func(r *cluster.Report) { r.Etcd.Healthy = true }), leads("c", abc...), diskAt("c", func(d *cluster.Disk) { d.Index = 150 })), start},
		"a quorum is reported from before the revert": {old(oldB, newC, says("c", func(r *cluster.Report) { r.Etcd.Healthy = true })), yields},
		"all are behind":                              {ordered(oldB, holds("c", 1, 5, 100)), start},
		"the third is lost":                           {ordered(oldB, peers("a", "b")), start},
		"the third is silent":                         {old(oldB), refuses},
		"an operator has decided":                     {ordered(oldB, newC, lost("c")), start},
		"an operator has named another":               {old(lost("d"), checkpoint(voter("a"), voter("b"), voter("c"), learner("d"))), behind},
		"neither of two runs":                         {old(oldB, stoppedB), refuses},
		"the third's etcd answers":                    {old(oldB, stoppedB, etcdAt("c")), start},
		"and the second is behind and runs":           {old(oldB, etcdAt("c")), refuses},
		"one etcd answers, and may be behind":         {old(etcdAt("c")), behind},
		"a quorum's etcds answer":                     {old(etcdAt("b", "c")), start},
		"alone at first":                              {old(justStarted), behind},
		"alone for long":                              {old(), behind},
		"started before the store answered":           {old(leaderless, unled), "fence: this disk lacks committed writes: stopping etcd until a member that has them responds: StopEtcd{}"},
		"cut off after it had a leader":               {old(leaderless), "wait: no quorum, but enough members may return to restore it (waiting for b c)"},
		"started, and not behind":                     {leftover(unled), "wait: no quorum, but enough members may return to restore it (waiting for b c)"},
		"started, and a newer disk answers":           {old(leaderless, unled, says("0", func(r *cluster.Report) { r.Disk = diskOf("b", 1, 5, 100); r.Etcd.Running = true }), newC), "wait: no quorum, but enough members may return to restore it (every remaining member responds)"},
		"alone and current":                           {ended(data(1), justStarted), start},
		"too few are left to elect":                   {old(justStarted, checkpoint(voters("a", "b", "d", "e")...)), start},
		"a survivor of an abandoned history":          {leftover(peers("a"), off("a")), "recover: quorum is permanently lost: recovering from a backup that is newer than any surviving log (term 5 index 100; in the store k1, term 0 index 0): WriteCharter{2 backup a}"},
		"the leader has diverged":                     {see(keeping(abc...), diverged), "keep: the cluster's history differs from the stored one: taking a full snapshot: TakeBackup{a}"},
		"its snapshot was just tried":                 {see(keeping(abc...), diverged, ledger(func(l *Ledger) { l.BackupTried = noon })), well},

		"the store answers, and lists its log": {ended(data(1), listingFor(9*time.Second)), asking},
		"the store does not answer":            {ended(data(1), listingFor(3*time.Second), func(o *Observation) { o.Process.ListingLog = false }), start},
		"that listing does not end":            {ended(data(1), listingFor(10*time.Second)), start},

		"two are behind, and the store is down":        {old(twoReverted, storeDown), yields},
		"two are behind, and the ledger is gone":       {old(twoReverted, ledgerGone), yields},
		"the ledger has only an earlier epoch":         {ended(data(2), lost("c"), holds("b", 2, 5, 100), holds("c", 2, 5, 150), committed("c", 150)), yields},
		"the store is down, and we are first":          {old(twoReverted, stoppedB, storeDown), start},
		"the store is down, and one is behind":         {old(twoReverted, holds("b", 1, 5, 150), storeDown), start},
		"the store is down, and nobody answers":        {old(storeDown), start},
		"the store is down, and its end is remembered": {old(oldB, storeDown, storeAt(1)), refuses},
		"only this disk lists the members":             {old(twoReverted, replaced, storeDown, lists("a", "a", "b", "c")), yields},
		"the newest disk lists a later member":         {old(twoReverted, replaced, storeDown, lists("a", "a", "b", "z"), lists("c", "a", "b", "c")), yields},
		"the store fails after the bootstrap record":   {old(twoReverted, replaced, unknownCheckpoint, lists("c", "a", "b", "c")), yields},
		"the store's list outranks a reverted disk's":  {old(oldB, lists("a", "a", "b", "z")), refuses},

		"all are behind, and one less so":             {ordered(oldB, holds("c", 1, 5, 120)), yields},
		"all are behind, and one has a later term":    {ordered(oldB, holds("c", 1, 6, 90)), yields},
		"all are behind, and this one least":          {ordered(holds("b", 1, 5, 90), holds("c", 1, 5, 90)), start},
		"the newest log needs this vote":              {ordered(oldB, stoppedB, holds("c", 1, 5, 120)), start},
		"the newest log is given up":                  {ordered(oldB, holds("c", 1, 5, 120), lost("c")), start},
		"the newest log is of an abandoned history":   {ordered(oldB, holds("c", 1, 5, 120), off("c")), start},
		"only an older log is of the current history": {ordered(oldB, holds("c", 1, 5, 90), off("a"), off("b")), yields},
		"all are of an abandoned history":             {ordered(oldB, holds("c", 1, 5, 120), off("a"), off("b"), off("c")), start},

		"two start together, and the other is not heard yet": {old(justStarted, newC), asking + " (b)"},
		"the other stays unheard":                            {old(newC), start},
		"the other is heard, and we are first":               {old(justStarted, oldB, stoppedB, newC), start},
		"the other is heard, and runs":                       {old(justStarted, oldB, newC), yields},
		"the other has just decided to start":                {old(justStarted, oldB, stoppedB, says("b", func(r *cluster.Report) { r.Code = "data_usable" }), newC), yields},
		"the unheard one could not complete a quorum":        {old(justStarted, newC, holds("d", 1, 5, 150), checkpoint(voters("a", "b", "c", "d")...), peers("a", "b", "c", "d")), start},

		"a report of a quorum is outdated":      {ended(data(1), justStarted, oldB, holds("c", 1, 5, 100), follows("c")), asking},
		"and nothing confirms the leader's":     {ended(data(1), justStarted, leads("b", abc...)), asking},
		"the outdated report stays":             {ended(data(1), oldB, holds("c", 1, 5, 100), follows("c")), start},
		"the others could not elect without it": {ended(data(1), justStarted, oldB, follows("b"), checkpoint(voters("a", "b")...), peers("a", "b")), start},

		"a late initial member has not asked": {see(charter(1, "a", "b", "c"), checkpoint(unpublished("a"), voter("b"), voter("c")), justStarted, surveying), asking},
		"a bootstrap does not wait for that":  {see(charter(1, "a", "b", "c"), justStarted, surveying), "found: starting etcd as an initial member (initial member of epoch 1): WriteStartedMark{1}, StartEtcd{new}"},

		"others have not been asked":         {ended(data(1), justStarted, surveying), asking},
		"asking takes too long":              {ended(data(1), surveying), start},
		"the leader has answered":            {ended(data(1), justStarted, surveying, leads("b", abc...), holds("c", 1, 5, 100), follows("c")), start},
		"it lists another address":           {ended(copyOfC, justStarted, surveying, leads("b", abc...)), asking},
		"and a quorum confirms the leader":   {ended(copyOfC, justStarted, surveying, leads("b", voters("b", "c", "d")...), holds("d", 1, 5, 100), follows("d"), checkpoint(voters("b", "c", "d")...)), asking},
		"a clone":                            {ended(copyOfC, newC), clone + "MarkClone{http://c:2380}"},
		"a running clone":                    {ended(copyOfC, newC, running), clone + "StopEtcd{}, MarkClone{http://c:2380}"},
		"a clone that is not ours to stop":   {ended(copyOfC, newC, foreign), "wait: etcd is starting or has no leader"},
		"a marked clone":                     {ended(disk(func(d *cluster.Disk) { *d = cluster.Disk{CloneOf: at("c"), Detail: "why"} })), "refuse: this disk is a clone of another member's disk, so etcd is not started (why)"},
		"the member was moved here":          {ended(copyOfC, newC, leads("b", voter("b"), cHere)), start},
		"the original's agent is down":       {ended(copyOfC, twin), "refuse: this disk may be a clone: an etcd of this cluster answers at its member's address (http://c:2380)"},
		"another member has the old address": {ended(copyOfC, twin, oldB, livesAt("b", "c")), start},
		"a clone asks to move the member":    {see(keeping(abc...), says("d", func(r *cluster.Report) { r.Disk, r.Moved = diskOf("c", 1, 5, 50), true })), well},
	}
}
