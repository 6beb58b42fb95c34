package agents

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/status"
)

// scene is one story. It begins with a healthy cluster, whose machines it gets with the leader
// first. Afterwards every fault ends, and the cluster must become whole. Rules 1 to 6 hold throughout.
type scene struct {
	name string
	setup
	epochs  int      // of production, with the first; 0: any number
	excuses []*limit // that must be needed
	allows  []*limit // that the timing may or may not need; any other excuse fails the scene
	play    func(w *world, ms []*machine)
}

// These are the usual values of scene.allows.
var (
	unshipped = []*limit{lostWithDisks} // every disk is lost while clients write
	moved     = []*limit{copiedFiles}
)

// ending is for a scene in which an epoch ends while its quorum is intact.
func ending(more ...*limit) []*limit { return append(more, stoppingOldEpoch, epochEnded) }

// diverging is for a scene in which reverted disks write another history.
func diverging(more ...*limit) []*limit {
	return append(more, vagueLoss, revertedStops, abandonedStops)
}

func (s scene) run(t *testing.T) {
	t.Parallel()
	w := playIn(t, s.setup, func(w *world) { s.play(w, w.byLead(w.production)) })
	f := w.failure
	switch {
	case f != nil:
		t.Error(f)
	case !w.whole:
		t.Error("the cluster serves, but has not become whole")
	case s.epochs > 0 && w.epochs() != s.epochs:
		t.Errorf("%d epochs have begun, want %d", w.epochs(), s.epochs)
	}
	for _, l := range s.excuses {
		if w.excused[l] == 0 {
			t.Errorf("the scene has not come to this limit: %s", l.name)
		}
	}
	for _, l := range s.unlisted(w) {
		t.Errorf("the scene needs an excuse that it does not list: %s", l.name)
	}
	if t.Failed() {
		t.Logf("\n%s", w.trace)
	}
}

// unlisted returns the excuses that a run has needed, and that the scene does not list.
func (s scene) unlisted(w *world) []*limit {
	return slices.DeleteFunc(slices.Clone(limits), func(l *limit) bool {
		return w.excused[l] == 0 || slices.Contains(s.excuses, l) || slices.Contains(s.allows, l)
	})
}

func runScenes(t *testing.T, scenes []scene) {
	t.Parallel()
	for _, s := range scenes {
		t.Run(s.name, s.run)
	}
}

// epochs counts those of production.
func (w *world) epochs() (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, b := range w.beginnings {
		if w.ofProduction(b) {
			n++
		}
	}
	return n
}

const patience = 2 * time.Minute

// decides waits until one of the machines' agents has one of the codes, given with spaces between them.
func (w *world) decides(codes string, ms ...*machine) {
	w.await(patience, names(ms)+" decides "+codes, func() bool {
		return slices.ContainsFunc(ms, func(m *machine) bool { return m.hasCode(codes) })
	})
}

func (m *machine) hasCode(codes string) bool {
	return slices.Contains(strings.Fields(codes), string(m.code()))
}

// holdsBack is decides, and that no epoch begins until the time has passed after that.
func (w *world) holdsBack(d time.Duration, codes string, ms ...*machine) {
	before := w.epochs()
	w.decides(codes, ms...)
	w.pass(d)
	w.expect(w.epochs() == before, "no new epoch")
}

// shows waits for a status on the machine.
func (w *world) shows(m *machine, what string, is func(control.Status) bool) (s control.Status) {
	w.await(patience, m.label+" shows "+what, func() (answers bool) {
		s, answers = m.status()
		return answers && is(s)
	})
	return s
}

func (w *world) showsCode(m *machine, code status.Code) control.Status {
	return w.shows(m, string(code), func(s control.Status) bool { return s.Code == code })
}

func (w *world) showsLoss(m *machine) control.Status {
	return w.showsCode(m, "writes_lost")
}

// servesEpoch returns a write of that epoch through the machine.
func (w *world) servesEpoch(m *machine, e cluster.Epoch) (x *write) {
	w.await(patience, m.label+" serves in a later epoch", func() bool {
		x = w.write(m)
		return x != nil && x.life.Epoch >= e
	})
	w.expect(x.life.Epoch == e, "epoch %d, not %d", e, x.life.Epoch)
	return x
}

// makeLeader waits for a leader, and has it hand over to the machine.
func (w *world) makeLeader(m *machine) {
	w.await(patience, m.label+" leads", func() bool {
		return locked(w, func() bool {
			s := m.etcd
			if s.hasQuorum() && s.leader != s.id {
				s.step(func() { s.raft.TransferLeader(uint64(s.id)) })
			}
			return s.hasQuorum() && s.leader == s.id
		})
	})
}

func (w *world) becomesWhole() { w.await(2*patience, "a whole cluster", w.isWhole) }

// insists repeats a command until it succeeds.
func (w *world) insists(command func() error) {
	w.await(patience, "the command succeeds", func() bool {
		if command() == nil {
			return true
		}
		w.pass(2 * time.Second)
		return false
	})
}

// isRefused repeats a command until its error has that text. It must not succeed.
func (w *world) isRefused(text string, command func() error) {
	w.insists(func() error {
		err := command()
		if w.expect(err != nil, "a refusal: %s", text); strings.Contains(err.Error(), text) {
			return nil
		}
		return err
	})
}

func (w *world) recovers(m *machine, r recovery) { w.insists(func() error { return w.recover(m, r) }) }
func (w *world) takesOver(m *machine)            { w.recovers(m, recovery{fromCopy: true}) }

// swapsStores returns when every member follows.
func (w *world) swapsStores(ms []*machine) {
	before := w.shows(ms[0], "its stores", func(s control.Status) bool { return s.Stores != nil }).Stores.Takeovers
	w.insists(func() error { return w.swapStores(ms[0]) })
	for _, m := range ms {
		w.shows(m, "the swap", func(s control.Status) bool {
			return s.Stores != nil && s.Stores.Takeovers > before && s.Leader != "" && len(s.Stores.NotFollowing) == 0
		})
	}
}

// keeps requires that the machine's etcd has the writes.
func (w *world) keeps(m *machine, writes ...*write) {
	for _, x := range writes {
		w.expect(w.holds(m, x), "%s to hold %s", m.label, x)
	}
}

func (w *world) holds(m *machine, x *write) bool {
	return locked(w, func() bool { return m.etcd.runs() && m.etcd.db.has(x.key) })
}

// beforeStart calls f once on each machine, after its agent has decided to begin an epoch and before
// it checks anything again: when it writes the decision to the journal.
func (w *world) beforeStart(f func(), ms ...*machine) {
	w.with(func() {
		for _, m := range ms {
			m.before = func(q request) {
				if q.changes && strings.Contains(q.what, "/journal/") && slices.ContainsFunc(m.agentSteps(), isEpochStart) {
					w.change(m.label+" is about to begin an epoch", func() { m.before = nil })
					f()
				}
			}
		}
	})
}

func (m *machine) agentSteps() []plan.Step {
	if a := m.agent(); a != nil {
		return a.Explain().Decision.Steps
	}
	return nil
}

func isEpochStart(s plan.Step) bool {
	_, is := s.(plan.WriteCharter)
	return is
}
