package cluster

import (
	"fmt"
	"testing"
	"time"
)

func TestMergeShortenings(t *testing.T) {
	now := time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC)
	made := func(store string, hoursAgo int, lost time.Duration, journalled bool) Shortening {
		return Shortening{Store: store, At: now.Add(-time.Duration(hoursAgo) * time.Hour), Lost: lost, Journalled: journalled}
	}
	own := []Shortening{made("a", 40, time.Hour, false), made("a", 30, time.Hour, false), made("a", 5, time.Hour, false), made("a", 4, 0, false)}
	heard := []Shortening{made("a", 30, time.Hour, true), made("a", 5, time.Hour, true), made("b", 3, 0, false), made("a", 2, 0, false), made("c", 25, 0, false)}
	var got []string
	for _, s := range MergeShortenings(now, own, heard) {
		got = append(got, fmt.Sprintf("%s %v %t", s.Store, now.Sub(s.At).Hours(), s.AwaitsJournal()))
	}
	if want := "[a 40 true a 5 false b 3 false a 2 false]"; fmt.Sprint(got) != want {
		t.Errorf("got  %v\nwant %s", got, want)
	}
}
