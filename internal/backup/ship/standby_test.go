package ship

import (
	"testing"
	"time"
)

// pollsDuring writes steadily, and returns how often each member's etcd is asked in a second.
func (w *world) pollsDuring(seconds int) (perSecond [3]int) {
	count := func(sign int) {
		for i, m := range w.nodes {
			perSecond[i] += sign * m.polls
		}
	}
	count(-1)
	for range 10 * seconds {
		w.put(1, 10)
		w.pass(100 * time.Millisecond)
	}
	count(1)
	for i := range perSecond {
		perSecond[i] /= seconds
	}
	return perSecond
}

func TestStandByPollsHalfAsOften(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.pollsDuring(2)
		if got := w.pollsDuring(10); got[0] != 2 || got[1] < 4 || got[2] != 2 || w.shippers() != "b" {
			w.t.Errorf("%q ships, and the polls a second are %v: want b, and 2 for the others", w.shippers(), got)
		}
	})
}

// An upload that hangs is not reported. The next member still takes over after 3 s, at any phase of its polls.
func TestStandByTakesOverInTime(t *testing.T) {
	for phase := time.Duration(0); phase < time.Second; phase += 125 * time.Millisecond {
		inWorld(t, 3, func(w *world) {
			w.put(1, 10)
			w.full()
			w.pass(5*time.Second + phase)
			w.store.slow = 20 * time.Second
			w.put(1, 10)
			w.pass(patience - time.Second)
			if got := w.shippers(); got != "b" {
				w.t.Errorf("phase %s: %q ship too early", phase, got)
			}
			w.pass(time.Second + pollEvery)
			if got := w.shippers(); got != "bc" {
				w.t.Errorf("phase %s: %q ship, want b and c", phase, got)
			}
		})
	}
}

// A member that was down cannot tell when the newest writes were made. It reports a stop only once it has seen them wait.
func TestReturningMemberReportsOnlyARealStop(t *testing.T) {
	for _, upload := range []time.Duration{time.Second, 25 * time.Second} {
		inWorld(t, 3, func(w *world) {
			w.put(1, 10)
			w.full()
			w.pass(5 * time.Second)
			back := w.nodes[2]
			back.down = true
			w.pass(time.Minute)
			w.store.slow = upload
			w.put(1, 10)
			back.down = false
			for waited := pollEvery; waited <= 10*time.Second; waited += pollEvery {
				w.pass(pollEvery)
				says, isStopped := back.Report().Stopped, upload > stoppedAfter && waited >= stoppedAfter
				if says != "" && !isStopped || says == "" && isStopped && waited > stoppedAfter+time.Second {
					w.t.Fatalf("uploads of %s: after %s it says %q", upload, waited, says)
				}
			}
		})
	}
}
