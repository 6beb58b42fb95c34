package app

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/peers"
	"github.com/quorate/quorate/internal/store"
)

func TestMetricsRegions(t *testing.T) {
	for source, want := range map[string][]string{
		"aws-asg://":                  {""},
		"aws-asg://?region=a":         {"a"},
		"aws-tag://k=v?regions=a":     {"a"},
		"aws-tag://k=v?regions=a,b,c": {"a", "b"},
	} {
		if got := metricsRegions(source); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", source, got, want)
		}
	}
}

// tolerantSource records whether it was told to tolerate outages.
type tolerantSource struct {
	peers.Source
	told bool
}

func (s *tolerantSource) TolerateOutages(*slog.Logger) { s.told = true }

func TestOutagesAreToleratedOnlyWithAStore(t *testing.T) {
	for _, st := range []*store.Store{nil, new(store.Store)} {
		var w Wiring
		source := &tolerantSource{}
		w.Parts.Source, w.Parts.Store = source, st
		if w.tolerateOutages(); source.told != (st != nil) {
			t.Errorf("with a store: %t; outages are tolerated: %t", st != nil, source.told)
		}
	}
}
