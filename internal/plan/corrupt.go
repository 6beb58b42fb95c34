package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

const (
	hashRetry  = time.Minute     // after a comparison that could not be made, or that found a difference
	hashAlarm  = 5 * time.Second // likewise, while etcd is alarmed: until then it serves nobody
	hashReturn = 5 * time.Second // after a comparison that a voter missed, once that voter is back, or that a revert has outdated
)

// integrity is what the newest comparison says of the voters of now.
type integrity struct {
	checked bool   // every voter of now has been compared, since etcd raised its alarms
	torn    string // the hashes, where no majority agrees
	odd     []cluster.MemberID
}

// integrity reads the newest comparison. Only what two rounds in a row have found
// counts against anybody: data that differs once will differ for ever, and a
// member's answer may be wrong for other reasons. Voters that did not answer
// count towards the majority that is asked for, and for no side.
func (o Observation) integrity(h house) (v integrity) {
	c := o.Care.Hashes
	if c == nil || len(c.Rounds) == 0 {
		return v
	}
	v.checked = true
	last := among(c.Last().Hashes, h)
	for _, s := range h.voters {
		_, in := last[s.ID]
		accused := o.accused(s.ID)
		v.checked = v.checked && (in || accused)
		// It answers nobody, and etcd itself has found it to differ.
		if !in && accused && len(last) >= cluster.Quorum(len(h.voters)) && (cluster.HashRound{Hashes: last}).Agree() {
			v.odd = append(v.odd, s.ID)
		}
	}
	for _, a := range o.alarms(cluster.Corrupt) {
		v.checked = v.checked && slices.Contains(c.Alarms, a)
	}
	if !v.checked {
		v.odd = nil
	}
	if len(c.Rounds) < 2 {
		return v
	}
	differs := map[cluster.MemberID]int{}
	for _, r := range c.Rounds {
		r.Hashes = among(r.Hashes, h)
		most, found := r.Most(cluster.Quorum(len(h.voters)))
		if !found && !r.Agree() {
			v.torn = printHashes(r, h)
		}
		for id, hash := range r.Hashes {
			if found && hash != most {
				differs[id]++
			}
		}
	}
	for _, s := range h.voters {
		if differs[s.ID] == len(c.Rounds) {
			v.odd = append(v.odd, s.ID)
		}
	}
	return v
}

// accused says that an alarm of etcd's names the member.
func (o Observation) accused(id cluster.MemberID) bool {
	return slices.ContainsFunc(o.alarms(cluster.Corrupt), func(a cluster.Alarm) bool { return a.Member == id })
}

// among leaves the hashes of the voters of now.
func among(all map[cluster.MemberID]uint32, h house) map[cluster.MemberID]uint32 {
	out := map[cluster.MemberID]uint32{}
	for _, s := range h.voters {
		if hash, in := all[s.ID]; in {
			out[s.ID] = hash
		}
	}
	return out
}

func printHashes(r cluster.HashRound, h house) string {
	var parts []string
	for _, s := range h.voters {
		if hash, in := r.Hashes[s.ID]; in {
			parts = append(parts, fmt.Sprintf("%s %08x", s.Label(), hash))
		}
	}
	return fmt.Sprintf("at revision %d: %s", r.Revision, strings.Join(parts, ", "))
}

// Torn says why nothing may be let go: empty while nothing is known to differ.
func Torn(o Observation) string {
	if o.IsKeeper() {
		return o.integrity(survey(o)).torn
	}
	k, _, _ := o.keeper()
	return k.Care.Torn
}

// corrupt replaces a member whose keys differ from those of a majority, and
// stops the house when there is none. The member's own agent sees that it is
// listed no more, sets its data aside and joins anew.
//
// While etcd is alarmed it serves nobody, so that nothing else is done until the
// alarm is gone; and it goes when the member does that it was raised for and
// the others' keys are the same.
func corrupt(o Observation, h house) (Decision, bool) {
	v, alarms := o.integrity(h), o.alarms(cluster.Corrupt)
	for _, id := range v.odd {
		s, _ := h.find(func(s standing) bool { return s.ID == id })
		return s.replaceOdd(o, h, v), true
	}
	if len(alarms) == 0 && o.doubted(h) && oneLine(o, h) == nil {
		steps := o.compareNow(hashRetry)
		return do(VerbKeep, "compaction_hash_mismatch", nil, steps...), len(steps) > 0
	}
	for _, a := range alarms {
		m, listed := cluster.ByID(o.Members.Value(), a.Member)
		switch {
		case m.Learner: // the voters' keys are compared without it, and it has no vote
			return do(VerbKeep, "learner_corrupt", []any{m.Label()}, o.remove(m)), true
		case !v.checked:
			if steps := o.compareNow(hashAlarm); len(steps) > 0 {
				return do(VerbKeep, "corrupt_alarm", []any{a.Member}, steps...), true
			}
			return wait("corrupt_alarm", a.Member), true
		case listed:
			return refuse("corrupt_alarm_unconfirmed", a.Member), true
		default:
			return do(VerbKeep, "corrupt_alarm_resolved", []any{a.Member}, DisarmAlarm{a}), true
		}
	}
	return Decision{}, false
}

