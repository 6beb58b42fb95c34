package agents

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/sys/clock"
)

// A seed fixes the setup, the faults, their times and whom they hit. It does not fix elections or
// the order of goroutines, so two runs of one seed can differ.

// dice is one source of random choices. Each fault has its own, so that what it finds in the world
// does not change the faults after it.
type dice struct{ *rand.Rand }

func newDice(seed, stream uint64) dice { return dice{rand.New(rand.NewPCG(seed, stream))} }

func (d dice) percent(p int) bool { return d.IntN(100) < p }

// upTo returns a duration below the limit, more often a short one.
func (d dice) upTo(limit time.Duration) time.Duration {
	return time.Duration(d.Float64() * d.Float64() * float64(limit)).Round(time.Millisecond)
}

func (d dice) between(low, high time.Duration) time.Duration {
	return low + time.Duration(d.Int64N(int64(high-low))).Round(time.Millisecond)
}

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }

// some returns one of the machines, a majority, or all.
func (d dice) some(ms []*machine) []*machine {
	return d.shuffled(ms)[:pick(d, 1, len(ms)/2+1, len(ms))]
}

func (d dice) shuffled(ms []*machine) []*machine {
	ms = slices.Clone(ms)
	d.Shuffle(len(ms), func(i, j int) { ms[i], ms[j] = ms[j], ms[i] })
	return ms
}

// randomSetup is the first part of a seed's schedule.
func randomSetup(seed uint64) setup {
	d := newDice(seed, 0)
	s := setup{twoStores: d.percent(65), static: d.percent(15), idle: d.percent(35)}
	s.onEC2 = !s.static && seed%4 == 0
	if d.percent(7) {
		s.size = 5
	}
	if d.percent(15) {
		s.foundingWait = 30 * time.Second
	}
	d = newDice(seed, 3)
	if n := d.IntN(100); n < 10 {
		s.size = 1
	} else if n < 13 {
		s.size = 5
	}
	s.noStore, s.logins = d.percent(10), d.percent(50)
	s.twoStores, s.signed = s.twoStores && !s.noStore, d.percent(50) && !s.noStore
	s.ca, s.othersCA = pick(d, "", "", noTLS), pick(d, "", "other", "other", noTLS)
	return s
}

// storm is a schedule under way.
type storm struct {
	*world
	past      []moment
	commands  sync.WaitGroup
	played    []string // the names of its faults
	recovered bool     // an operator has chosen a survivor
}

// moment is what a nightly backup of the whole site would hold.
type moment struct {
	disks images
	store contents
}

// play sets some lasting conditions, and then plays two to four faults. Each of those lasts for up
// to 45 s, and most overlap.
func (s *storm) play(seed uint64) {
	d, variation := newDice(seed, 1), newDice(seed, 4)
	type repair struct {
		at time.Time
		do func()
	}
	var repairs []repair
	passUntil := func(t time.Time) {
		slices.SortStableFunc(repairs, func(a, b repair) int { return a.at.Compare(b.at) })
		for ; len(repairs) > 0 && !repairs[0].at.After(t); repairs = repairs[1:] {
			s.pass(time.Until(repairs[0].at))
			repairs[0].do()
		}
		s.pass(time.Until(t))
	}
	s.remember()
	s.impose(d, conditions)
	s.impose(variation, lastingHindrances)
	end := time.Now()
	for range 2 + d.IntN(3) {
		f, own, pause, lasts := s.vary(variation, drawFault(d, faults)), newDice(d.Uint64(), 2), d.upTo(30*time.Second), d.between(time.Second, 45*time.Second)
		passUntil(time.Now().Add(pause))
		s.announce(f)
		if undo := f.begin(s, own); undo != nil {
			repairs = append(repairs, repair{time.Now().Add(lasts), undo})
		}
		if until := time.Now().Add(lasts); until.After(end) {
			end = until
		}
	}
	passUntil(end)
	s.commands.Wait()
}

func (s *storm) impose(d dice, conditions []fault) {
	for _, c := range conditions {
		if own := newDice(d.Uint64(), 2); d.percent(c.weight) && s.applies(c) {
			s.announce(c)
			c.begin(s, own)
		}
	}
}

func (s *storm) announce(f fault) {
	s.note(nil, "FAULT: %s", f.name)
	s.played = append(s.played, f.name)
}

func (s *storm) remember() {
	s.past = append(s.past, moment{s.image(s.machinesOf(s.production)...), s.copyOf(s.store)})
}

// members returns the machines of the group that runs the newest cluster, with its leader first.
func (s *storm) members() []*machine {
	g := s.production
	s.with(func() {
		for _, b := range s.beginnings {
			if s.ofProduction(b) && b.by.g.role <= standby {
				g = b.by.g
			}
		}
	})
	return s.byLead(g)
}

// standby returns the standby group's machines, and boots them if there are none.
func (s *storm) standby() []*machine {
	if ms := slices.DeleteFunc(s.all(), func(m *machine) bool { return m.g.role != standby }); len(ms) > 0 {
		return ms
	}
	return s.bootStandby(s.production.size)
}

// later has an operator act after a while, and try again twice if the command fails.
func (s *storm) later(after time.Duration, command func() error) {
	s.commands.Add(1)
	s.work.Go(func() {
		defer s.commands.Done()
		for range 3 {
			if clock.Sleep(s.ctx, after) != nil || command() == nil {
				return
			}
			after = 5 * time.Second
		}
	})
}
