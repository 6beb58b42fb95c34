package backups

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/agent/gossip"
	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/state"
	"github.com/quorate/quorate/internal/cluster"
)

// TestProvenIsRemembered: the newest that anybody has proven is known after a restart,
// and when who has proven it is down: retention lets the others go.
func TestProvenIsRemembered(t *testing.T) {
	file := filepath.Join(t.TempDir(), provenFile)
	a := bare(t, node.Config{}, Parts{})
	heard := gossip.New(a.Node, gossip.Parts{Fence: func(cluster.Report, string) {}, Ledger: state.NewLocal(a.Node, nil), Proven: a.HearProven})
	a.proofs.recall(file)
	heard.Exchange(cluster.Report{Name: "b", PeerURL: "http://b:2380", Proven: "backups/2"})
	heard.Exchange(cluster.Report{Name: "c", PeerURL: "http://c:2380", Proven: "backups/1"})
	if err := a.proofs.note(file); err != nil {
		t.Fatal(err)
	}
	var next proofs
	next.recall(file)
	if keys := a.proofs.provenAnywhere(&node.Snapshot{}); !slices.Contains(keys, "backups/2") || next.ProvenKey() != "backups/2" {
		t.Errorf("b is down, and known are %v; after a restart %q", keys, next.ProvenKey())
	}
}

// TestDamageStands: what a proof has found lasts until a newer backup was restored,
// whoever did that; that an older one was good is no news.
func TestDamageStands(t *testing.T) {
	var p proofs
	p.restored("backups/2")
	if p.readable("backups/3"); p.ProvenKey() != "backups/2" {
		t.Errorf("%s was only restored, and counts as proven", p.ProvenKey())
	}
	if p.isDamaged() {
		t.Error("damaged, and nobody has found anything")
	}
	p.spoil("backups/2")
	for _, row := range []struct {
		heard string
		want  bool
	}{{"backups/1", true}, {"backups/2", true}, {"backups/3", false}} {
		if p.restored(row.heard); p.isDamaged() != row.want {
			t.Errorf("%s was restored: damaged %v", row.heard, p.isDamaged())
		}
	}
}

// TestWrongClock: a backup that was proven or found bad while a clock was years ahead
// hides none that comes after it.
func TestWrongClock(t *testing.T) {
	const ahead, after = "backups/0000000001/20360310T123000Z-9-000000000000000a.json", "backups/0000000001/20260310T123000Z-10-000000000000000a.json"
	var p proofs
	p.restored(ahead)
	p.spoil(ahead)
	p.restored(after)
	if p.ProvenKey() != after || p.isDamaged() {
		t.Errorf("proven is %s, damaged %v", p.ProvenKey(), p.isDamaged())
	}
	if p.restored(ahead); p.ProvenKey() != after {
		t.Errorf("another that remembers the older one changes it to %s", p.ProvenKey())
	}
}
