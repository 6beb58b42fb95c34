package agents

import (
	"slices"
	"strings"
)

// knownFailure is a fault of the product that is not fixed yet. Its scene must fail. A random
// schedule that fails in the same way is counted, and does not fail the test.
type knownFailure struct {
	scene    string // of TestEpochs
	explains func(*world, *failure) bool
}

var knownFailures = []knownFailure{
	{"standby takes over", func(_ *world, f *failure) bool {
		return f.rule == twoClusters && f.about != nil && f.about.cause == nil && f.about.by.g.role == standby
	}},
	{"late mount", func(w *world, f *failure) bool {
		return f.hidden || f.about != nil && f.about.unmounted || f.rule == writeLost && w.began(func(b *beginning) bool {
			return b.unmounted && (b == f.lost.life.beginning || b.Epoch == f.lost.life.Epoch+1)
		})
	}},
	{"namespace restored", func(w *world, f *failure) bool {
		return f.rule != staysDown && slices.ContainsFunc(w.lives, func(l *life) bool {
			return l.realm != 0 && !l.firstAck.IsZero() && (f.about == l.beginning || f.lost != nil && f.lost.life.beginning == l.beginning || f.victim != nil && f.victim.realm != 0)
		})
	}},
	{"site restored", func(w *world, f *failure) bool {
		if f.rule != writeLost {
			return false
		}
		forgot := func(m *machine) bool { return m.revertedAt.After(f.lost.acked) }
		intact := slices.DeleteFunc(slices.Clone(w.production.listed), func(m *machine) bool { return forgot(m) || m.wiped })
		return slices.ContainsFunc(w.production.listed, forgot) && len(intact) <= w.production.size/2
	}},
	{"slow store", func(_ *world, f *failure) bool { return f.outranVeto() && f.about.cause != declaredLost }},
	{"recover after veto", func(_ *world, f *failure) bool { return f.outranVeto() && f.about.cause == declaredLost }},
	{"veto in the second store", func(_ *world, f *failure) bool {
		return f.rule == quorumStopped && f.through != nil && f.through != f.about.stores[0]
	}},
	{"wrong store", func(w *world, f *failure) bool {
		return (f.rule == staysDown || f.rule == writeLost) && slices.ContainsFunc(w.production.listed, func(m *machine) bool {
			return w.began(func(b *beginning) bool { return b.Epoch > 1 && slices.Contains(m.wrongStores, b.stores[0]) })
		})
	}},
	{"drill shares the copy", func(w *world, f *failure) bool {
		return w.began(func(b *beginning) bool {
			return !w.ofProduction(b) && slices.Contains(b.stores, w.second) && (f.about == b || f.staysDownWith("later_epoch_ledger_unread"))
		})
	}},
	{"overtaken after swap", func(w *world, f *failure) bool {
		return f.staysDownWith("epoch_overtaken") && w.began(func(b *beginning) bool { return b.inFormerStore && b.Takeovers > 0 })
	}},
	{"veto outlives its cluster", func(_ *world, f *failure) bool { return f.staysDownWith("recovery_vetoed") }},
}

func (w *world) began(is func(*beginning) bool) bool { return slices.ContainsFunc(w.beginnings, is) }

func (f *failure) staysDownWith(code string) bool {
	return f.rule == staysDown && strings.Contains(f.text, code)
}

// outranVeto reports that an epoch has begun beside a quorum whose store is slow.
func (f *failure) outranVeto() bool {
	return f.rule == quorumStopped && f.about != nil && f.through != nil && f.victim.slowest[f.through] > 0
}

func knownByScene(test string) *knownFailure {
	return findKnown(func(k knownFailure) bool { return test == "TestEpochs/"+strings.ReplaceAll(k.scene, " ", "_") })
}

func findKnown(is func(knownFailure) bool) *knownFailure {
	if i := slices.IndexFunc(knownFailures, is); i >= 0 {
		return &knownFailures[i]
	}
	return nil
}
