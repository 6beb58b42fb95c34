package status

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

func lostData(f facts) []sighting {
	if l, lost := cluster.LostData(f.Losses); lost {
		return []sighting{{details: dataLossDetails(l)}}
	}
	return nil
}

func lostWrites(f facts) []sighting {
	writes := slice.Where(f.Losses, func(l cluster.Loss) bool { return !l.ByOwner })
	return slices.Concat(slice.Map(writes, func(l cluster.Loss) []sighting { return because(describeWrites(l)) })...)
}

// isRestoredSinceLoss reports that etcd has lost its data, and that its owner has restored it since.
func (s Status) isRestoredSinceLoss() bool {
	loss, isLost := cluster.LostData(s.Losses)
	return isLost && cluster.RestoredSince(s.Losses, loss)
}

func dataLossDetails(l cluster.Loss) []string {
	when := "etcd started empty at " + Moment(l.EmptyAt)
	if l.EmptyAt.IsZero() {
		when = "etcd lost its data before " + Moment(l.At)
	}
	backup := "the last backup before that is named " + l.Path
	if !l.Last.At.IsZero() {
		backup += fmt.Sprintf(", has %d %s and is from %s", l.Last.Keys, english.PluralWord(int(l.Last.Keys), "key", ""), Moment(l.Last.At))
	}
	return []string{when, backup}
}

// describeWrites says which writes are lost, and where they are kept.
func describeWrites(l cluster.Loss) string {
	holds := " holds "
	if l.Uncertain {
		holds = " may hold "
	}
	switch {
	case l.IsAbandonedHistory():
		return "the members' disks were rolled back; the data from before that is kept as the backup " + l.Path
	case l.InStore:
		return "the second store, " + l.Path + "," + holds + l.Writes() + " until they are pruned"
	}
	where := "the old data directory " + l.Path + " on " + l.Node + holds + l.Writes()
	switch salvage := l.Salvage; {
	case salvage.At != "":
		return where + "; they are also kept as the backup " + salvage.At
	case salvage.Failed != "":
		return where + "; they cannot be uploaded: " + salvage.Failed
	case !salvage.Since.IsZero():
		return where + "; its agent is uploading them"
	}
	return where
}
