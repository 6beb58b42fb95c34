//go:build integration

package chaos

import (
	"fmt"
	"math"
	"time"

	"github.com/anishathalye/porcupine"
)

// register is the model's state. It is unknown until a cluster's first operation.
type register struct {
	known    bool
	value    string
	revision int64
}

var registerModel = porcupine.Model{
	Init: func() any { return register{} },
	Step: func(state, input, _ any) (bool, any) {
		before, o := state.(register), input.(op)
		after := register{true, o.value, o.revision}
		switch {
		case o.write:
			return o.revision > before.revision, after
		case before.known:
			return before == after, before
		}
		return o.value == "" || generation(o.revision) < generation(o.header), after // restored from an earlier epoch
	},
}

// linearizable checks each register of each cluster ID.
//
// A failed write counts only if a read in the same epoch returned its value. That read gives
// its cluster and revision. Leaving out a write that nobody read cannot hide a violation.
func (r record) linearizable() error {
	type partition struct {
		cluster  uint64
		register int
	}
	readBy := map[string]op{}
	for _, o := range r.ops {
		if !o.write && generation(o.revision) == generation(o.header) {
			readBy[o.value] = o
		}
	}
	histories := map[partition][]porcupine.Operation{}
	for _, o := range r.ops {
		if o.cluster == 0 {
			read, ok := readBy[o.value]
			if !ok {
				continue
			}
			o.cluster, o.revision, o.end = read.cluster, read.revision, math.MaxInt64
		}
		p := partition{o.cluster, o.register}
		histories[p] = append(histories[p], porcupine.Operation{Input: o, Call: int64(o.call), Return: int64(o.end)})
	}
	for p, history := range histories {
		if result := porcupine.CheckOperationsTimeout(registerModel, history, time.Minute); result != porcupine.Ok {
			return fmt.Errorf("the linearizability check of r%d in cluster %x says: %s", p.register, p.cluster, result)
		}
	}
	return nil
}
