//go:build integration

package aws

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/peers/pace"
	"github.com/quorate/quorate/internal/testutil/awsproxy"
)

// AWS is asked at most every so often, unless something has happened; and a
// failure is not covered by what was true before it.
func heldAnswers(r rig) {
	r.Group(home, "g", 2)
	s := r.source("aws-asg://g")
	s.held = pace.Fixed(time.Hour, s.look)
	asked := func(want int) {
		r.Helper()
		if n := r.Count("DescribeAutoScalingGroups"); n != want {
			r.Errorf("asked %d times, want %d", n, want)
		}
	}
	r.view(s)
	r.view(s)
	asked(1)
	s.Refresh()
	r.view(s)
	r.view(s)
	asked(2)
	r.Inject("DescribeAutoScalingGroups", awsproxy.Denied) // is not tried again
	r.view(s)
	s.Refresh()
	r.unknown(s, "AccessDenied")
	r.unknown(s, "AccessDenied")
	asked(3)
	r.Heal()
	r.unknown(s, "AccessDenied")
	s.Refresh()
	r.view(s)
	asked(4)
}

// Who hangs costs the caller no more than it has; nobody else waits for that,
// and the next one asks anew.
func hanging(r rig) {
	r.Group(home, "g", 1)
	s := r.source("aws-asg://g")
	s.held = pace.Fixed(time.Hour, s.look)
	r.Inject("DescribeInstances", awsproxy.Hanging)
	ctx, cancel := context.WithCancel(r.Context())
	time.AfterFunc(500*time.Millisecond, cancel)
	if _, err := s.View(ctx); !errors.Is(err, context.Canceled) {
		r.Errorf("got %v, want the caller's cancellation and not the source's own time limit", err)
	}
	r.Heal()
	r.view(s)
}

// late: an API that takes ten seconds, as one that throttles does, is heard.
func late(r rig) {
	r.Group(home, "g", 1)
	s := r.source("aws-asg://g")
	r.Inject("DescribeInstances", awsproxy.Hanging)
	defer time.AfterFunc(10*time.Second, func() { r.Heal() }).Stop()
	r.view(s)
}
