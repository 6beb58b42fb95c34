package maintenance

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/cluster"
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
		"..":                               {Probes: 7},
		"ff":                               {Probes: 7},
		".f":                               {Probes: 7, Late: 3},
		"..xxx":                            {Probes: 7, Failed: 3},
		"..mmm":                            {Probes: 16, Failed: 3, LargeOnly: true},
		".xx.":                             {Probes: 10, Late: 2},
		".xxx.":                            {Probes: 8},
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
