package agents

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// fault is one thing that a schedule can do. begin returns what ends it, or nil.
type fault struct {
	name   string
	weight int
	begin  func(s *storm, d dice) (undo func())
}

var faults = []fault{
	{"slow store", 6, (*storm).slowStore},
	{"failing store", 7, (*storm).failingStore},
	{"store outage", 3, (*storm).storeOutage},

	{"partition", 5, (*storm).partition},
	{"site cut off", 5, (*storm).siteCutOff},
	{"freeze", 3, (*storm).frozen},
	{"etcd crash", 2, (*storm).etcdCrash},
	{"agent crash", 8, (*storm).agentCrash},
	{"reboot", 3, (*storm).reboot},
	{"lost disks", 6, (*storm).lostDisks},
	{"reverted disks", 5, (*storm).revertedDisks},
	{"late mount", 4, (*storm).lateMount},
	{"cloned disks", 3, (*storm).clonedDisks},
	{"lost region", 4, (*storm).lostRegion},

	{"standby", 3, (*storm).waitingStandby},
	{"drill", 7, (*storm).drill},
	{"cluster of the same name", 4, (*storm).namesake},
	{"wrong discovery", 9, (*storm).wrongDiscovery},

	{"recover", 5, (*storm).operatorRecovers},
	{"takeover", 3, (*storm).operatorTakesOver},
	{"swap-stores", 5, (*storm).operatorSwaps},
	{"rewind", 3, (*storm).operatorRewinds},
	{"pause", 2, (*storm).operatorPauses},
	{"roll", 3, (*storm).operatorRolls},
}

// conditions last for a whole schedule, because they do harm only together with another fault.
// Here the weight is the percentage of schedules that have it.
var conditions = []fault{
	{"earlier swaps", 15, (*storm).operatorSwaps},
	{"waiting standby", 8, (*storm).waitingStandby},
	{"distant store", 30, (*storm).slowStore},
	{"unreachable store", 15, (*storm).failingStore},
}

func (s *storm) waitingStandby(dice) func() {
	s.standby()
	return nil
}

func drawFault(d dice, faults []fault) fault {
	total := 0
	for _, f := range faults {
		total += f.weight
	}
	n := d.IntN(total)
	return faults[slices.IndexFunc(faults, func(f fault) bool { n -= f.weight; return n < 0 })]
}

// someStores returns one of production's stores, or all.
func (s *storm) someStores(d dice) []*bucket {
	if all := s.production.stores(); d.percent(60) || len(all) == 0 {
		return all
	}
	return []*bucket{pick(d, s.production.stores()...)}
}

// impair gives some members a path of their own to some stores.
func (s *storm) impair(d dice, path func() link) func() {
	all := d.shuffled(s.members())
	ms, stores := all[:pick(d, 1, len(all)-1, len(all)-1, len(all))], s.someStores(d)
	for _, m := range ms {
		l := path()
		for _, b := range stores {
			s.setLink(b, l, m)
		}
	}
	return func() { s.cutStores(works, ms...) }
}

func (s *storm) slowStore(d dice) func() {
	worst := pick(d, time.Second, 4*time.Second, 4*time.Second, storeLimit)
	return s.impair(d, func() link { return link{latency: d.between(worst/2, worst)} })
}

func (s *storm) failingStore(d dice) func() {
	kind := pick(d, fails, hangs, flaky, lies)
	return s.impair(d, func() link { return link{fault: kind} })
}

func (s *storm) storeOutage(d dice) func() {
	b := pick(d, s.production.stores()...)
	s.setDown(b, true)
	return func() { s.setDown(b, false) }
}

func (s *storm) partition(d dice) func() {
	ms := d.some(s.members())
	if d.percent(70) {
		s.isolate(ms...)
	} else {
		for _, m := range ms {
			s.isolate(m)
		}
	}
	return func() { s.reconnect(ms...) }
}

// siteCutOff is a partition that also hides stores.
func (s *storm) siteCutOff(d dice) func() {
	ms := pick(d, s.members(), d.some(s.members()))
	s.isolate(ms...)
	for _, b := range s.someStores(d) {
		s.setLink(b, link{fault: hangs}, ms...)
	}
	return func() {
		s.reconnect(ms...)
		s.cutStores(works, ms...)
	}
}

