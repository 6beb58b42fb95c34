package plan

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// Size is how many voters are wanted: 0 means as many as come. While the source
// of an automatic size does not answer it is 0 too; then nobody is let in, and
// nobody is too many.
func (o Observation) Size() int {
	if o.Settings.AutoSize {
		return cmp.Or(o.Settings.AgreedSize, o.View.Value().Size)
	}
	return cmp.Or(o.Settings.AgreedSize, o.AdoptedSize(), o.Settings.Size)
}

// AdoptedSize is the size that replaces the default in an adopted cluster. It is 0 if --size is
// given, if quorate bootstrapped the cluster, or if a release that recorded no size adopted it.
func (o Observation) AdoptedSize() int {
	switch {
	case !o.Settings.DefaultSize:
		return 0
	case o.Settings.BackupOnly: // the owner decides
	case o.Adoption.Size > 0:
		return o.Adoption.Size
	case o.Settings.OwnersSize > 0:
		return o.Settings.OwnersSize
	case o.Ledger.Charter.Known():
		return o.Ledger.Charter.Value().Size
	case o.Disk.Stamp != nil:
		return o.Disk.Stamp.Charter.Size
	}
	return cmp.Or(len(cluster.Voters(o.Members.Value())), len(cluster.Voters(o.Local))) // not adopted yet
}

// sizeToAdopt is the size that an adoption records. A number that the
// operator gives is recorded too, so that a leader's agent without --size does not undo it.
func (o Observation) sizeToAdopt() int {
	if o.Settings.DefaultSize {
		return len(cluster.Voters(o.Members.Value()))
	}
	return cmp.Or(o.Settings.Size, len(cluster.Voters(o.Members.Value())))
}

// staysLearner reports that promoting an operator's learner would grow an adopted cluster unasked.
// The learner is still promoted to replace a voter.
func (o Observation) staysLearner(h house, l standing) bool {
	size := o.AdoptedSize()
	_, invited := o.Invitations[l.ID]
	replaces := slices.ContainsFunc(h.voters, func(s standing) bool { return s.unfit || s.departing() || s.damage(o) != "" })
	return size > 0 && len(h.voters) >= size && !invited && !replaces
}

// staysVoter reports that a voter above the size is kept. An operator has added it to an adopted
// cluster, and has not asked for fewer.
func (o Observation) staysVoter(s standing) bool { return o.AdoptedSize() > 0 && !s.unfit }

// most is how many members print mode admits; 0: no upper limit. It has no ledger, so without --size
// a cluster that is larger than the default keeps its voters, including one that this run has removed.
func (o Print) most() int {
	if !o.DefaultSize {
		return o.Size
	}
	return max(o.Size, len(cluster.Voters(o.Members.Value())), o.VotersBefore)
}
