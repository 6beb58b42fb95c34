package status

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestEachCauseShowsOnce(t *testing.T) {
	s := Status{Nodes: []Node{
		{Name: "a", FailingJobs: []cluster.FailingJob{{Name: "packing", Error: "denied"}, {Name: "pruning", Error: "denied"}}},
		{Name: "b", FailingJobs: []cluster.FailingJob{{Name: "hashing", Error: "slow"}, {Name: "packing", Error: "denied"}}},
	}}
	want := []string{"packing and pruning keep failing on a, b: denied", "hashing keeps failing on b: slow"}
	if got := merge(facts{Status: &s}.failingJobs()).Details; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestFailingJobHidesNoOtherCode(t *testing.T) {
	s := Status{State: Healthy}
	if s.Degrade(CodeJobFailing, "job"); s.State != Degraded || !s.HealthyButForJobs() {
		t.Errorf("got %+v", s)
	}
	if s.Degrade(CodeTLSRejected, "TLS"); s.Code != CodeTLSRejected || s.HealthyButForJobs() {
		t.Errorf("got %+v", s)
	}
}
