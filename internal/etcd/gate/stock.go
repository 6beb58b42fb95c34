package gate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/quorate/quorate/internal/etcd/metrics"
)

// Stock is an etcd without a gate: its clients are held from outside.
type Stock struct {
	// Deafen keeps it from hearing its clients until release, or for HoldLimit.
	// Who calls it is still heard, by the connections that he has.
	Deafen func(context.Context) (release func(), err error)
	// Metrics are the member's, as Prometheus reads them.
	Metrics func(context.Context) (io.ReadCloser, error)
	// Leader is whom the member follows; 0: nobody.
	Leader func(context.Context) (uint64, error)
}

// leaderPause parts two looks at whom the member follows.
const leaderPause = 2 * time.Millisecond

// Hold is what the function Hold is for an etcd with a gate.
func (s Stock) Hold(ctx context.Context, leader uint64) (release func(), err error) {
	now, err := s.Leader(ctx)
	switch {
	case err != nil:
		return nil, fmt.Errorf("pausing client requests: %w", err)
	case now != leader:
		return nil, fmt.Errorf("pausing client requests: %w", ErrPassed)
	}
	before, err := s.traffic(ctx) // the connection for it is there from now on
	if err != nil {
		return nil, fmt.Errorf("pausing client requests: %w", err)
	}
	release, err = s.Deafen(ctx)
	if err != nil {
		return nil, fmt.Errorf("pausing client requests: %w", err)
	}
	if err := s.drain(ctx, before); err != nil {
		release()
		return nil, fmt.Errorf("waiting for in-flight requests: %w", err)
	}
	go s.untilPassed(leader, release)
	return release, nil
}

// drain waits until nothing is under way that a hand-over would drop. What was read
// from a connection just before it became deaf may not have begun yet when the
// member is asked: so it must say the same twice.
func (s Stock) drain(ctx context.Context, last traffic) error {
	for {
		now, err := s.traffic(ctx)
		if err != nil {
			return err
		}
		if now.quiet() && now == last {
			return nil
		}
		last = now
	}
}

// untilPassed lets go as soon as the member follows another leader.
func (s Stock) untilPassed(leader uint64, release func()) {
	ctx, cancel := context.WithTimeout(context.Background(), HoldLimit)
	defer cancel()
	defer release()
	for ctx.Err() == nil {
		if now, err := s.Leader(ctx); err == nil && now != leader && now != 0 {
			return
		}
		_ = pause(ctx, leaderPause)
	}
}

// goneAfter is for how long a member whose clients have gone elsewhere must not have
// begun anything, before their connections are closed.
const goneAfter = 100 * time.Millisecond

// TellsTraffic says that there are metrics to go by.
func (s Stock) TellsTraffic(ctx context.Context) bool {
	_, err := s.count(ctx, ends)
	return err == nil
}

// SeeOff returns when nothing is under way any more at a member that stops, but what
// only its client would end, or with an error. From then on its clients lose nothing
// by the end of their connections.
func (s Stock) SeeOff(ctx context.Context) error {
	var last traffic
	for since := time.Now(); ; {
		now, err := s.count(ctx, ends)
		switch {
		case err != nil:
			return fmt.Errorf("waiting for in-flight requests: %w", err)
		case now.begun != now.done || now.begun != last.begun:
			last, since = now, time.Now()
		case time.Since(since) > goneAfter:
			return nil
		}
		if err := pause(ctx, goneAfter/10); err != nil {
			return err
		}
	}
}

func ends(fullMethod string) bool { return !endless[fullMethod] }

func proposes(fullMethod string) bool { return kindOf(fullMethod, nil) == proposal }

// traffic is what a member tells of the requests that a hand-over may drop.
type traffic struct {
	begun, done int64 // since the member's start
	pending     int64 // proposals of its own making, too
}

func (t traffic) quiet() bool { return t.begun == t.done && t.pending == 0 }

func (s Stock) traffic(ctx context.Context) (traffic, error) { return s.count(ctx, proposes) }

// count counts the calls of some methods, named /service/Method.
func (s Stock) count(ctx context.Context, these func(fullMethod string) bool) (traffic, error) {
	r, err := s.Metrics(ctx)
	if err != nil {
		return traffic{}, err
	}
	defer r.Close()
	return readTraffic(r, these)
}

// The metrics that etcd has had since 3.4, at the least.
const (
	begunMetric   = "grpc_server_started_total"
	doneMetric    = "grpc_server_handled_total"
	pendingMetric = "etcd_server_proposals_pending"
)

func readTraffic(r io.Reader, these func(fullMethod string) bool) (t traffic, err error) {
	samples, err := metrics.Read(r, begunMetric, doneMetric, pendingMetric)
	if err != nil {
		return t, err
	}
	sums := map[string]*int64{begunMetric: &t.begun, doneMetric: &t.done, pendingMetric: &t.pending}
	counted := 0
	for _, s := range samples {
		if s.Name == pendingMetric || these("/"+s.Label("grpc_service")+"/"+s.Label("grpc_method")) {
			*sums[s.Name] += s.Value
			counted++
		}
	}
	if counted < len(sums) {
		return t, errors.New("etcd's metrics have no request counters")
	}
	return t, nil
}