// doubted says that two healthy voters have hashed their keys differently at one
// compaction, and that nobody has compared the two since. It accuses no one: a
// comparison does.
func (o Observation) doubted(h house) bool {
	known := []cluster.CompactHash{o.Care.Own.AtCompaction}
	for _, r := range o.Reports {
		known = append(known, r.Care.AtCompaction)
	}
	for i, a := range known {
		for _, b := range known[:i] {
			if a.Revision == b.Revision && a.Since == b.Since && a.Hash != b.Hash && h.serves(a.Member) && h.serves(b.Member) &&
				!(o.compared(a) && o.compared(b)) {
				return true
			}
		}
	}
	return false
}

// compared says that the member has been compared since that compaction.
func (o Observation) compared(c cluster.CompactHash) bool {
	if o.Care.Hashes == nil {
		return false
	}
	last := o.Care.Hashes.Last()
	_, in := last.Hashes[c.Member]
	return in && last.Compact >= c.Revision
}

// serves says that the member is a healthy voter.
func (h house) serves(id cluster.MemberID) bool {
	_, yes := h.find(func(s standing) bool { return s.ID == id && s.healthy })
	return yes
}

// replaceOdd removes the voter, if the rest stays a quorum.
func (s standing) replaceOdd(o Observation, h house, v integrity) Decision {
	detail := []any{s.Label(), "; ", printHashes(o.Care.Hashes.Last(), h)}
	switch {
	case !h.mayGo(s):
		return do(VerbKeep, "corrupt_risks_quorum", detail)
	case s.ID == o.Etcd.Value().MemberID:
		if to, ok := successor(o, h.without(v.odd)); ok {
			return do(VerbKeep, "leader_corrupt", detail, TransferLeadership{To: to.ID, Name: to.Label()})
		}
		return do(VerbKeep, "leader_corrupt_no_successor", detail)
	case s.inUse(o) && !Withdrawn(o, s.ID) && len(o.alarms(cluster.Corrupt)) == 0: // under the alarm nobody writes until it has gone
		return do(VerbKeep, "dns_withdrawal_pending", detail)
	}
	return s.part(o, "voter_corrupt", detail)
}

// without is the house less some voters, for choosing among the others.
func (h house) without(ids []cluster.MemberID) house {
	h.voters = slices.DeleteFunc(slices.Clone(h.voters), func(s standing) bool { return slices.Contains(ids, s.ID) })
	return h
}

// compare has the keeper compare the members' keys when it is due: now and then,
// and soon again after a difference. Nothing is compared that may differ by
// right: members of two etcd lines, or of one that answers for nobody. But where no
// majority has agreed, another voter's word may decide, whichever line it is of: nobody
// restarts meanwhile, and so the lines would stay two.
func compare(o Observation, h house) (Decision, bool) {
	c, every := o.Care.Hashes, o.Settings.Care.HashEvery
	if c != nil && !(cluster.HashRound{Hashes: among(c.Last().Hashes, h)}).Agree() {
		every = hashRetry
	}
	if c != nil && h.missedComparison(*c) {
		every = min(every, hashReturn)
		if o.Care.HashFailed {
			every = min(o.Settings.Care.HashEvery, hashRetry)
		}
	}
	if len(o.alarms(cluster.Corrupt)) > 0 {
		every = hashAlarm
	}
	if every <= 0 || len(h.voters) < 2 || h.healthy < cluster.Quorum(len(h.voters)) || c != nil && within(o.Now.Sub(c.At), every) || o.integrity(h).torn == "" && oneLine(o, h) != nil {
		return Decision{}, false
	}
	steps := o.compareNow(min(every, hashRetry))
	return do(VerbKeep, "hash_check_due", nil, steps...), len(steps) > 0
}

// missedComparison reports that a voter is back that was away during the comparison. If the others'
// disks were reverted meanwhile, they may have used its Raft terms and indexes for other entries.
// Raft cannot tell, and the voter would serve other data.
func (h house) missedComparison(c cluster.HashCheck) bool {
	return slices.ContainsFunc(c.Away, func(id cluster.MemberID) bool {
		_, compared := c.Last().Hashes[id]
		return !compared && h.serves(id)
	})
}

// compareNow is the step, unless it has been taken a moment ago.
func (o Observation) compareNow(pause time.Duration) []Step {
	if within(o.Now.Sub(o.Care.HashTried), pause) {
		return nil
	}
	return []Step{CompareHashes{}}
}

// oneLine says which etcd lines the voters run, when it is more than one: the
// hash is the same for the same keys, but nobody has promised it between lines.
func oneLine(o Observation, h house) []string {
	lines := map[string]bool{}
	for _, s := range h.voters {
		if parts := strings.SplitN(s.state(o).Version, ".", 3); s.healthy && len(parts) == 3 {
			lines[parts[0]+"."+parts[1]] = true
		}
	}
	if len(lines) < 2 {
		return nil
	}
	return slices.Sorted(maps.Keys(lines))
}
