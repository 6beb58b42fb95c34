package plan

import (
	"reflect"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestStepData(t *testing.T) {
	members := []cluster.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b", ClientURLs: []string{"http://b:2379"}}, {ID: 3, Name: "c"}, {ID: 4, Name: "d", Learner: true}}
	alarms, a, b := []cluster.Alarm{{Member: 2}}, cluster.Peer{Name: "a"}, cluster.Peer{Name: "b"}
	data := cluster.Disk{State: cluster.DiskData, ID: "disk", Damage: "bad page", Stamp: &cluster.Stamp{Epoch: 2}}
	o := Observation{Now: noon, Self: Self{Name: "a"}, Disk: data, Members: cluster.Known(members), Fence: Fence{Newest: cluster.Known(claimOn())},
		Ledger: Ledger{Charter: cluster.Known(cluster.Charter{Epoch: 2})}, View: cluster.Known(cluster.View{Peers: []cluster.Peer{a, b}}),
		Etcd:    cluster.Known(cluster.EtcdState{MemberID: 1, Term: 5, Version: "3.6.14", DBSize: 20, DBInUse: 10, Alarms: alarms}),
		Process: Process{Binaries: Binaries{Named: []cluster.Version{v36, v37}}, LastRun: LastRun{Version: v36}},
		Reports: []cluster.Report{{Name: "b", Agent: "http://b", Etcd: cluster.EtcdState{MemberID: 2, Healthy: true}},
			{Name: "d", Agent: "http://d", Etcd: cluster.EtcdState{MemberID: 4, Healthy: true, Learner: true}}}}
	o.Disk.Spent = []string{"e1"}
	ran := EtcdChoice{Version: v36, Why: "it ran last on this data", Among: o.Process.Binaries}
	for _, c := range [][2]Step{
		{WriteCharter{}, WriteCharter{DiskID: "disk", Permit: Permit{Epoch: 2, Claims: []cluster.ClaimEntry{claimOn()}}}},
		{SeedFromSurvivor{}, SeedFromSurvivor{Etcd: ran}},
		{StartEtcd{State: "resume"}, StartEtcd{State: "resume", Etcd: ran}},
		{WriteStartedMark{}, WriteStartedMark{DiskID: "disk", At: noon}},
		{TakeTurn{}, TakeTurn{Runs: v36, Size: 20}},
		{SetDataAside{}, SetDataAside{At: noon, Damage: "bad page", Disk: &data}},
		{WriteReadyMark{}, WriteReadyMark{At: noon}},
		{WriteCheckpoint{}, WriteCheckpoint{Epoch: 2, Term: 5, At: noon}},
		{PlanRemoval{}, PlanRemoval{At: noon}},
		{RemoveMember{ID: 2}, RemoveMember{ID: 2, Leader: 1, Serving: []Voter{{2, "b", "http://b"}}}},
		{RemoveMember{ID: 4}, RemoveMember{ID: 4, Leader: 1}},
		{TransferLeadership{}, TransferLeadership{Voters: Voters{1, []Voter{{1, "a", ""}, {2, "b", "http://b"}, {3, "c", ""}}}}},
		{CompareHashes{}, CompareHashes{Voters: members[:3], Alarms: alarms, Away: []cluster.MemberID{2, 3}}},
		{Defragment{ID: 2}, Defragment{ID: 2, ClientURL: "http://b:2379"}},
		{Defragment{ID: 3}, Defragment{ID: 3}},
		{DefragmentData{}, DefragmentData{InUse: 10}},
		{HoldMachine{Name: "b"}, HoldMachine{Name: "b", On: Machine{&b, noon}}},
		{ReleaseMachine{Name: "b"}, ReleaseMachine{Name: "b", On: Machine{&b, noon}}},
		{CondemnMachine{Name: "c"}, CondemnMachine{Name: "c", On: Machine{At: noon}}},
		{AnnounceReady{As: cluster.StandsBy}, AnnounceReady{As: cluster.StandsBy, On: Machine{&a, noon}}},
		{AnnounceReady{}, AnnounceReady{On: Machine{&a, noon}}},
	} {
		got := WithStepData(o, Decision{Steps: c[:1]}).Steps[0]
		if !reflect.DeepEqual(got, c[1]) || got.String() != c[0].String() {
			t.Errorf("%s:\n got %#v\nwant %#v", c[0], got, c[1])
		}
	}
}

// A step without its data would fail only when it is taken.
func TestDecisionsCarryStepData(t *testing.T) {
	for _, o := range append(sampled(), house3()) {
		for _, d := range []Decision{Decide(o), Shutdown(o)} {
			if !reflect.DeepEqual(d, WithStepData(o, d)) {
				t.Fatalf("%s lacks data", d)
			}
		}
	}
}

func TestComparisonNamesWhoIsAway(t *testing.T) {
	steps := Decide(house3(hourly, down("c", 0))).Steps
	if len(steps) != 1 || !reflect.DeepEqual(steps[0].(CompareHashes).Away, []cluster.MemberID{id("c")}) {
		t.Errorf("got %#v, want a comparison from which c is away", steps)
	}
}

// TestDefragmentUnless: a defragmentation that relies on a member's last known size carries the limit.
func TestDefragmentUnless(t *testing.T) {
	keeps := func(o *Observation) { o.Settings.Care.CompactKeep = time.Hour }
	compacted := func(o *Observation) {
		o.Care.Compacted = Compacted{Moment: Moment{At: o.Now}, Head: o.Etcd.Value().Revision}
	}
	for name, row := range map[string]struct {
		see  opt
		want int64
	}{
		"a follower":         {and(keeps, db("c", 999, 100)), 900 << 20},
		"the leader":         {and(keeps, db("a", 999, 100)), 900 << 20},
		"after a compaction": {and(keeps, compacted, db("c", 999, 990)), 0},
		"others compact":     {db("c", 999, 100), 0},
	} {
		d := Decide(house3(db("a", 1, 1), db("b", 1, 1), db("c", 1, 1), noSpace("c"), row.see))
		if len(d.Steps) != 1 || d.Steps[0].(Defragment).Unless != row.want {
			t.Errorf("%s: %#v, want a limit of %d", name, d.Steps, row.want)
		}
	}
}
