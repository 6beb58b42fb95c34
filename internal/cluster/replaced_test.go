package cluster

import (
	"testing"
	"time"
)

func TestReplacedMembers(t *testing.T) {
	list := func(index uint64, ids ...MemberID) Checkpoint {
		c := Checkpoint{Index: index, BackupOnly: []string{"a"}}
		for _, id := range ids {
			c.Members = append(c.Members, Member{ID: id})
		}
		return c
	}
	managed := list(4, 1)
	managed.BackupOnly = nil
	for story, c := range map[string]struct {
		now, earlier Checkpoint
		kept         int
	}{
		"a member is added":              {list(90, 1, 2), list(80, 1), 0},
		"one is removed":                 {list(90, 1, 2), list(80, 1, 2, 3), 0},
		"the first of two starts empty":  {list(4, 1), list(80, 1, 2), 2},
		"the first of three, long ago":   {list(900, 1), list(80, 1, 2, 3), 3},
		"a later list keeps the old one": {list(9, 1), list(4, 1).Following(list(80, 1, 2, 3)), 3},
		"quorate runs etcd":              {managed, list(80, 1, 2, 3), 0},
	} {
		if got := c.now.Following(c.earlier).Replaced.Members; len(got) != c.kept {
			t.Errorf("%s: keeps %v, want %d members", story, got, c.kept)
		}
	}
}

func TestLastGoodBackup(t *testing.T) {
	for causes, want := range map[string]struct {
		path     string
		restored bool
	}{"L": {"0", false}, "LL": {"0", false}, "LR": {"0", true}, "RL": {"1", false}, "LRL": {"2", false}, "LRLL": {"2", false}} {
		var all []Loss
		for i, letter := range causes {
			cause := map[rune]LossCause{'L': CauseDataLost, 'R': CauseRestore}[letter]
			all = append(all, Loss{Path: string(rune('0' + i)), Cause: cause, At: time.Unix(int64(i), 0)})
		}
		if lost, _ := LostData(all); lost.Path != want.path || RestoredSince(all, lost) != want.restored {
			t.Errorf("%s: loss %s, restored since: %t; want %+v", causes, lost.Path, RestoredSince(all, lost), want)
		}
	}
}

// The empty etcd has no snapshot yet, so the restore is reported as the same loss.
func TestRestoreSoonAfterALoss(t *testing.T) {
	lost := AbandonedHistory(1, 0, time.Unix(1, 0))
	restore := AbandonedHistory(1, 0, time.Unix(9, 0))
	lost.Cause, restore.Cause, restore.RestoredAt = CauseDataLost, CauseRestore, restore.At
	all := MergeLosses([]Loss{lost}, []Loss{restore})
	if got, found := LostData(all); !restore.Updates(lost) || !found || !RestoredSince(all, got) {
		t.Errorf("%+v", all)
	}
}
