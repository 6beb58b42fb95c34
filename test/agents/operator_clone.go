package agents

import (
	"os"
	"regexp"
)

// cloneMark matches the way out that status gives for a disk that is marked as a clone.
var cloneMark = regexp.MustCompile(`If the original is gone permanently, delete (\S+/quorate-clone)`)

// unmarkOnlyVoter follows that advice in a cluster of one, and reports whether it did. Both copies may
// have acknowledged writes, so only an operator can choose. A larger cluster must never need this.
func (w *world) unmarkOnlyVoter() bool {
	if w.production.size != 1 {
		return false
	}
	for _, m := range w.machinesOf(w.production) {
		s, _ := m.status()
		for _, n := range s.Nodes {
			if found := cloneMark.FindStringSubmatch(n.Doing); found != nil && n.Name == m.name {
				check(os.Remove(found[1]))
				w.change("the operator deletes the clone mark: "+m.label, func() { w.excuse(mutualClones) })
				return true
			}
		}
	}
	return false
}
