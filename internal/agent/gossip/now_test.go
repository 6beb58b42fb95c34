package gossip

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestNowFollowsMostClocks(t *testing.T) {
	const s = time.Second
	for _, row := range []struct {
		others    []time.Duration
		age, want time.Duration
	}{
		{nil, 0, 0},
		{[]time.Duration{60 * s}, 0, 0},
		{[]time.Duration{60 * s, 0}, 0, 0},
		{[]time.Duration{60 * s, -60 * s}, 0, 0},
		{[]time.Duration{60 * s, 61 * s}, 30 * s, 60 * s},
		{[]time.Duration{-60 * s, -61 * s}, 0, -60 * s},
		{[]time.Duration{60 * s, 60 * s, 0}, 0, 0},
		{[]time.Duration{s / 2, s / 2}, 0, 0},
		{[]time.Duration{60 * s, 60 * s}, clockLasts, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			gs := &Gossip{heard: map[string]*contact{"never heard": {}}}
			for i, skew := range row.others {
				gs.heard[fmt.Sprint(i)] = &contact{clockAt: time.Now(), clock: time.Now().Add(skew).Round(0)}
			}
			time.Sleep(row.age)
			if got := time.Until(gs.Now()); got != row.want {
				t.Errorf("%v after %s: %s, want %s", row.others, row.age, got, row.want)
			}
		})
	}
}
