package recovery

import (
	"errors"
	"testing"
)

func TestFirstFatal(t *testing.T) {
	crash, full := errors.New("crash"), errors.New("the disk is full")
	const applied = 5
	for last := uint64(applied); last < 40; last++ {
		for fatal := uint64(1); fatal <= last+1; fatal++ { // up to applied, etcd crashes without any entry
			tried := map[uint64]bool{}
			got, err := firstFatal(applied, last, crash, func(end uint64) error {
				if tried[end] = true; end >= fatal {
					return crash
				}
				return nil
			})
			want := fatal
			if fatal <= applied || fatal > last {
				want = 0
			}
			if got != want || err != nil || len(tried) > 12 || want > 0 && !(tried[want] && tried[want-1]) {
				t.Errorf("entry %d of %d: found %d after trying %v: %v", fatal, last, got, tried, err)
			}
		}
	}
	got, err := firstFatal(applied, 9, crash, func(end uint64) error { return map[bool]error{true: crash, false: full}[end == 9] })
	if got != 0 || !errors.Is(err, full) {
		t.Errorf("with a failing trial: %d, %v", got, err)
	}
}
