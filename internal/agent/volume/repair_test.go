package volume

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// damagedMember is a member of epoch 2 whose named files are truncated.
func damagedMember(t *testing.T, names ...string) (*node.Node, *probe) {
	dir := t.TempDir()
	n := node.New(node.Config{DataDir: dir, Etcd: etcd.Config{DataDir: filepath.Join(dir, "etcd")}, Log: slog.New(slog.DiscardHandler)})
	p := &probe{volume: mounted, id: "original", stamp: cluster.Stamp{Epoch: 2}}
	New(n, p).Observe(withData(2, true))
	errs := []error{os.MkdirAll(n.Path("etcd/member"), 0o700), etcd.WriteStamp(n.Etcd.DataDir, p.stamp), etcd.ReplaceDiskID(dir), etcd.MarkSpent(dir, "e2")}
	for _, name := range names {
		errs = append(errs, os.WriteFile(n.Path(name), []byte(`{"for`), 0o600))
	}
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
	return n, p
}

func TestDamageAtTheStart(t *testing.T) {
	for name, isCopy := range map[string]bool{"disk.json": false, "volume.json": true, "fence.json": true, "fence-copy.json": true} {
		n, p := damagedMember(t, name)
		restart := func(hasQuorum bool) cluster.Disk {
			w := New(n, p)
			if err := w.Lock(); err != nil {
				t.Fatal(err)
			}
			defer w.Unlock()
			return w.Observe(withData(2, hasQuorum))
		}
		if first, second := restart(false), restart(false); first.Copied != isCopy || second.Copied != isCopy {
			t.Errorf("%s: the data counts as a copy: %t, and after a restart: %t", name, first.Copied, second.Copied)
		}
		if restart(true); restart(false).Copied {
			t.Errorf("%s: the doubt outlasts a quorum", name)
		}
		if err := Damage(n.DataDir, []string{n.Path(name)}); err == nil || !strings.Contains(err.Error(), name+".damaged") {
			t.Errorf("%s: status says %v", name, err)
		}
	}
}

func TestRepair(t *testing.T) {
	const stamp = "etcd/" + etcd.StampFile
	for name, tt := range map[string]struct {
		files                    []string
		holds, listed, repairing bool
	}{
		"nothing is damaged":          {nil, true, true, false},
		"the disk ID":                 {[]string{"disk.json"}, true, false, true},
		"the used identities":         {[]string{"spent.json"}, true, false, true},
		"both, without data":          {[]string{"disk.json", "spent.json"}, false, true, false},
		"a listed member's stamp":     {[]string{stamp}, true, true, true},
		"the stamp of an older epoch": {[]string{stamp}, true, false, false},
		"all":                         {[]string{"disk.json", "spent.json", stamp}, true, true, true},
	} {
		n, p := damagedMember(t, tt.files...)
		o := plan.Observation{Self: plan.Self{Name: "a"}, Disk: cluster.Disk{State: cluster.DiskUnread}}
		if o.Ledger.Charter = cluster.Known(cluster.Charter{Epoch: 2}); tt.listed {
			o.Ledger.Checkpoint = cluster.Known(cluster.Checkpoint{Members: []cluster.Member{{ID: 7, Name: "a"}}})
		}
		if !tt.holds {
			_ = os.Remove(n.Path("etcd/member"))
		}
		data := func() (cluster.Disk, bool) {
			return cluster.Disk{State: cluster.DiskData, MemberID: 7, Term: 3}, tt.holds
		}
		if first, again := New(n, p).Repair(o, data), New(n, p).Repair(o, data); first != tt.repairing || again {
			t.Errorf("%s: repaired %t, and then %t", name, first, again)
		}
		if d := etcd.ReadDisk(n.DataDir, n.Etcd.DataDir); tt.repairing && (d.State == cluster.DiskUnread || d.ID == "" || !slices.Contains(d.Spent, "e2")) {
			t.Errorf("%s: %+v", name, d)
		}
	}
}
