package cli

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// TestRecoverShowsWhatIsPassedOver: before a word for an empty cluster, each disk is
// told that it leaves behind, whatever else there is to restore.
func TestRecoverShowsWhatIsPassedOver(t *testing.T) {
	b := cluster.Backup{Key: "backups/k.json", Epoch: 1, Revision: 7}
	withLog := b
	withLog.Log = cluster.LogEnd{Epoch: 1, Chain: 1, Number: 3, Term: 2, Index: 90, Revision: 80}
	passed := []plan.Passed{
		{Name: "a", Disk: cluster.Disk{State: cluster.DiskData, Term: 3, Index: 40, Stamp: &cluster.Stamp{Epoch: 1}}},
		{Name: "b", Disk: cluster.Disk{Aside: []string{"epoch-1-x"}}, GivenUp: true},
	}
	const holds, givenUp = "a answers, and its disk holds data of epoch 1 (term 3 index 40): to abandon it, add --give-up a.", "b answers, and its disk holds quarantined data (epoch-1-x): you abandon it."
	const nothing, loses = "c is abandoned, and no data is known to be on its disk.", "The store lists 1 backup,"
	survivor := []plan.Stake{{Name: "d", Holds: true}}
	for name, row := range map[string]struct {
		c     recoverCmd
		s     plan.Stakes
		wants []string
		lacks []string
	}{
		"no backup is known":     {recoverCmd{Empty: true, GiveUp: []string{"b", "c"}}, plan.Stakes{}, []string{holds, givenUp, nothing, loses, "EMPTY"}, nil},
		"a backup is restored":   {recoverCmd{Empty: true, GiveUp: []string{"b"}}, plan.Stakes{Backup: cluster.Known(b)}, []string{holds, givenUp}, []string{nothing, loses}},
		"a backup and a log":     {recoverCmd{Lost: []string{"a"}}, plan.Stakes{Backup: cluster.Known(withLog)}, []string{"the log stored after it up to term 2 index 90 (revision 80)", "what was written after the end of the log stored after the backup (revision 80) is gone"}, []string{"(revision 7) is gone"}},
		"a backup is named":      {recoverCmd{Empty: true, Backup: b.Key}, plan.Stakes{}, []string{holds, givenUp, b.Key}, []string{loses}},
		"a disk survives":        {recoverCmd{Empty: true}, plan.Stakes{Members: survivor}, nil, []string{holds, givenUp, loses}},
		"members without agents": {recoverCmd{}, plan.Stakes{Deaf: []string{"b", "c"}}, []string{"WARNING: no agent is known on b, c. Without one, a member cannot veto", "may serve on beside the new epoch"}, []string{"more to veto"}},
		"a young claim":          {recoverCmd{}, plan.Stakes{Wait: 26 * time.Second}, []string{"up to 26s more to veto"}, []string{"WARNING"}},
		"a deadlock":             {recoverCmd{Lost: []string{"a"}}, plan.Stakes{Deadlock: true, Members: survivor}, []string{"reported as possibly lost"}, []string{"never come back"}},
		"one entry fewer":        {recoverCmd{}, plan.Stakes{Backup: cluster.Known(b), Members: []plan.Stake{{Name: "d", Holds: true, Index: 1}}}, []string{": 1 entry fewer"}, nil},
		"an override":            {recoverCmd{OverrideVeto: true}, plan.Stakes{Wait: time.Second}, nil, []string{"more to veto"}},
		"it is not for empty":    {recoverCmd{Lost: []string{"d"}}, plan.Stakes{}, nil, []string{holds, givenUp, loses}},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			row.s.Epoch, row.s.Passed = 2, passed
			row.c.show(&out, row.s, time.Now(), []cluster.Backup{b})
			for _, want := range row.wants {
				if !strings.Contains(out.String(), want) {
					t.Errorf("it lacks %q:\n%s", want, out.String())
				}
			}
			for _, not := range row.lacks {
				if strings.Contains(out.String(), not) {
					t.Errorf("it tells %q:\n%s", not, out.String())
				}
			}
		})
	}
}

// TestRecoverUnlisted: a backup that the store does not hold is refused; where nobody
// can say, the agent judges.
func TestRecoverUnlisted(t *testing.T) {
	there := []cluster.Backup{{Key: "backups/k.json"}}
	for name, row := range map[string]struct {
		key     string
		listed  []cluster.Backup
		err     error
		refused bool
	}{
		"none is named":         {"", nil, nil, false},
		"it is there":           {"backups/k.json", there, nil, false},
		"it is not":             {"backups/x.json", there, nil, true},
		"there are none":        {"backups/x.json", nil, nil, true},
		"there is no store":     {"backups/x.json", nil, control.ErrRefused, true},
		"the store is not read": {"backups/x.json", nil, errors.New("no answer"), false},
	} {
		if err := (&recoverCmd{Backup: row.key}).unlisted(row.listed, row.err); errors.Is(err, control.ErrRefused) != row.refused || (err != nil) != row.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestShowRevertedMajority: giving up the only good disk starts no epoch, and abandons stored writes.
func TestShowRevertedMajority(t *testing.T) {
	stored := cluster.Backup{Epoch: 1, Index: 46, Revision: 36}
	s := plan.Stakes{Epoch: 1, Continues: true, Backup: cluster.Known(stored), Members: []plan.Stake{{Name: "b", Holds: true, Index: 15}}}
	var out strings.Builder
	(&recoverCmd{Lost: []string{"a"}}).show(&out, s, time.Now(), nil)
	for _, want := range []string{"Epoch 1 does not end", "up to revision 36", "`quorate rewind --at history=1/0`"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %q in:\n%s", want, &out)
		}
	}
}
