package verify

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/kinds"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Outcome is the result of a restore test with these verdicts. A fault in a backup older than
// the restored one does not count, because a new snapshot would not repair it.
func Outcome(all []Verdict) (backup.Proof, error) {
	var proof *backup.Proof
	for _, v := range all {
		proof = cmp.Or(v.Proof, proof)
	}
	for _, v := range all {
		switch {
		case proof != nil && (backup.CompareKeys(v.Key, proof.Key) < 0 || madeUp(v.Key, *proof)):
		case v.NoRoom:
			err := fmt.Errorf("%w: %s", backup.ErrNoRoom, strings.Replace(v.Problem, ": "+backup.ErrNoRoom.Error(), "", 1))
			return backup.Proof{}, kinds.Mark(err, cluster.FailureKind{Reserve: v.Reserve})
		case !v.Good:
			return backup.Proof{}, fmt.Errorf("%w: %s: %s", backup.ErrDamaged, v.Key, v.Problem)
		}
	}
	if proof == nil {
		return backup.Proof{}, errors.New("the restore test found no backup to restore")
	}
	return *proof, nil
}

// madeUp reports whether a key claims a revision that the cluster had not reached by a later backup.
func madeUp(key string, proof backup.Proof) bool {
	claimed, known := backup.Named(key)
	tested, _ := backup.Named(proof.Key)
	earlier := claimed.Epoch <= tested.Epoch && claimed.At.Before(tested.At)
	return known && earlier && claimed.Revision > proof.Revision
}

// Damaged returns the verdicts as archive.MarkDamage takes them.
func Damaged(all []Verdict) map[string]bool {
	damaged := map[string]bool{}
	for _, v := range all {
		if v.Good || v.damaged != "" {
			damaged[cmp.Or(v.damaged, v.Key)] = !v.Good
		}
	}
	return damaged
}

// Problems describes each verdict that is not good.
func Problems(all []Verdict) []string {
	return slice.Pick(all, func(v Verdict) (string, bool) { return v.Key + ": " + v.Problem, !v.Good })
}
