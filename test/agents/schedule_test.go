//go:build integration

package agents

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	firstSeed = flag.Uint64("agents.seed", 1, "the seed of the first random schedule")
	schedules = flag.Int("agents.schedules", 20, "how many random schedules to play")

	alwaysLasting = flag.Bool("agents.lasting", false, "play the second phase in every schedule, not only in those with an even seed")
	alwaysPaced   = flag.Bool("agents.paced", false, "play lasting slowness as the second phase of every schedule, not only of one in four")
)

// TestSchedules plays random schedules, and logs what they came to.
func TestSchedules(t *testing.T) {
	t.Parallel()
	sum := summary{counts: map[string]int{}, began: time.Now()}
	t.Cleanup(func() { t.Log(&sum) })
	for seed := *firstSeed; seed < *firstSeed+uint64(*schedules); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			var s storm
			var endured bool
			w := playIn(t, randomSetup(seed), func(w *world) {
				s.world = w
				if s.play(seed); seed%2 == 0 && !*alwaysPaced || *alwaysLasting {
					w.finish()
					endured = s.endure(seed)
				} else if seed%4 == 1 || *alwaysPaced {
					w.finish()
					endured = s.endurePace(seed)
				}
			})
			if sum.add(w, endured); w.failure != nil {
				t.Errorf("seed %d: %s (faults: %s)\n%s\nto play it again: go test -tags integration ./test/agents -run TestSchedules -agents.seed %[1]d -agents.schedules 1 -count 10",
					seed, w.failure, strings.Join(s.played, ", "), w.trace)
			}
		})
	}
}

// summary counts the outcomes of schedules, and how many needed each limit.
type summary struct {
	mu     sync.Mutex
	began  time.Time
	played int
	counts map[string]int
}

func (s *summary) add(w *world, endured bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch s.played++; {
	case w.failure != nil:
		s.counts["failed: "+w.failure.rule.String()]++
	case !w.whole:
		s.counts["passed, with a voter missing"]++
	default:
		s.counts["passed"]++
	}
	if endured {
		s.counts["had a second phase"]++
	}
	for l := range w.excused {
		s.counts["excused: "+l.name]++
	}
}

func (s *summary) String() string {
	text := fmt.Sprintf("%d schedules in %s", s.played, time.Since(s.began).Round(time.Second))
	for _, what := range slices.Sorted(maps.Keys(s.counts)) {
		text += fmt.Sprintf("\n%5d %s", s.counts[what], what)
	}
	return text
}
