//go:build integration

package replay

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/version"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/testutil/tier"
)

// TestExact: a source under load ships its log, and for a sample of its revisions, no two
// the same, what is restored out of the store hashes as the source did; so does the end, with
// its leases, users and roles.
func TestExact(t *testing.T) {
	l := newLoad(version.Version)
	l.writers, l.enough = 64, 60
	n := newNode(t, "1", filepath.Join(t.TempDir(), "source"))
	s := newShipped(t, n)
	root := l.write(t, n, time.Second, func(*clientv3.Client) { s.full(t) })
	last := l.finish(t, n, root)
	s.holds(t, last)
	n.end(9)
	rate := float64(l.made) / l.took.Seconds()
	t.Logf("%d revisions, %.0f a second, %d samples, %d leases", l.end.revision, rate, len(l.samples), len(l.leases))
	later := slices.DeleteFunc(l.samples, func(at sample) bool { return at.revision <= s.after })
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(later), func(i, j int) { later[i], later[j] = later[j], later[i] })
	if len(later) < 100 {
		t.Fatalf("%d samples after revision %d", len(later), s.after)
	}
	for i, at := range later[:tier.Pick(20, 100)] {
		s.restored(t, at, i%10 == 0)
	}
	end := newNode(t, "2", filepath.Join(t.TempDir(), "m"))
	if r, err := s.build(t, Cut{Index: last}, end.target(0)); err != nil || r.Revision != l.end.revision {
		t.Fatalf("built %+v, want revision %d: %v", r, l.end.revision, err)
	}
	l.isServedBy(t, end)
}

// restored compares a revision out of the store with what the source said of it: an
// etcd that serves it is asked, or else its file alone, which is quicker.
func (s *shipped) restored(t *testing.T, at sample, served bool) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "m")
	defer os.RemoveAll(dir)
	n := newNode(t, "3", dir)
	r, err := s.build(t, Cut{Revision: at.revision}, n.target(0))
	if err != nil || r.Revision != at.revision || r.Plan.Segments == 0 {
		t.Fatalf("built %+v, want revision %d: %v", r, at.revision, err)
	}
	if !served {
		a, err := Open(filepath.Join(dir, "member", "snap", "db"))
		if err != nil {
			t.Fatal(err)
		}
		checkHash(t, a, at)
		closeIt(t, a)
		return
	}
	c := n.opened(t)
	defer n.end(9)
	h, err := c.HashKV(t.Context(), n.client, at.revision)
	if err == nil && h.CompactRevision < at.compacted { // the source was compacted further by then
		if _, err = c.Compact(t.Context(), at.compacted, clientv3.WithCompactPhysical()); err == nil {
			h, err = c.HashKV(t.Context(), n.client, at.revision)
		}
	}
	if err != nil || h.Hash != at.hash || h.CompactRevision != at.compacted {
		t.Errorf("lost write, or a wrong one: etcd serves revision %d as %+v, want %+v: %v", at.revision, h, at, err)
	}
}

// checkHash compares a state with what the source said of it. The source may
// have been compacted further by then, which its hash shows.
func checkHash(t *testing.T, a *Applier, s sample) {
	t.Helper()
	_, compacted, err := a.Hash(s.revision)
	if err != nil {
		t.Fatal(err)
	}
	if compacted < s.compacted {
		request := &pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: 1}, Compaction: &pb.CompactionRequest{Revision: s.compacted}}
		data, err := proto.Marshal(request)
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Apply(entryAt(a.Index()+1, data)); err != nil {
			t.Fatal(err)
		}
	}
	hash, compacted, err := a.Hash(s.revision)
	if err != nil || hash != s.hash || compacted != s.compacted {
		t.Errorf("lost write, or a wrong one: at revision %d, compacted to %d: hash %d, want %d compacted to %d: %v", s.revision, compacted, hash, s.hash, s.compacted, err)
	}
}