func (s *storm) frozen(d dice) func() {
	ms := d.some(s.members())
	s.freeze(ms...)
	return func() { s.thaw(ms...) }
}

func (s *storm) etcdCrash(d dice) func() {
	s.killEtcd(d.some(s.members())...)
	return nil
}

// agentCrash arms the agents of all machines, or of some. Each crashes before one of its next
// requests, and its service starts it again.
func (s *storm) agentCrash(d dice) func() {
	counts := pick(d, func(request) bool { return true }, isChange, isChange)
	for _, m := range pick(d, s.all(), d.some(s.members())) {
		left, downFor := 1+d.IntN(8), d.between(100*time.Millisecond, 5*time.Second)
		s.with(func() {
			m.before = func(q request) {
				if locked(s.world, func() bool {
					if counts(q) {
						left--
					}
					return counts(q) && left == 0
				}) {
					s.crashAgent(m, q, downFor)
				}
			}
		})
	}
	return nil
}

// isChange leaves out log segments, which would be most of the changes.
func isChange(q request) bool { return q.changes && !strings.HasSuffix(q.what, ".seg") }

func (w *world) crashAgent(m *machine, before request, downFor time.Duration) {
	w.change(fmt.Sprintf("the agent of %s crashes before its request: %s", m.label, before.what), func() {
		m.run.crash()
		w.after(downFor, func() {
			if m.on && !m.run.lives() {
				m.startAgent()
			}
		})
	})
}

func (s *storm) reboot(d dice) func() {
	ms := d.some(s.members())
	s.powerOff(ms...)
	return func() { s.boot(ms...) }
}

func (s *storm) lostDisks(d dice) func() {
	ms := d.some(s.members())
	if d.percent(50) {
		s.replace(ms...)
		return nil
	}
	s.powerOff(ms...)
	s.wipe(ms...)
	if d.percent(70) {
		s.boot(ms...)
	}
	return func() { s.boot(ms...) }
}

// revertedDisks may take the store back with them, if it takes all.
func (s *storm) revertedDisks(d dice) func() {
	all, then := s.machinesOf(s.production), pick(d, s.past...)
	ms := d.some(all)
	s.powerOff(pick(d, ms, all)...)
	s.remember()
	if s.revert(then.disks, ms...); len(ms) == len(all) && s.second != nil && d.percent(50) {
		s.restore(s.store, then.store)
	}
	if d.percent(30) {
		s.asFiles(ms...)
	}
	s.boot(ms...)
	return func() { s.boot(all...) }
}

// lateMount starts members on another directory than their own: an empty mount point, one with an old
// copy, or a mistyped one. Only a ledger can tell the last two.
func (s *storm) lateMount(d dice) func() {
	ms, hasLedger := d.some(s.members()), s.production.store != nil
	if hasLedger && d.percent(35) {
		s.mistype(ms...)
		return func() { s.correctDataDir(ms...) }
	}
	s.powerOff(ms...)
	if s.unmount(ms...); hasLedger && d.percent(35) {
		s.leaveCopy(pick(d, s.past...).disks, ms...)
	}
	s.boot(ms...)
	return func() { s.mount(ms...) }
}

func (s *storm) clonedDisks(d dice) func() {
	var copies []*machine
	if d.percent(50) {
		copies = []*machine{s.bootClone(pick(d, s.members()...))}
	} else {
		copies = s.bootDuplicates(pick(d, s.past...).disks, d.percent(50))
	}
	return func() { s.destroy(copies...) }
}

// lostRegion takes the members and the first store. An operator takes over on the standby group.
func (s *storm) lostRegion(d dice) func() {
	ms := s.machinesOf(s.production)
	if s.second == nil {
		s.replace(ms...)
		return nil
	}
	s.setDown(s.store, true)
	s.powerOff(ms...)
	spare := s.standby()[0]
	s.later(d.between(3*time.Second, 15*time.Second), func() error { return s.recover(spare, recovery{fromCopy: true}) })
	return func() {
		s.commands.Wait()
		s.setDown(s.store, false)
		s.boot(ms...)
	}
}

