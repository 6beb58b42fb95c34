package chain

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"time"
)

// Tolerance is how far the state that is restored for a time may be from that time.
const Tolerance = time.Second

// Sighting is what an agent saw of its member's progress, to the millisecond.
type Sighting struct {
	Index    uint64
	Revision int64     // about that after Index; it is only shown
	At       time.Time // by then the entry was committed
	Until    time.Time // until then no later entry was; zero if that is not known
}

// Sightings are ordered by index.
type Sightings []Sighting

// From returns the position of the first sighting of that index or a later one.
func (all Sightings) From(index uint64) int {
	i, _ := slices.BinarySearchFunc(all, index, func(s Sighting, index uint64) int { return cmp.Compare(s.Index, index) })
	return i
}

// Until returns the last time at which nothing after that index is known to have been committed.
func (all Sightings) Until(index uint64) time.Time {
	for _, s := range slices.Backward(all[:all.From(index+1)]) {
		if !s.Until.IsZero() {
			return s.Until
		}
	}
	return time.Time{}
}

// MarshalJSON writes four numbers for each sighting: how much the index, the revision and At have
// grown since the one before, and Until less At. Times are in milliseconds, and At counts from 1970.
func (all Sightings) MarshalJSON() ([]byte, error) {
	rows, last := make([][4]int64, len(all)), Sighting{At: time.UnixMilli(0)}
	for i, s := range all {
		at := s.At.UnixMilli()
		rows[i], last = [4]int64{int64(s.Index - last.Index), s.Revision - last.Revision, at - last.At.UnixMilli(), s.Until.UnixMilli() - at}, s
	}
	return json.Marshal(rows)
}

// UnmarshalJSON reads what MarshalJSON writes.
func (all *Sightings) UnmarshalJSON(text []byte) error {
	var rows [][4]int64
	if err := json.Unmarshal(text, &rows); err != nil {
		return err
	}
	*all = make(Sightings, len(rows))
	last := Sighting{At: time.UnixMilli(0)}
	for i, row := range rows {
		if row[0] < 1 {
			return errors.New("the sightings are not ordered by index")
		}
		at := last.At.UnixMilli() + row[2]
		last = Sighting{last.Index + uint64(row[0]), last.Revision + row[1], time.UnixMilli(at).UTC(), time.UnixMilli(at + row[3]).UTC()}
		(*all)[i] = last
	}
	return nil
}

// Sightings returns what is known of the times of the segment's entries. The last is of its last entry.
func (h Header) Sightings() Sightings {
	end := Sighting{Index: h.Last, Revision: h.LastRevision, At: h.To}
	if len(h.Times) == 0 { // releases up to 0.5.0 did not record since when they had been watching
		end.Until = h.To
		return Sightings{end}
	}
	if h.Times[len(h.Times)-1].Index < h.Last {
		return append(slices.Clip(h.Times), end)
	}
	return h.Times
}
