package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

const (
	defragLeast  = 100 << 20 // bytes: a smaller database is not worth a restart
	defragAgain  = time.Hour // between two of one node, done or failed
	quotaUnknown = 2 << 30   // etcd's own default, where nobody tells
	logRoom      = 64 << 20  // bytes that etcd's log takes for its next file
	// After a defragmentation that failed the next one waits so long, each time twice
	// as long, up to defragAgain.
	defragRetry = 10 * time.Second
	// awayLong is how long a voter is unwell before writes no longer wait for it.
	awayLong = 10 * time.Second
	// A database is near its quota at eight tenths, and has room again below
	// nine: what is freed while it grows must not be taken for enough.
	nearFull, roomBelow = 0.8, 0.9
)

// Moment is a revision that the cluster had come to at a time.
type Moment struct {
	At       time.Time `json:"at"`
	Revision int64     `json:"revision"`
}

// quota is what the database may grow to.
func quota(e cluster.EtcdState) int64 {
	switch {
	case e.Quota < 0:
		return math.MaxInt64
	case e.Quota == 0:
		return quotaUnknown
	}
	return e.Quota
}

// freeable says that defragmenting would make the file smaller by a tenth.
func freeable(e cluster.EtcdState) bool { return e.DBSize-e.DBInUse >= e.DBSize/10 && e.DBInUse > 0 }

// DefragStale says that our own database is to be defragmented in a turn: it is
// large and mostly empty, or near its quota with something to free. While etcd
// has no space the keeper does it without turns (relieve).
func DefragStale(o Observation) bool {
	e, below := o.Etcd.Value(), o.Settings.Care.DefragBelow
	switch {
	case !e.Healthy || e.Learner || below <= 0 || o.Process.Foreign || !o.Process.Running:
		return false
	case e.DBInUse <= 0: // this etcd does not tell
		return false
	case o.Ledger.Roll.Unknown() || o.Ledger.Roll.Value().Open() || len(o.alarms(cluster.NoSpace)) > 0:
		return false
	case within(o.Now.Sub(o.Care.Defragged), defragAgain):
		return false
	case o.Care.Own.Room > 0 && o.Care.Own.Room < copyRoom(e):
		return false
	case len(o.lateDuringStop(e.MemberID)) > 0: // an announced restart would hold up the other voters' turns
		return false
	case float64(e.DBSize) >= nearFull*float64(quota(e)):
		return freeable(e)
	case len(cluster.Voters(o.electorate())) < 3: // the cluster has no quorum while one of them is stopped
		return false
	case len(o.worseDuringStop(e.MemberID)) > 0:
		return false
	case within(o.Now.Sub(o.Care.Defragged), DefragPause(o.Care.DefragVain)):
		return false
	}
	return e.DBSize >= defragLeast && float64(e.DBInUse) < below*float64(e.DBSize)
}

// DefragPause parts two defragmentations in turns. One is in vain if the member misses
// more of the log meanwhile than the leader keeps: then it gets the leader's whole file.
func DefragPause(vain int) time.Duration { return defragAgain << min(vain, 5) }

// alarms are etcd's own of that kind, as our member knows them.
func (o Observation) alarms(kind cluster.AlarmKind) []cluster.Alarm {
	return slices.DeleteFunc(slices.Clone(o.Etcd.Value().Alarms), func(a cluster.Alarm) bool { return a.Kind != kind })
}

// compactTo is the revision whose predecessors may be forgotten: the newest that
// is known to be as old as --compaction-keep; 0: none.
func (o Observation) compactTo() int64 {
	keep := o.Settings.Care.CompactKeep
	if keep <= 0 {
		return 0
	}
	rev := int64(0)
	for _, m := range o.Care.Moments {
		if o.Now.Sub(m.At) >= keep {
			rev = max(rev, m.Revision)
		}
	}
	return rev
}

// compactedLately says that the policy has been followed as closely as it is at all.
func (o Observation) compactedLately() bool {
	return within(o.Now.Sub(o.Care.Compacted.At), o.Settings.Care.CompactKeep/10)
}

// compaction forgets old revisions, by policy: ten times in --compaction-keep.
func compaction(o Observation, _ house) (Decision, bool) {
	to := o.compactTo()
	if to <= o.Care.Compacted.Revision || o.compactedLately() || within(o.Now.Sub(o.Care.CompactTried), o.Settings.Care.CompactKeep/10) || o.Care.Busy != "" {
		return Decision{}, false
	}
	return do(VerbKeep, "compaction_due", []any{"up to ", to}, Compact{to}), true
}

