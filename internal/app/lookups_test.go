package app

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
)

func TestFailedLookups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lost := false
		lookup := func(ctx context.Context, name string) ([]string, error) {
			switch {
			case name == "good.test", name == "lossy.test" && lost:
				return []string{"10.0.0.1"}, nil
			case name == "gone.test":
				return nil, &net.DNSError{IsNotFound: true}
			case name == "lossy.test":
				lost = true
			}
			<-ctx.Done()
			return nil, ctx.Err()
		}
		if err := failedLookups(t.Context(), lookup, []string{"good.test", "lossy.test", "10.0.0.2"}); err != nil {
			t.Error(err)
		}
		err := failedLookups(t.Context(), lookup, []string{"mute.test", "good.test", "gone.test", "mute.test"})
		if err == nil || !strings.Contains(err.Error(), "for gone.test (no such host), mute.test (the resolver does not respond);") {
			t.Errorf("got %v", err)
		}
	})
}
