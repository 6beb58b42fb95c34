package status

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

func TestSlowRequestsNameTheHeaviestClient(t *testing.T) {
	now := time.Now()
	var members []cluster.Member
	var reports []cluster.Report
	for i, name := range []string{"c", "b", "a"} {
		members = append(members, cluster.Member{ID: cluster.MemberID(i + 1), Name: name, ClientURLs: []string{name}})
		reports = append(reports, cluster.Report{Cluster: "x", Name: name, Agent: name, At: now, Keeper: i == 0,
			Etcd: cluster.EtcdState{Running: true, Healthy: true, MemberID: cluster.MemberID(i + 1), Leader: 1}})
	}
	quiet := Summarize("x", 3, reports, members, now)
	for i, r := range reports[:2] {
		reports[i].SlowRequests = &cluster.SlowRequests{Slow: 10, Requests: 50, Bytes: 512 << 10, Heaviest: []cluster.ClientBytes{{Client: r.Name, Bytes: 300 << 10}, {Client: "10.0.0.7", Bytes: 200 << 10}}}
	}
	slow := Summarize("x", 3, reports, members, now)
	const want = "requests are slow on b, c: 20 of 100 took over 100ms in the last 20s; the heaviest client there is 10.0.0.7, with 400 KiB of 1.0 MiB; see `quorate top`"
	if slow.SlowRequests != want {
		t.Errorf("got %q", slow.SlowRequests)
	}
	if slow.SlowRequests = ""; quiet.State != Healthy || !reflect.DeepEqual(slow, quiet) {
		t.Errorf("slow requests changed more than the sentence:\n%+v\n%+v", quiet, slow)
	}
	for member, want := range map[cluster.MemberID]string{2: "requests are slow on b: ", 3: ""} {
		reports[0].Care.Ails = []cluster.Ailment{{Member: member, Kind: plan.SlowVoter}}
		if got := Summarize("x", 3, reports, members, now).SlowRequests; !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("member %d is slow: got %q, want only its own clients", member, got)
		}
	}
	reports[0].Care.Ails, reports[1].SlowRequests = nil, nil
	reports[0].SlowRequests.Heaviest = []cluster.ClientBytes{{Client: "10.0.0.7", Bytes: 254}}
	if got := Summarize("x", 3, reports, members, now).SlowRequests; !strings.Contains(got, "no client there is heavy") {
		t.Errorf("beside a light client: %q", got)
	}
	for i := range reports {
		reports[i].Etcd.Healthy = false
	}
	if s := Summarize("x", 3, reports, members, now); s.SlowRequests != "" {
		t.Errorf("without quorum: %s", s.SlowRequests)
	}
}