// relieve ends a lack of space, in which etcd takes no writes: old revisions are
// forgotten by policy, and where that is not enough, or has just been done, all of them;
// the members defragment one after the other, followers first, and the alarm goes only once
// every voter's file is seen to be below its quota, with room. One that is away has no say:
// if its file is too full when it is back, etcd raises the alarm again with the first write
// that reaches it. Nobody writes meanwhile, so that the members need not leave their clients one by one: each serves reads again after
// the moment that its own database takes.
func relieve(o Observation, h house) (Decision, bool) {
	alarms := o.alarms(cluster.NoSpace)
	if len(alarms) == 0 {
		return Decision{}, false
	}
	if o.Care.Busy != "" {
		return do(VerbKeep, "nospace_busy", []any{o.Care.Busy}), true
	}
	if to := o.compactTo(); to > o.Care.Compacted.Revision && !o.compactedLately() {
		return do(VerbKeep, "nospace_compact", []any{"up to ", to}, Compact{to}), true
	}
	var full, stuck, unseen, away []string
	for _, s := range h.followersFirst(o) {
		e := s.state(o)
		switch {
		case sinceOrZero(o.Now, s.probe.UnhealthySince) >= awayLong:
			away = append(away, s.Label()+" is down")
		case !s.healthy || e.DBSize == 0:
			unseen = append(unseen, s.Label())
		case float64(e.DBSize) < roomBelow*float64(quota(e)):
		case freeable(e) && (o.Settings.Care.CompactKeep <= 0 || float64(e.DBInUse) < roomBelow*float64(quota(e))) || o.mayFree(s.ID): // else it would soon be full again
			if why := o.cannotFree(s, e); why != "" {
				stuck = append(stuck, s.Label()+": "+why)
				continue
			}
			return do(VerbKeep, "nospace_defragment", []any{s.Label(), ": ", mb(e.DBInUse), " used of ", mb(e.DBSize)}, Defragment{ID: s.ID, Name: s.Label()}), true
		default:
			full = append(full, fmt.Sprintf("%s uses %s of %s", s.Label(), mb(e.DBInUse), mb(quota(e))))
		}
	}
	switch {
	case len(stuck) > 0:
		return do(VerbKeep, "nospace_defragment_blocked", []any{strings.Join(stuck, "; ")}), true
	case len(full) > 0 && o.Settings.Care.CompactKeep > 0 && o.Etcd.Value().Revision > o.Care.Compacted.Revision:
		return do(VerbKeep, "nospace_compact_all", []any{"up to ", o.Etcd.Value().Revision}, Compact{o.Etcd.Value().Revision}), true
	case len(full) > 0:
		return do(VerbKeep, "nospace_full", []any{strings.Join(full, ", ")}), true
	case len(unseen) > 0:
		return do(VerbKeep, "nospace_size_unknown", []any{strings.Join(unseen, ", ")}), true
	}
	return do(VerbKeep, "nospace_resolved", []any{strings.Join(away, ", ")}, DisarmAlarm{alarms[0]}), true
}

// copyRoom is what a defragmentation needs on the disk, in bytes: the copy, which takes
// what is in use, and etcd's log.
func copyRoom(e cluster.EtcdState) int64 { return cmp.Or(e.DBInUse, e.DBSize) + logRoom }

// cannotFree says why the member's etcd is not to defragment now: the disk must
// have room, and a failure is not repeated at once.
func (o Observation) cannotFree(s standing, e cluster.EtcdState) string {
	r, _ := o.reportOf(s.Member) // none is the zero report, which tells no room
	room, disk := r.Care.Room, r.Disk
	if s.ID == o.Etcd.Value().MemberID {
		room, disk = o.Care.Own.Room, o.Disk
	}
	need, failed := copyRoom(e), o.Care.Unfreed[s.ID]
	pause := min(defragRetry<<min(failed.Times, 10)/2, defragAgain) // of none: it is long ago
	switch {
	case room > 0 && room < need:
		return fmt.Sprintf("its disk lacks the %s of free space that the copy may need", mb(need)) + quarantinedOn(s.Label(), disk)
	case within(o.Now.Sub(failed.At), pause):
		return fmt.Sprintf("the last attempt failed, retrying after %s: %s", pause, failed.Why)
	}
	return ""
}

// mayFree says that a member may have more to free than it tells. What a
// compaction has freed its figures show only with the next write after it, and
// under the alarm there is none: where nobody writes, a follower goes on telling
// what was in use before. So each is defragmented once after a compaction of ours
// that nobody has written after, whatever it tells. Where others compact we do not
// know of it: each is defragmented now and then.
func (o Observation) mayFree(id cluster.MemberID) bool {
	at, c := o.Care.Freed[id], o.Care.Compacted // never: the zero time, long ago
	if o.Settings.Care.CompactKeep <= 0 && !within(o.Now.Sub(at), defragAgain) {
		return true
	}
	return at.Before(c.At) && o.Etcd.Value().Revision <= c.Head
}

// followersFirst are the voters, the leader last.
func (h house) followersFirst(o Observation) []standing {
	out, leader := slices.Clone(h.voters), o.Etcd.Value().MemberID
	slices.SortStableFunc(out, func(a, b standing) int { return compareBools(a.ID == leader, b.ID == leader) })
	return out
}

func mb(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/(1<<20)) }
