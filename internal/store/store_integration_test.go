//go:build integration

package store_test

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/moto"
	"github.com/quorate/quorate/internal/testutil/storetest"
)

func TestS3(t *testing.T) {
	moto.Bucket(t, moto.Start(t), "suite")
	storetest.Run(t, func(t *testing.T) *store.Store { return fresh(t, "s3://suite?prefix=a/b") })
	wantProbe(t, fresh(t, "s3://suite"), nil)
}

// wantProbe repeats the probe on a real server, and expects the same result each time.
func wantProbe(t *testing.T, s *store.Store, want error) {
	t.Helper()
	for range 5 {
		if err := probe(t, s); !errors.Is(err, want) {
			t.Errorf("the probe: %v, want %v", err, want)
		}
	}
	if left, err := s.List(t.Context(), ""); err != nil || len(left) > 0 {
		t.Errorf("the probe left %v: %v", left, err)
	}
}
