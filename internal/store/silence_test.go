package store

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// choosy fails the reads of some keys.
type choosy struct {
	Backend
	fails func(key string) bool
}

func (c choosy) Open(_ context.Context, key string) (io.ReadCloser, error) {
	if c.fails(key) {
		return nil, errors.New("refused")
	}
	return io.NopCloser(strings.NewReader("x")), nil
}

func TestUnreadableObject(t *testing.T) {
	for name, row := range map[string]struct {
		pause time.Duration // between two reads
		fails func(key string, read int) bool
		want  bool
	}{
		"one object":              {time.Second, func(key string, _ int) bool { return key == "c/a" }, true},
		"the whole store":         {time.Second, func(string, int) bool { return true }, false},
		"it is read now and then": {time.Minute, func(key string, read int) bool { return key == "c/a" && read%4 > 0 }, false},
		"for a moment":            {100 * time.Millisecond, func(key string, _ int) bool { return key == "c/a" }, false},
		"right after an outage":   {time.Second, func(key string, read int) bool { return key == "c/a" || read < 27 }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			read, got := 0, false
			s := &Store{base: "c/", back: choosy{fails: func(key string) bool { return row.fails(key, read) }}, slots: make(slots, 3), tally: newTally()}
			for ; read < 30; read++ {
				_, _ = s.Read(t.Context(), "b")
				_, err := s.Read(t.Context(), "a")
				got = got || errors.Is(err, ErrUnreadable)
				time.Sleep(row.pause)
			}
			if got != row.want {
				t.Errorf("%s: unreadable is %v", name, got)
			}
		})
	}
}
