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
func (pingFunc) TestsBothWays() bool              { return true }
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
		"..":                        {Probes: 9, New: true},
		"ff":                        {Probes: 9, New: true},
		".f":                        {Probes: 9, Late: 4, New: true, Delay: cluster.Timing{Median: 295 * time.Millisecond, High: 295 * time.Millisecond}},
		"..xxx":                     {Probes: 9, Failed: 3},
		"..mmm":                     {Probes: 21, Failed: 3, LargeOnly: true},
		".xx.":                      {Probes: 12, Late: 2, New: true},
		".xxx.":                     {Probes: 10, New: true},
		"....":                      {Probes: 18},
		"....x.":                    {Probes: 24, Late: 1},
		"....xxx.":                  {Probes: 23, New: true},
		".xxn":                      {},
		".f.......................": {Probes: linkWindow},
	} {
		synctest.Test(t, func(t *testing.T) {
			var l linkLog
			for _, r := range story {
				l.round(t.Context(), thorough, rounds[r][0], rounds[r][1])
			}
			if got := l.link(); got != want {
				t.Errorf("%s: got %+v, want %+v", story, got, want)
			}
		})
	}
}

// A process that runs for a twentieth of each period is found late, whatever the period.
func TestDelayOfAThrottledProcess(t *testing.T) {
	for _, period := range []time.Duration{100, 200, 250, 400, 500, 1000} {
		period *= time.Millisecond
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			throttled := pingFunc(func(ctx context.Context) error {
				if phase := time.Since(began) % period; phase > period/20 {
					return responds(period - phase)(ctx)
				}
				return nil
			})
			var l linkLog
			var sum time.Duration
			const rounds = 400
			for i := range rounds {
				l.round(t.Context(), effort{small: 4}, throttled, throttled)
				if delay := l.link().Delay; i < delayWindow-1 && delay.Low > 0 {
					t.Fatalf("%d rounds make it slow", i+1)
				}
				sum += l.link().Delay.Median
				time.Sleep(l.pause())
			}
			if mean := sum / rounds; mean < period/4 {
				t.Errorf("period %s: the delay is only %s", period, mean)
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

// cleanTrio is what member self sees of three voters with clean links, of which 2 leads.
func cleanTrio(self cluster.MemberID) plan.Observation {
	o := plan.Observation{Disk: cluster.Disk{MemberID: self}, Etcd: cluster.Known(cluster.EtcdState{Leader: 2})}
	for id := cluster.MemberID(1); id <= 3; id++ {
		o.Local = append(o.Local, cluster.Member{ID: id})
		care := cluster.Care{Links: []cluster.Link{{Member: 1, Probes: 20}, {Member: 2, Probes: 20}, {Member: 3, Probes: 20}}}
		if id == self {
			o.Care.Own = care
		} else {
			o.Reports = append(o.Reports, cluster.Report{Disk: cluster.Disk{MemberID: id}, Etcd: o.Etcd.Value(), Care: care})
		}
	}
	return o
}

func TestOneEndSendsLargeProbes(t *testing.T) {
	for _, link := range [][2]cluster.MemberID{{1, 2}, {3, 2}, {1, 3}} {
		one, other := effortFor(cleanTrio(link[0]), link[1], true), effortFor(cleanTrio(link[1]), link[0], true)
		if one != (effort{1, true}) || other != (effort{1, false}) {
			t.Errorf("link %v: its ends send %+v and %+v", link, one, other)
		}
		if !effortFor(cleanTrio(link[1]), link[0], false).large {
			t.Errorf("link %v: with jumbo frames, one direction is not tested", link)
		}
	}
}

func TestDoubtMakesProbesThorough(t *testing.T) {
	for name, change := range map[string]func(*plan.Observation){
		"a late probe elsewhere":  func(o *plan.Observation) { o.Reports[0].Care.Links[2].Late = 1 },
		"a failed probe":          func(o *plan.Observation) { o.Care.Own.Links[2].Failed = 1 },
		"a silent agent":          func(o *plan.Observation) { o.Reports = o.Reports[1:] },
		"an agent without probes": func(o *plan.Observation) { o.Reports[0].Care.Links = nil },
		"another leader":          func(o *plan.Observation) { o.Reports[0].Etcd.Leader = 1 },
	} {
		o := cleanTrio(2)
		if change(&o); effortFor(o, 1, true) != thorough {
			t.Errorf("%s: the leader sends %+v", name, effortFor(o, 1, true))
		}
	}
}
