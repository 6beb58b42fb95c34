package plan

import "github.com/quorate/quorate/internal/cluster"

// Withheld returns what an agent with --backup-only would do now without that flag. It asks every
// rule by itself: a step that is never taken would hide all later ones.
func Withheld(o Observation) (all []Decision) {
	o.Process.Foreign = false
	o = o.withAnswers()
	if !o.Process.Running && o.Disk.State == cluster.DiskData {
		if k, led, _ := o.keeper(); !led || listed(k.Members, o.Disk.MemberID) {
			return []Decision{do(VerbStart, codeResume, nil, StartEtcd{State: "resume"})}
		}
	}
	if DefragStale(o) {
		all = append(all, do(VerbTurn, "would_defragment", nil, DefragmentData{}))
	}
	if !o.IsKeeper() || o.Ledger.Lock.Value().Held(o.Now) {
		return all
	}
	rules := []func(Observation, house) (Decision, bool){corrupt, relieve, compaction, tendLearner, removeLost, shrink, replaceDead}
	if o.leads() {
		rules = append(rules, unburden, place)
	}
	h := survey(o)
	for _, rule := range rules {
		if d, due := rule(o, h); due && !d.takesOnly(OnlyBacksUp) {
			all = append(all, d)
		}
	}
	return all
}

// replaceDead is what admit would decide if a spare machine were waiting. Too few members may have
// agents to confirm that a voter is silent, so this agent's own probe counts too.
func replaceDead(o Observation, h house) (Decision, bool) {
	dead, found := h.find(func(s standing) bool {
		return s.unfit || s.finding(o).Kind == ailsUncertain && sinceOrZero(o.Now, s.probe.UnhealthySince) >= o.Settings.DeadAfter
	})
	return do(VerbKeep, "replace_dead_voter", []any{"once a spare machine is waiting"}, o.remove(dead.Member)), found && h.mayGo(dead)
}

func withheldChoices(o Observation) (all []Alternative) {
	for _, d := range Withheld(o) {
		all = append(all, Alternative{Choice: "without --backup-only", Decision: d})
	}
	return all
}
