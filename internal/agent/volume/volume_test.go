package volume

import (
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

type probe struct {
	volume cluster.Volume
	id     string
	stamp  cluster.Stamp
}

func (p *probe) Volume(string) cluster.Volume { return p.volume }
func (p *probe) FileID(string) string         { return p.id }
func (p *probe) Stamp(string) cluster.Stamp   { return p.stamp }

var (
	mounted   = cluster.Volume{Path: "/data/etcd", Mount: "/data", Inner: "/etcd"}
	unmounted = cluster.Volume{Path: "/data/etcd", Mount: "/", Inner: "/data/etcd"}
	empty     = plan.Observation{Self: plan.Self{Name: "a"}, Disk: cluster.Disk{State: cluster.DiskEmpty, ID: "root"}}
)

func withData(e cluster.Epoch, hasQuorum bool) plan.Observation {
	return plan.Observation{Disk: cluster.Disk{State: cluster.DiskData, ID: "volume", Stamp: &cluster.Stamp{Epoch: e}},
		Etcd: cluster.Known(cluster.EtcdState{Healthy: hasQuorum})}
}

func TestVolumeNotMounted(t *testing.T) {
	n, p, listed := node.New(node.Config{DataDir: t.TempDir()}), &probe{volume: unmounted}, empty
	listed.Ledger.Checkpoint = cluster.Known(cluster.Checkpoint{Volumes: map[string]cluster.Volume{"a": mounted}})
	pod := listed
	pod.Settings.Pods = true
	if New(n, p).Observe(empty).State != cluster.DiskEmpty || New(n, p).Observe(pod).State != cluster.DiskEmpty {
		t.Error("a new machine or a pod waits for a volume")
	}
	if d := New(n, p).Observe(listed); d.State != cluster.DiskUnread || !strings.Contains(d.Detail, "touch "+n.Path(waiverFile)) {
		t.Errorf("a member's directory is %q: %s", d.State, d.Detail)
	}
	w := New(n, p)
	if w.Observe(empty).State != cluster.DiskUnread {
		t.Error("it counts as empty once the member is replaced")
	}
	old := withData(1, false)
	old.Disk.Damage = "a bad page"
	if d := w.Observe(old); d.State != cluster.DiskUnread || d.Stamp != nil || d.Damage != "" {
		t.Errorf("an old copy beneath the mount point counts as the member's data: %+v", d)
	}
	p.volume = mounted
	if w.Observe(withData(1, false)); !w.Replaced() {
		t.Error("the agent does not start again on the volume")
	}
	p.volume = unmounted
	if New(n, &probe{volume: mounted}).Observe(listed).State != cluster.DiskEmpty {
		t.Error("an empty replacement does not count as empty")
	}
	if err := os.WriteFile(n.Path(waiverFile), nil, 0o600); err != nil || New(n, p).Observe(listed).State != cluster.DiskEmpty {
		t.Errorf("the command in the status does not work: %v", err)
	}
}

func TestEmptyVolumeIsMounted(t *testing.T) {
	p, listed := &probe{volume: unmounted}, empty
	listed.Ledger.Checkpoint = cluster.Known(cluster.Checkpoint{Volumes: map[string]cluster.Volume{"a": mounted}})
	w := New(node.New(node.Config{DataDir: t.TempDir()}), p)
	w.Observe(listed)
	if w.Observe(listed); w.Replaced() {
		t.Error("the agent starts again while it waits")
	}
	p.volume = mounted
	if w.Observe(listed); !w.Replaced() {
		t.Error("the agent keeps its lock on the hidden directory")
	}
}

// The copy has the same disk ID, and etcd has started on it while the store was down.
func TestVolumeIsMountedOverItsCopy(t *testing.T) {
	p := &probe{id: "beneath"}
	w := New(node.New(node.Config{DataDir: t.TempDir()}), p)
	w.Observe(withData(1, true))
	p.id = "volume"
	if w.Observe(withData(1, true)); !w.Replaced() {
		t.Error("etcd keeps running on the hidden copy")
	}
}

// The end of a wait restarts the agent, which must not then wait again.
func TestLedgerEndsTheWait(t *testing.T) {
	n, p, listed := node.New(node.Config{DataDir: t.TempDir()}), &probe{volume: unmounted}, empty
	for _, v := range []cluster.Volume{mounted, unmounted} {
		listed.Ledger.Checkpoint = cluster.Known(cluster.Checkpoint{Volumes: map[string]cluster.Volume{"a": v}})
		New(n, p).Observe(listed)
	}
	if d := New(n, p).Observe(empty); d.State != cluster.DiskEmpty {
		t.Errorf("it waits: %s", d.Detail)
	}
}

func TestWaiverCountsOnce(t *testing.T) {
	n := node.New(node.Config{DataDir: t.TempDir()})
	w := New(n, &probe{volume: unmounted})
	for range 2 {
		if err := os.WriteFile(n.Path(waiverFile), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		for i, o := range []plan.Observation{empty, withData(1, false), withData(1, true)} {
			w.Observe(o)
			if _, err := os.Stat(n.Path(waiverFile)); (err == nil) != (i < 2) {
				t.Errorf("after round %d: %v", i, err)
			}
		}
	}
}

func TestCopiedFiles(t *testing.T) {
	n := node.New(node.Config{DataDir: t.TempDir()})
	for i, step := range []struct {
		id     string
		sees   plan.Observation
		copied bool
	}{
		{"original", withData(1, false), false}, // as after an upgrade
		{"copy", withData(1, false), true},
		{"copy", withData(1, false), true},
		{"", withData(1, true), false},
		{"original", withData(1, true), false},
		{"copy", withData(1, true), false},
		{"copy", withData(1, false), false},
		{"another", withData(2, false), false},
	} {
		w := New(n, &probe{id: step.id})
		if d := w.Observe(step.sees); d.Copied != step.copied || w.Replaced() {
			t.Errorf("start %d: copied is %t, replaced %t", i, d.Copied, w.Replaced())
		}
	}
}

// Only member/ was moved, and the agent writes the stamp again.
func TestDataWithoutStamp(t *testing.T) {
	bare := withData(1, false)
	bare.Self.Name, bare.Disk.Stamp, bare.Disk.MemberID, bare.Disk.Term = "a", nil, 1, 2
	listed := bare
	listed.Ledger.Charter = cluster.Known(cluster.Charter{Epoch: 1})
	listed.Ledger.Checkpoint = cluster.Known(cluster.Checkpoint{Members: []cluster.Member{{ID: 1, Name: "a"}}})
	for _, sameDirectory := range []bool{false, true} {
		n, p := node.New(node.Config{DataDir: t.TempDir()}), &probe{id: "x"}
		if sameDirectory {
			New(n, p).Observe(withData(1, true))
		}
		w := New(n, p)
		w.Observe(bare)
		w.Observe(listed)
		if d := New(n, p).Observe(withData(1, false)); d.Copied == sameDirectory {
			t.Errorf("in the same data directory: %t, copied: %t", sameDirectory, d.Copied)
		}
	}
}

// A hostPath or local volume lies below a disk that its node mounts late.
func TestPodsDiskNotMounted(t *testing.T) {
	inPod := func(o plan.Observation, claim string) plan.Observation {
		if o.Self.Name, o.Settings.Pods = "a", true; claim != "" {
			o.View = cluster.Known(cluster.View{Peers: []cluster.Peer{{Name: "a", Claim: claim}}})
		}
		return o
	}
	n, p := node.New(node.Config{DataDir: t.TempDir()}), &probe{volume: mounted}
	w := New(n, p)
	w.Observe(inPod(withData(1, true), ""))
	recorded := w.Observe(inPod(withData(1, true), "first")).Volume
	if d := New(n, p).Observe(inPod(withData(1, true), "")); d.Volume != recorded || d.State != cluster.DiskData {
		t.Errorf("after a restart without the API: %+v, want data on %+v", d, recorded)
	}

	n, p.volume.Inner = node.New(node.Config{DataDir: t.TempDir()}), "/mnt/disk/etcd"
	listed := empty
	listed.Ledger.Checkpoint = cluster.Known(cluster.Checkpoint{Volumes: map[string]cluster.Volume{"a": recorded}})
	for _, c := range []struct{ claim, want string }{{"", "Kubernetes API"}, {"first", "not mounted on its node"}, {"second", ""}} {
		if d := New(n, p).Observe(inPod(listed, c.claim)); !strings.Contains(d.Detail, c.want) || (d.State == cluster.DiskEmpty) != (c.want == "") {
			t.Errorf("claim %q: the directory is %q: %s", c.claim, d.State, d.Detail)
		}
	}
}

func TestVolumeWithoutDataIsMountedOverAMember(t *testing.T) {
	for _, running := range []bool{true, false} {
		w, before, after := New(node.New(node.Config{DataDir: t.TempDir()}), &probe{}), withData(1, true), empty
		before.Disk.ID, after.Disk.ID, after.Process.Running = "beneath", "volume", running
		w.Observe(before)
		if w.Observe(after); w.Replaced() != running {
			t.Errorf("etcd runs: %t; the agent starts again: %t", running, w.Replaced())
		}
	}
}
