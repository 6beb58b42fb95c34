package app

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/slice"
)

const (
	lookupsEvery = 5 * time.Second
	lookupLimit  = 3 * time.Second
)

// watchLookups has status name the nodes' host names that do not resolve. Established connections
// hide a DNS outage until a member restarts, so it makes lookups of its own.
func (w *Wiring) watchLookups(ctx context.Context, a *agent.Agent) {
	hosts, said := []string{w.Config.Host}, false
	for ; ctx.Err() == nil; clock.Pause(ctx, lookupsEvery) {
		if view, known := a.View(); known { // discovery may need DNS too
			hosts = append([]string{w.Config.Host}, slice.Map(slice.Where(view.Peers, cluster.Peer.Alive), func(p cluster.Peer) string { return p.Host })...)
		}
		if err := w.Config.RecordAddress(ctx); err != nil && !said {
			said = true
			w.Parts.Log.Warn("could not record this node's address; retrying", "error", err)
		}
		err := failedLookups(ctx, net.DefaultResolver.LookupHost, hosts)
		if ctx.Err() == nil {
			a.Notice("lookups", err)
		}
	}
}

// failedLookups describes the names among hosts whose lookup fails twice in a row, or returns nil.
func failedLookups(ctx context.Context, lookup func(context.Context, string) ([]string, error), hosts []string) error {
	names := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(hosts))), func(h string) bool { return h == "" || net.ParseIP(h) != nil })
	failures := async.Map(names, func(name string) (failed string) {
		for range 2 {
			limited, cancel := context.WithTimeout(ctx, lookupLimit)
			_, err := lookup(limited, name)
			cancel()
			if err == nil {
				return ""
			}
			failed = name + " (" + lookupFailure(err) + ")"
		}
		return failed
	})
	if failures = slices.DeleteFunc(failures, func(f string) bool { return f == "" }); len(failures) == 0 {
		return nil
	}
	return fmt.Errorf("DNS lookups fail for %s; new connections to these nodes fail too: check the resolver and the records", strings.Join(failures, ", "))
}

// lookupFailure leaves out the port numbers that differ with each attempt.
func lookupFailure(err error) string {
	switch dns, found := errors.AsType[*net.DNSError](err); {
	case found && dns.IsNotFound:
		return "no such host"
	case found && dns.IsTimeout, errors.Is(err, context.DeadlineExceeded):
		return "the resolver does not respond"
	}
	return "the resolver fails"
}
