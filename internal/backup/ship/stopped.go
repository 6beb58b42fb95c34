package ship

import (
	"fmt"
	"time"
)

// stoppedAfter is how long a write may stay unshipped before shipping counts as stopped. By
// then three nodes have had their turn.
const stoppedAfter = 7 * time.Second

// firstSnapshotWithin is how long writes may wait for an epoch's first snapshot instead.
const firstSnapshotWithin = time.Minute

// whyStopped returns why committed writes do not reach the store, or "".
func (s *Shipper) whyStopped() string {
	b := s.scene.Backup
	switch {
	case s.overdue() < stoppedAfter:
		return ""
	case s.denied:
		return "etcd authentication rejects the agent; set --etcd-user and --etcd-password-file to a user with the root role"
	case s.epoch == 0, s.end.Number == 0 && (b == nil || b.Epoch != s.epoch) && s.overdue() < firstSnapshotWithin:
		return ""
	case s.unable != "":
		return s.unable
	case !s.begun():
		return "the log needs a new full snapshot to continue from"
	case s.etcd.MemberID == 0:
		return "" // this member is down and cannot tell what the others ship
	case s.marks.seenWaiting(s.at)-s.parts.Delay < stoppedAfter:
		return "" // it has been down, so the writes may be much younger than overdue says
	}
	return fmt.Sprintf("committed writes have not reached the store for over %s", stoppedAfter+s.parts.Delay)
}

// logStop logs when shipping stops and when it resumes.
func (s *Shipper) logStop(was, is string) {
	switch {
	case was == "" && is != "":
		s.log.Warn("log shipping has stopped; new writes are not backed up", "reason", is)
	case was != "" && is == "" && s.overdue() < stoppedAfter:
		s.log.Info("log shipping has resumed")
	}
}
