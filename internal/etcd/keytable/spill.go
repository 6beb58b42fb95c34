package keytable

import (
	"fmt"
	"math/bits"
	"os"

	"github.com/quorate/quorate/internal/sys/scratch"
)

// spill holds the values that were written after the snapshot. It reuses the space of replaced
// values, so the file grows with the live data and not with the log.
type spill struct {
	dir  string
	file *os.File // nil until the first write
	end  int64
	kept int64             // the values of this revision and earlier ones stay
	free map[int64][]int64 // offsets, by slot size
}

// slot rounds a size up to one of four steps between two powers of two.
func slot(size int64) int64 {
	step := int64(1) << max(4, bits.Len64(uint64(size))-3)
	return (size + step - 1) / step * step
}

// write stores a row's value, and sets its place.
func (s *spill) write(r *row, value []byte) (err error) {
	if len(value) == 0 {
		r.place = 0
		return nil
	}
	if s.file == nil {
		if s.file, err = scratch.File(s.dir); err != nil {
			return err
		}
		s.free = map[int64][]int64{}
	}
	size := slot(int64(len(value)))
	if free := s.free[size]; len(free) > 0 {
		r.place, s.free[size] = free[len(free)-1], free[:len(free)-1]
	} else {
		r.place, s.end = s.end, s.end+size
	}
	if _, err := s.file.WriteAt(value, r.place); err != nil {
		return fmt.Errorf("writing a temporary file: %w", err)
	}
	r.spilled = true
	return nil
}

// release frees the space of a row's value.
func (s *spill) release(r row) {
	if r.spilled && r.modified > s.kept {
		s.free[slot(r.size)] = append(s.free[slot(r.size)], r.place)
	}
}

func (s *spill) close() error {
	if s.file == nil {
		return nil
	}
	return s.file.Close()
}
