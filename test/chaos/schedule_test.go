//go:build integration

package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// budget is the estimated time of a schedule's rounds, without the final total loss.
const budget = 45 * time.Second

// schedule is a function of the seed alone. The timing of the processes is not.
type schedule struct {
	size   int
	open   bool // --insecure in place of --keys
	rounds []round
}

// round is one fault, with the conditions in which it happens.
type round struct {
	fault
	// order is a permutation of the members, with the leader as 0. Faults hit the first ones.
	order []int
	hold  time.Duration // how long a fault lasts, unless it needs a certain time
	coin  bool          // chooses between a fault's variants
	idle  bool          // clients send nothing
	roll  bool          // the fault hits during a rolling restart

	storeMode faultys3.Mode // for the last storeHits members of order
	storeHits int
	clock     time.Duration // if not zero, the new offset of one member's wall clock
	clockHits int           // its place in order
}

var (
	otherFaults  = slices.Concat(processFaults, diskFaults, networkFaults, epochFaults)
	storeModes   = []faultys3.Mode{faultys3.Fails, faultys3.Hangs, faultys3.Stalls, faultys3.LosesReplies}
	clockOffsets = []time.Duration{2 * time.Second, 90 * time.Second, 26 * time.Hour}
)

// tlsClockOffset is the largest offset with --keys. A certificate is valid from an hour before it
// is issued, so members whose clocks differ by more cannot connect.
const tlsClockOffset = 25 * time.Minute

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

// newSchedule draws a discovery fault, other faults up to the budget, and a total loss.
// Every third seed has five members, every fourth has a rolling restart, and every fifth has no keys.
// One of the other faults is taken in turn, so that consecutive seeds cover them all.
func newSchedule(seed int) schedule {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	s := schedule{size: 3, open: seed%5 == 0}
	if seed%3 == 0 {
		s.size = 5
	}
	draw := func(from []fault) round { return newRound(random, s.size, pick(random, from)) }
	s.rounds = []round{draw(discoveryFaults), newRound(random, s.size, otherFaults[seed%len(otherFaults)])}
	if seed%4 == 0 {
		x := draw(slices.DeleteFunc(slices.Clone(otherFaults), func(f fault) bool { return !f.rolls }))
		x.roll = true
		s.rounds = append(s.rounds, x)
	}
	for x := draw(otherFaults); s.duration()+x.duration()/2 < budget; x = draw(otherFaults) {
		s.rounds = append(s.rounds, x)
	}
	random.Shuffle(len(s.rounds), func(i, j int) { s.rounds[i], s.rounds[j] = s.rounds[j], s.rounds[i] })
	s.rounds = append(s.rounds, newRound(random, s.size, totalLoss))
	for i, x := range s.rounds {
		if !s.open {
			s.rounds[i].clock = max(-tlsClockOffset, min(x.clock, tlsClockOffset))
		}
	}
	return s
}

func newRound(random *rand.Rand, size int, f fault) round {
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	x := round{fault: f, order: random.Perm(size), hold: time.Duration(500+random.IntN(3500)) * time.Millisecond, coin: oneIn(2)}
	x.idle = oneIn(4) || f.tempts && oneIn(3)
	switch {
	case f.outage == anyStoreFault && oneIn(2):
		x.storeMode, x.storeHits = pick(random, storeModes), pick(random, []int{1, size/2 + 1, size, size})
	case f.outage == oneStoreFault && oneIn(2):
		x.storeMode, x.storeHits = pick(random, storeModes), 1
	}
	if oneIn(3) {
		x.clock, x.clockHits = pick(random, clockOffsets)*pick(random, []time.Duration{-1, 1}), random.IntN(size)
	}
	return x
}

// duration estimates the time until the cluster is healthy again.
func (x round) duration() time.Duration {
	d := time.Duration(x.seconds) * time.Second
	if x.roll {
		d += time.Duration(10+5*len(x.order)) * time.Second
	}
	return d
}

func (s schedule) duration() (d time.Duration) {
	for _, x := range s.rounds {
		d += x.duration()
	}
	return d
}

func (x round) String() string {
	text := fmt.Sprintf("%s (order %v, hold %s, coin %t)", x.name, x.order, x.hold, x.coin)
	if x.idle {
		text += ", idle"
	}
	if x.roll {
		text += ", during a roll"
	}
	if x.storeHits > 0 {
		text += fmt.Sprintf(", the store %s for %d", x.storeMode, x.storeHits)
	}
	if x.clock != 0 {
		text += fmt.Sprintf(", a clock off by %s", x.clock)
	}
	return text
}

func (s schedule) String() string {
	lines := []string{fmt.Sprintf("%d members, --insecure=%t", s.size, s.open)}
	for i, x := range s.rounds {
		lines = append(lines, fmt.Sprintf("%d. %s", i+1, x))
	}
	return strings.Join(lines, "\n")
}
