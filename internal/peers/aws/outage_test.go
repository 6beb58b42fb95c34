//go:build integration

package aws

import (
	"bytes"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/awsproxy"
)

const third = "eu-north-1"

// threeRegions launches 2+2+1 tagged machines, and returns their ids by region.
func (r rig) threeRegions() map[string][]string {
	ids := map[string][]string{}
	for region, n := range map[string]int{home: 2, abroad: 2, third: 1} {
		ids[region] = r.Group(region, "g", n)
		r.tag(region, "etcd", "c", ids[region]...)
	}
	return ids
}

// tolerant is a source of the three regions that goes on without one, and its log.
func (r rig) tolerant() (*Source, *bytes.Buffer) {
	s, log := r.source("aws-tag://etcd=c?regions="+strings.Join([]string{home, abroad, third}, ",")), new(bytes.Buffer)
	s.TolerateOutages(slog.New(slog.NewTextHandler(log, nil)))
	s.outages.grace = time.Hour // however slow this test runs
	return s, log
}

// unproven wants a view of these machines that proves nothing.
func (r rig) unproven(s *Source, ids ...[]string) cluster.View {
	r.Helper()
	v := r.view(s)
	if want := sorted(slices.Concat(ids...)...); !slices.Equal(names(v), want) || v.Authoritative || v.Size != 0 {
		r.Errorf("got %+v; want %v, not authoritative and without a size", v, want)
	}
	return v
}

// Whichever region fails, its machines stay listed and the other regions stay current.
func regionFails(r rig) {
	ids := r.threeRegions()
	s, log := r.tolerant()
	whole := r.view(s)
	if !whole.Authoritative || whole.Size != 5 {
		r.Fatalf("%+v", whole)
	}
	for region := range ids {
		r.Inject(region+":*", awsproxy.Denied)
		for range 2 {
			if v := r.unproven(s, names(whole)); !reflect.DeepEqual(v.Peers, whole.Peers) {
				r.Errorf("without %s: %+v", region, v)
			}
		}
		r.Heal()
		if v := r.view(s); !reflect.DeepEqual(v, whole) {
			r.Errorf("%s is back: %+v", region, v)
		}
	}
	if text := log.String(); strings.Count(text, "discovery fails") != 3 || strings.Count(text, "works again") != 3 {
		r.Errorf("want each outage logged once, and its end:\n%s", text)
	}

	r.Inject(home+":*", awsproxy.Denied)
	more := r.launch(third, "etcd", "c", 1)
	r.unproven(s, names(whole), more)
	fresh, _ := r.tolerant()
	r.unproven(fresh, ids[abroad], ids[third], more)

	r.Inject(abroad+":*", awsproxy.Empty)
	r.Inject(third+":*", awsproxy.Denied)
	r.unknown(s, "AccessDenied") // old answers alone make no view
}

// A region that hangs is given up once another has answered.
func regionHangs(r rig) {
	ids := r.threeRegions()
	s, log := r.tolerant()
	whole := r.view(s)
	r.Inject(home+":*", awsproxy.Hanging)
	r.Inject(abroad+":*", awsproxy.Hanging)
	s.outages.grace = time.Millisecond
	more := r.launch(third, "etcd", "c", 1)
	r.unproven(s, names(whole), more)
	if strings.Count(log.String(), errLate.Error()) != 2 {
		r.Errorf("want %s and %s given up, and %v heard:\n%s", home, abroad, ids[third], log)
	}
}

// A member that only the failing region could tell of is not gone, though the others deny it.
func outageProvesNothing(r rig) {
	ids := r.threeRegions()
	s, _ := r.tolerant()
	s.Ask(ids[home])
	r.Inject(home+":*", awsproxy.Denied)
	for range omissionsNeeded + 1 {
		v := r.unproven(s, ids[abroad], ids[third])
		if left := names(cluster.View{Peers: v.Left}); !slices.Equal(left, sorted(ids[home]...)) {
			r.Errorf("presumed to exist are %v, want %v", left, ids[home])
		}
	}
	for _, id := range ids[home] {
		if was := s.seen[id]; was.ended || was.omissions > 0 {
			r.Errorf("the outage counts against %s: %+v", id, was)
		}
	}
}
