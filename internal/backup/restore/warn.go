package restore

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
)

// warnings prints each line once, although a restore may try several plans.
type warnings struct {
	to   io.Writer
	said []string
	// namedHistory says that the operator has asked for this history, and has seen a preview.
	namedHistory bool
}

func (w *warnings) once(format string, args ...any) {
	if line := fmt.Sprintf(format, args...); !slices.Contains(w.said, line) {
		w.said = append(w.said, line)
		fmt.Fprintln(w.to, line)
	}
}

// ofPlan names what is newer than the plan and is not restored.
func (w *warnings) ofPlan(p replay.Plan) {
	if p.Abandoned && !w.namedHistory {
		w.once("WARNING: %s", AbandonedNote(p.Base))
	}
	if note := (replay.Result{Plan: p, Index: cmp.Or(p.Cut.Index, p.End())}).Unconfirmed(); note != "" && p.Cut.Revision == 0 {
		w.once("WARNING: %s", note)
	}
	for _, b := range p.Passed {
		w.once("WARNING: skipping a newer backup: %s: %s", b.Key, b.Why)
	}
}

func AbandonedNote(b cluster.Backup) string {
	if b.History.Salvaged() {
		return fmt.Sprintf("this state is from history %d of epoch %d, which holds lost writes from quarantined data", b.History, b.Epoch)
	}
	if b.BackupOnly {
		return fmt.Sprintf("this state is from history %d of epoch %d, which ended when etcd lost its data or was restored", b.History, b.Epoch)
	}
	return fmt.Sprintf("this state is from history %d of epoch %d, which the cluster abandoned after a disk revert or a restore", b.History, b.Epoch)
}
