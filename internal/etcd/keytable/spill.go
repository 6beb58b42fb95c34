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
	free map[int64][]int64 // offsets, by slot size
}

// slot rounds a size up to one of four steps between two powers of two.
func slot(size int64) int64 {
	step := int64(1) << max(4, bits.Len64(uint64(size))-3)
	return (size + step - 1) / step * step
}

func (s *spill) write(value []byte) (offset int64, err error) {
	if s.file == nil {
		if s.file, err = scratch.File(s.dir); err != nil {
			return 0, err
		}
		s.free = map[int64][]int64{}
	}
	size := slot(int64(len(value)))
	if free := s.free[size]; len(free) > 0 {
		offset, s.free[size] = free[len(free)-1], free[:len(free)-1]
	} else {
		offset, s.end = s.end, s.end+size
	}
	if _, err := s.file.WriteAt(value, offset); err != nil {
		return 0, fmt.Errorf("writing a temporary file: %w", err)
	}
	return offset, nil
}

func (s *spill) read(offset, size int64) ([]byte, error) {
	value := make([]byte, size)
	if _, err := s.file.ReadAt(value, offset); err != nil {
		return nil, fmt.Errorf("reading a temporary file: %w", err)
	}
	return value, nil
}

// release frees the space of a row's value.
func (s *spill) release(r row) {
	if r.spilled {
		s.free[slot(r.size)] = append(s.free[slot(r.size)], r.place)
	}
}

func (s *spill) close() error {
	if s.file == nil {
		return nil
	}
	return s.file.Close()
}
