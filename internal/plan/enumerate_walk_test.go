package plan

import (
	"iter"
	"maps"
	"reflect"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

// every yields one part, counted from 0, of every stride-th observation, with its number.
// An observation is valid only until the next one.
func (s space) every(stride, part, parts int) iter.Seq2[int, *Observation] {
	if stride == 1 {
		return s.whole(part, parts)
	}
	return func(yield func(int, *Observation) bool) {
		for n, size := part*stride, s.size(); n < size; n += parts * stride {
			if o := s.at(n); !yield(n, &o) {
				return
			}
		}
	}
}

// whole yields one part of all observations. Building an observation costs as much as deciding
// on it, so those that agree on the first axes are built from one copy.
func (s space) whole(part, parts int) iter.Seq2[int, *Observation] {
	head := space{base: s.base} // its observations are dealt out to the parts
	for len(head.axes) < len(s.axes) && head.size() < 20*parts {
		head.axes = s.axes[:len(head.axes)+1]
	}
	return func(yield func(int, *Observation) bool) {
		copies := make([]observationCopy, len(s.axes))
		var walk func(o *Observation, depth, n, weight int) bool
		walk = func(o *Observation, depth, n, weight int) bool {
			if depth == len(s.axes) {
				return yield(n, o)
			}
			answers := s.axes[depth].answers
			for digit, answer := range answers {
				next := copies[depth].of(o)
				answer(next)
				if !walk(next, depth+1, n+digit*weight, weight*len(answers)) {
					return false
				}
			}
			return true
		}
		for n := part; n < head.size(); n += parts {
			if o := head.at(n); !walk(&o, len(head.axes), n, head.size()) {
				return
			}
		}
	}
}

// observationCopy is reusable memory for a copy of an observation.
type observationCopy struct {
	o       Observation
	reports [8]cluster.Report
}

// of copies o, and whatever in it an answer changes in place. TestWholeSpace and judge fail if that is too little.
func (c *observationCopy) of(o *Observation) *Observation {
	c.o = *o
	c.o.Probes = maps.Clone(o.Probes)
	if o.Reports != nil {
		c.o.Reports = append(c.reports[:0], o.Reports...)
	}
	return &c.o
}

func TestWholeSpace(t *testing.T) {
	for _, s := range spaces() {
		for _, part := range []int{0, 7, 31} {
			compared := 0
			for n, o := range s.whole(part, 32) {
				if !reflect.DeepEqual(*o, s.at(n)) {
					t.Fatalf("%s differs from the one that is built anew", s.describe(n))
				}
				if compared++; compared == 100 {
					break
				}
			}
		}
	}
}

func TestPartsCoverTheSpace(t *testing.T) {
	s := spacesNamed("storeless")
	seen := make([]int, s.size())
	for part := range 32 {
		for n := range s.whole(part, 32) {
			seen[n]++
		}
	}
	for n, times := range seen {
		if times != 1 {
			t.Fatalf("%s was yielded %d times", s.describe(n), times)
		}
	}
}
