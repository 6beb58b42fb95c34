package chain

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Part is consecutive segments in a listing: a single one, those of a pack, or a stretch that
// was not listed.
type Part struct {
	First, Last uint64
	Size        int64     // in bytes; an estimate unless the part is a whole object
	At          time.Time // the store's time
	Pack        string    // the pack's key, or ""
	unlisted    bool      // some of its segments may be missing
}

func (p Part) len() uint64 { return p.Last - p.First + 1 }

func (p Part) holds(number uint64) bool { return p.First <= number && number <= p.Last }

// between clips a part that overlaps those numbers.
func (p Part) between(from, to uint64) Part {
	whole := p.len()
	p.First, p.Last = max(p.First, from), min(p.Last, to)
	if p.len() < whole {
		p.Size = p.Size / int64(whole) * int64(p.len())
	}
	return p
}

// Chain is one chain in a listing. The first segments may have been pruned; a number that is
// missing later is a loss. The middle of a long chain counts as present until Exact or Runs lists it.
type Chain struct {
	Epoch  cluster.Epoch
	Number int

	loose []Part // unpacked, in order
	packs []Part // in the order of First; they may overlap each other and loose
}

func (c Chain) id() id { return id{c.Epoch, c.Number} }

// Key is where a segment of the chain is stored until it is packed.
func (c Chain) Key(number uint64) string { return Key(c.Epoch, c.Number, number) }

// History returns the history that the chain belongs to.
func (c Chain) History() cluster.History { return cluster.HistoryOf(c.Number) }

// Packs returns the chain's packs, oldest first.
func (c Chain) Packs() []Part { return slices.Clone(c.packs) }

// First is the lowest number, or 0 if there is none.
func (c Chain) First() uint64 {
	for p := range c.Parts() {
		return p.First
	}
	return 0
}

// Last is the greatest number, whatever is missing before it.
func (c Chain) Last() uint64 { return c.lastPart().Last }

// StoredAt is the store's time of the object that holds the last segment.
func (c Chain) StoredAt() time.Time { return c.lastPart().At }

// EndsInPack reports that a whole chain has lost its end, because the last segment is never packed.
func (c Chain) EndsInPack() bool { return c.lastPart().Pack != "" }

func (c Chain) lastPart() (last Part) {
	if n := len(c.loose); n > 0 {
		last = c.loose[n-1]
	}
	for _, p := range c.packs {
		if p.Last > last.Last {
			last = p
		}
	}
	return last
}

// Parts yields the packs and the unpacked segments in the order of First. They may overlap.
func (c Chain) Parts() iter.Seq[Part] {
	return func(yield func(Part) bool) {
		for loose, packs := c.loose, c.packs; len(loose)+len(packs) > 0; {
			next := &loose
			if len(loose) == 0 || len(packs) > 0 && packs[0].First <= loose[0].First {
				next = &packs
			}
			if !yield((*next)[0]) {
				return
			}
			*next = (*next)[1:]
		}
	}
}

// spans are stretches without a hole, in order.
type spans []Part

func (s spans) with(p Part) spans {
	if len(s) == 0 || p.First > s[len(s)-1].Last+1 {
		return append(s, Part{First: p.First, Last: p.Last, Size: p.Size, At: p.At})
	}
	if last := &s[len(s)-1]; p.Last > last.Last {
		last.Size += p.between(last.Last+1, p.Last).Size
		last.Last, last.At = p.Last, p.At
	}
	return s
}

func (s spans) len() int { return int(slice.Sum(s, Part.len)) }

// at returns the number of the segment at a position, which is below len.
func (s spans) at(position int) uint64 {
	for ; position >= int(s[0].len()); s = s[1:] {
		position -= int(s[0].len())
	}
	return s[0].First + uint64(position)
}

// lacks returns the first number of p that s does not hold.
func (s spans) lacks(p Part) (uint64, bool) {
	i := sort.Search(len(s), func(i int) bool { return s[i].Last >= p.First })
	if i == len(s) || s[i].First > p.First {
		return p.First, true
	}
	return s[i].Last + 1, s[i].Last < p.Last
}

func (c Chain) spans() (all spans) {
	for p := range c.Parts() {
		all = all.with(p)
	}
	return all
}

// Len is the number of segments.
func (c Chain) Len() int { return c.spans().len() }

// Size is about how many bytes the segments take.
func (c Chain) Size() int64 { return slice.Sum(c.spans(), func(p Part) int64 { return p.Size }) }

// Numbers yields the segments' numbers, oldest first.
func (c Chain) Numbers() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for _, p := range c.spans() {
			for n := p.First; n <= p.Last; n++ {
				if !yield(n) {
					return
				}
			}
		}
	}
}

// Backward yields the segments' numbers, newest first.
func (c Chain) Backward() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for _, p := range slices.Backward(c.spans()) {
			for i := range p.len() {
				if !yield(p.Last - i) {
					return
				}
			}
		}
	}
}

// Between returns the segments with the numbers from from to to. The result may be empty.
func (c Chain) Between(from, to uint64) Chain {
	clip := func(parts []Part) []Part {
		within := slice.Where(parts, func(p Part) bool { return from <= to && p.Last >= from && p.First <= to })
		return slice.Map(within, func(p Part) Part { return p.between(from, to) })
	}
	c.loose, c.packs = clip(c.loose), clip(c.packs)
	return c
}

// After returns the segments after a number.
func (c Chain) After(number uint64) Chain { return c.Between(number+1, math.MaxUint64) }

// Newest returns the last n segments, where n is at least 1.
func (c Chain) Newest(n int) Chain {
	all := c.spans()
	if all.len() <= n {
		return c
	}
	return c.After(all.at(all.len()-n) - 1)
}

// Missing is the first number after First that is known to be missing though a later one is there.
func (c Chain) Missing() (uint64, bool) {
	if all := c.spans(); len(all) > 1 {
		return all[0].Last + 1, true
	}
	return 0, false
}

// MissingBefore is the first of the numbers that are known to be missing right before one,
// where an earlier segment is there.
func (c Chain) MissingBefore(number uint64) (uint64, bool) {
	for _, p := range slices.Backward(c.spans()) {
		if p.First < number {
			return p.Last + 1, p.Last+1 < number
		}
	}
	return 0, false
}

func (c Chain) isExact() bool {
	return !slices.ContainsFunc(c.loose, func(p Part) bool { return p.unlisted })
}

func byFirst(a, b Part) int {
	return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Pack, b.Pack))
}
