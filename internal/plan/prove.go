package plan

import (
	"cmp"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Proving is what is known of the proof of backups on this node.
type Proving struct {
	Every  time.Duration // between two proofs; 0: none
	Last   time.Time     // when this node began its last one; zero: never
	Began  time.Time     // when the agent did
	Newest *cluster.Backup
	// Tested is the newest epoch of which any node has restored a backup, or this node has tried to.
	Tested cluster.Epoch
	// Failures counts this node's last tests that did not complete.
	Failures int
}

// ProvesBackup says whether this node is to restore the newest backup now, to
// see that it can be done, and if not, why. One node does it: the last healthy
// follower by name, because the first ones take backups; the leader only where
// it is alone. A young agent waits a tenth of the interval: there is enough to do
// after a start. An epoch's first snapshot does not wait.
func ProvesBackup(o Observation, p Proving) (due bool, why string) {
	switch {
	case p.Every <= 0 || !o.Settings.HasStore:
		return false, "restore tests are off"
	case !o.Etcd.Value().Healthy || o.Etcd.Value().Learner:
		return false, "this node is not a healthy voter"
	case !o.Members.Known():
		return false, "the members are unknown"
	case o.Ledger.Lock.Value().Held(o.Now):
		return false, "maintenance is paused"
	case p.Newest == nil:
		return false, "no backup is known"
	case p.Newest.Epoch != o.epoch():
		return false, "the newest backup is from another epoch"
	case p.Tested < o.epoch():
	case within(o.Now.Sub(p.Last), p.pause()):
		return false, "the last restore test was recent"
	case p.Failures == 0 && within(o.Now.Sub(p.Began), p.Every/10):
		return false, "the agent started recently"
	}
	if by := ProofBy(o); by != o.Self.Name && p.Failures == 0 { // else the failure would never clear
		return false, "restore tests run on " + by
	}
	return true, ""
}

// pause is the time between two tests. After a failure it starts at 10 seconds, and doubles.
func (p Proving) pause() time.Duration {
	if p.Failures == 0 {
		return p.Every
	}
	return min(p.Every, 10*time.Second<<min(p.Failures-1, 20))
}

// ProofBy is who restores backups for a proof. Each node decides it for itself,
// by reports that may be seconds old: two at a time, or none for a while, does no
// harm.
func ProofBy(o Observation) string {
	by := ""
	for _, m := range o.Members.Value() {
		name, e, leaves := o.Self.Name, o.Etcd.Value(), o.Self.Leaving
		if m.ID != e.MemberID {
			r, _ := o.reportOf(m) // none: nobody says that it is healthy
			name, e, leaves = r.Name, r.Etcd, r.Leaving
		}
		if !m.Learner && e.Healthy && m.ID != e.Leader && !leaves && name > by {
			by = name
		}
	}
	return cmp.Or(by, o.Self.Name) // alone, or the others cannot
}
