package page

import (
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// afterLostWrites gives the commands for each loss that is in the store.
func afterLostWrites(s control.Status) []Action {
	var look []Action
	for _, l := range s.Losses {
		if !l.ByOwner {
			look = append(look, lookAtLoss(l)...)
		}
	}
	read := Action{Text: "Put back the keys that you need. This page of the manual shows how:", Command: "quorate manual lost-writes"}
	if look == nil {
		read.Text = "Read the lost keys from the copy named above, and put back those that you need. This page of the manual shows how:"
	}
	all := append(look, read)
	for _, l := range s.Losses {
		if !l.ByOwner && l.IsAbandonedHistory() {
			all = append(all, Action{Text: "Or, instead of single keys, go back to the whole backup. That undoes all writes since the rollback. The command asks first:",
				Command: "quorate rewind --at " + l.Path, Risky: true})
		}
	}
	return append(all, Action{Text: "Only when you need no more of those writes, acknowledge the loss. That clears this finding:", Command: "quorate acknowledge"})
}

func lookAtLoss(l cluster.Loss) []Action {
	compare := func(at string) Action {
		return Action{Text: "See how that backup differs from the cluster's data:", Command: "quorate data diff --from " + at, Local: true}
	}
	switch at := l.Salvage.At; {
	case l.Salvage.Logged:
		return []Action{{Text: "List the lost writes:", Command: "quorate data log --to " + at, Local: true}}
	case at != "":
		return []Action{compare(at)}
	case l.IsAbandonedHistory():
		return []Action{compare(l.Path)}
	}
	return nil
}