// drill runs on production's store or on a copy of it. Its operator may run recover, and may take
// the refusal's hint to override the veto.
func (s *storm) drill(d dice) func() {
	store, second := s.store, s.second
	if d.percent(50) {
		store, second = s.duplicateStore(), pick(d, nil, s.second)
	}
	m := s.bootDrill(store, second)
	if d.percent(80) {
		s.isolate(m)
	}
	overrides := store != s.store && d.percent(70)
	if d.percent(75) {
		s.later(d.between(2*time.Second, 20*time.Second), func() error {
			r := m.unheard()
			r.overrideVeto = overrides
			return s.recover(m, r)
		})
	}
	return func() {
		s.commands.Wait()
		s.pass(10 * time.Second)
		s.destroy(m)
	}
}

// namesake runs another cluster of the same name. Members may be told of its machine, or be given its store.
func (s *storm) namesake(d dice) func() {
	other, ms := s.bootUnrelated(d.percent(50)), d.some(s.members())
	if d.percent(35) || s.production.store == nil {
		s.mislead(ms, listed, other)
		return func() { s.correctDiscovery(ms...) }
	}
	s.isolate(other)
	s.reconfigure(func(c *config) { c.store = other.store }, ms...)
	return func() { s.reconfigure(func(c *config) { *c = s.production.config }, ms...) }
}

// wrongDiscovery tells some machines that members are gone, mostly across a partition.
func (s *storm) wrongDiscovery(d dice) func() {
	members := s.bestConnectedFirst(d)
	askers := members[:pick(d, 1, 1, 1, len(members)-1)]
	if d.percent(80) {
		s.isolate(askers...)
	}
	s.mislead(askers, pick(d, terminated, omitted), without(members, askers...)...)
	return func() {
		s.correctDiscovery(askers...)
		s.reconnect(askers...)
	}
}

// bestConnectedFirst shuffles the members. Mostly it puts those first whose stores work well,
// because only they can end an epoch.
func (s *storm) bestConnectedFirst(d dice) []*machine {
	ms := d.shuffled(s.members())
	if d.percent(25) {
		return ms
	}
	impaired := slices.DeleteFunc(slices.Clone(ms), func(m *machine) bool {
		return locked(s.world, func() bool { return m.links[s.store] == link{} })
	})
	return append(without(ms, impaired...), impaired...)
}

// stranded returns a member for an operator's command, which is mostly cut off.
func (s *storm) stranded(d dice) (m *machine, undo func()) {
	if m = s.bestConnectedFirst(d)[0]; d.percent(70) {
		s.isolate(m)
	}
	return m, func() { s.reconnect(m) }
}

func (s *storm) operatorRecovers(d dice) func() {
	m, undo := s.stranded(d)
	if s.recovered && m.store == nil { // two clusters would remain, as in a scene of TestService
		return undo
	}
	s.recovered = true
	overrides := d.percent(20)
	s.later(d.between(time.Second, 15*time.Second), func() error {
		r := m.unheard()
		r.overrideVeto = overrides
		return s.recover(m, r)
	})
	return undo
}

func (s *storm) operatorTakesOver(d dice) func() {
	m, undo := s.stranded(d)
	r := recovery{fromCopy: true, overrideVeto: d.percent(30)}
	s.later(d.between(time.Second, 15*time.Second), func() error { return s.recover(m, r) })
	return undo
}

// operatorSwaps often swaps back as well.
func (s *storm) operatorSwaps(d dice) func() {
	if s.second == nil {
		return nil
	}
	for range pick(d, 1, 2, 2) {
		m := pick(d, s.members()...)
		s.later(0, func() error { return s.swapStores(m) })
		s.pass(d.between(time.Second, 6*time.Second))
	}
	return nil
}

func (s *storm) operatorRewinds(d dice) func() {
	m, back := pick(d, s.members()...), d.IntN(10)
	to := locked(s.world, func() int64 { return s.writes[max(0, len(s.writes)-1-back)].revision })
	s.later(0, func() error { return s.rewind(m, to) })
	return nil
}

// operatorPauses may forget to resume.
func (s *storm) operatorPauses(d dice) func() {
	m := pick(d, s.members()...)
	if s.later(0, func() error { return s.pause(m) }); d.percent(30) {
		return nil
	}
	return func() { s.later(0, func() error { return s.resume(m) }) }
}

func (s *storm) operatorRolls(d dice) func() {
	m := pick(d, s.members()...)
	s.later(0, func() error { return s.roll(m) })
	return nil
}
