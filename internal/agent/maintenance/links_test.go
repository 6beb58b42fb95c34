package maintenance

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

type pingFunc func(context.Context) error

func (f pingFunc) Ping(ctx context.Context) error { return f(ctx) }
func (pingFunc) Close()                           {}

func responds(after time.Duration) pingFunc {
	return func(ctx context.Context) error {
		select {
		case <-time.After(after):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func TestLinkLog(t *testing.T) {
	near, far, never := responds(time.Millisecond), responds(300*time.Millisecond), responds(time.Hour)
	unresolved := pingFunc(func(context.Context) error { return &net.DNSError{} })
	// Each letter is a round, with what its small and large probes meet.
	rounds := map[rune][2]Pinger{'.': {near, near}, 'f': {far, far}, 'x': {never, never}, 'm': {near, never}, 'n': {unresolved, unresolved}}
	for story, want := range map[string]cluster.Link{
		"..":                               {Probes: 7, New: true},
		"ff":                               {Probes: 7, New: true},
		".f":                               {Probes: 7, Late: 3, New: true},
		"..xxx":                            {Probes: 7, Failed: 3},
		"..mmm":                            {Probes: 16, Failed: 3, LargeOnly: true},
		".xx.":                             {Probes: 10, Late: 2, New: true},
		".xxx.":                            {Probes: 8, New: true},
		"....":                             {Probes: 14},
		"....x.":                           {Probes: 19, Late: 1},
		"....xxx.":                         {Probes: 18, New: true},
		".xxn":                             {},
		".f..............................": {Probes: linkWindow},
	} {
		synctest.Test(t, func(t *testing.T) {
			var l linkLog
			for _, r := range story {
				l.round(t.Context(), rounds[r][0], rounds[r][1])
			}
			if got := l.link(); got != want {
				t.Errorf("%s: got %+v, want %+v", story, got, want)
			}
		})
	}
}

func TestSnapshotExplainsLateness(t *testing.T) {
	for catching, moves := range map[cluster.CatchUp]bool{{}: false, {Bytes: 1}: true, {Bytes: 1, Whole: true}: false} {
		if got := snapshotMoves(plan.Observation{Reports: []cluster.Report{{Care: cluster.Care{Catching: catching}}}}); got != moves {
			t.Errorf("%+v: moves %t", catching, got)
		}
	}
	l := linkLog{took: []time.Duration{time.Second, time.Millisecond, time.Second}}
	l.forgetLateness()
	if l.add(time.Second); l.link().Late != 1 {
		t.Errorf("only the last probe is late: %+v", l.link())
	}
}
