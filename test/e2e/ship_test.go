//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/testutil/tier"
)

// loadedRate is the lowest average of writes per second that counts as load. Only the
// long tier demands it, because other tiers share the machine between tests.
const loadedRate = 1000

// TestShippedWhenAllIsLost: under load every process is killed at once, and
// every disk is gone. What the store holds of the raft log is all that was
// acknowledged, but for what the metric said was not stored yet;
// the metric has told the truth; and what the agents make of it is the
// cluster, with its leases, users and roles.
func TestShippedWhenAllIsLost(t *testing.T) {
	t.Parallel()
	r := withAuth(t)
	r.flags = append(r.flags, "--backup-interval", "1h")
	a, b, c := r.trio()
	hosts := []*host{a, b, c}
	startAll(a, b, c)
	r.voters(40*time.Second, "a", "b", "c")
	r.put(r.client("a"), "first", "1")
	r.ships(40*time.Second, hosts...)
	// A hash cannot be compared if a compaction follows in its own segment, and the traffic compacts.
	quiet := r.client("a")
	r.eventually(20*time.Second, "a segment carries a hash", func() error {
		r.put(quiet, "first", "1")
		r.awaitShipped(quiet)
		if r.shipped(1).checks == 0 {
			return errors.New("none does")
		}
		return nil
	})
	var all []*journal
	writes, spent := 0, time.Duration(0)
	for round := range 3 {
		j := r.traffic(loadWriters, "a", "b", "c")
		all = append(all, j)
		if round == 0 {
			r.written(j, 2000)
			r.enableAuth(r.client("a"))
		}
		r.written(j, tier.Pick(3000, 8000))
		writes, spent = writes+j.count(), spent+time.Since(j.began)
		t.Logf("round %d: %.0f writes/s", round, j.rate())
		if round < 2 { // it settles, and everything is there
			j.end()
			r.allStored(hosts...)
			s := r.shipped(1)
			if n, _ := s.lacking(j); n > 0 || s.chains != 1 {
				t.Errorf("at rest %d of %d writes are not stored, in %d chains", n, len(j.acked), s.chains)
			}
		}
	}
	last := all[2]
	said := r.allowances(hosts...)
	killed := time.Now()
	for _, h := range hosts {
		h.signal(syscall.SIGKILL)
		h.killEtcd()
	}
	took := time.Since(killed)
	for _, h := range hosts {
		h.wipe()
		if _, err := os.Stat(h.dataDir()); err == nil {
			t.Error("a disk is left")
		}
	}
	last.end()
	if rate := float64(writes) / spent.Seconds(); tier.Long && rate < loadedRate {
		t.Errorf("%.0f writes/s on average, want at least %d", rate, loadedRate)
	}
	s := r.shipped(1)
	n, first := s.lacking(last)
	lost := time.Duration(0)
	if n > 0 {
		lost = killed.Sub(first)
	}
	t.Logf("%d writes in %s; %d of the last %d were not shipped, of the last %s; the metric said %v; killing took %s; %d entries, %d segments, %d bytes, %d hashes",
		writes, spent, n, len(last.acked), lost, said, took, len(s.entries), s.end.Number, s.bytes, s.checks)
	if s.chains != 1 || s.checks == 0 {
		t.Errorf("%d chains with %d hashes", s.chains, s.checks)
	}
	r.wantAllowed(said, killed, lost)
	r.wantHashes(t, s, all...)

	startAll(a, b, c)
	r.voters(120*time.Second, "a", "b", "c")
	if charter := r.inEpoch(2, "a", "b", "c"); charter.Seed.Kind != cluster.SeedBackup || charter.Seed.Log.Number != s.end.Number || charter.Seed.Log.Index != s.end.Index {
		t.Errorf("seed %+v, want the log's end %+v", charter.Seed, s.end)
	}
	if !regexp.MustCompile(`replayed the log.*checked_revision=[1-9]`).MatchString(a.log()) {
		t.Error("the replay was held against no hash")
	}
	root := r.asRoot("a", "b", "c")
	changes := 0
	by := killed.Add(-time.Second - lost.Truncate(time.Second)) // not to the moment: a lease is granted before its key is put
	for _, j := range all {
		changes += j.wantAuth(t, r, by, "a", "b", "c")
		j.wantKeys(t, r, root, by)
		j.wantLeases(t, root, by)
	}
	if changes < 5 {
		t.Errorf("only %d changes of users and roles", changes)
	}
}

// written waits until so many writes are acknowledged, and some seconds are over.
func (r *rig) written(j *journal, n int) {
	r.t.Helper()
	r.eventually(120*time.Second, "much is written", func() error {
		if time.Since(j.began) < 5*time.Second || j.count() < n {
			return fmt.Errorf("%d writes", j.count())
		}
		return nil
	})
}

// allStored waits until every host says that nothing is unshipped.
func (r *rig) allStored(hosts ...*host) {
	r.t.Helper()
	r.eventually(30*time.Second, "all is stored", func() error {
		for _, h := range hosts {
			if age, ok := h.unshipped(); !ok || age > 0 {
				return fmt.Errorf("%s: %.1f s", h.name, age)
			}
		}
		return nil
	})
}

// wantHashes restores to some of the moments at which a member said the hash of
// its keys, and wants that hash.
func (r *rig) wantHashes(t *testing.T, s shipped, all ...*journal) {
	t.Helper()
	compared := 0
	for _, j := range all {
		rand.Shuffle(len(j.hashes), func(i, k int) { j.hashes[i], j.hashes[k] = j.hashes[k], j.hashes[i] })
		for _, want := range j.hashes[:min(len(j.hashes), 6/len(all))] {
			if want.Revision <= s.end.Revision && r.comparesHash(t, want) {
				compared++
			}
		}
	}
	if compared < 2 {
		t.Errorf("only %d hashes were compared", compared)
	}
}

// comparesHash restores to a revision and wants the hash that a member said. It is false
// when the two cannot be compared: the member compacted while it hashed.
func (r *rig) comparesHash(t *testing.T, want chain.HashKV) bool {
	t.Helper()
	to := filepath.Join(t.TempDir(), "m")
	r.does("restore", "--store", r.store, "--cluster", "test", "--at", strconv.FormatInt(want.Revision, 10), "--bump", "0", "--to", to)
	db, err := replay.Open(filepath.Join(to, "member", "snap", "db"))
	must(t, err)
	hash, compact, err := db.Hash(want.Revision)
	must(t, err)
	must(t, db.Close())
	if compact != want.Compact {
		return false
	}
	if hash != want.Hash {
		t.Errorf("lost write: at revision %d, compacted at %d, the hash is %d, and was %d", want.Revision, compact, hash, want.Hash)
	}
	return true
}

// TestShippingSurvives: under load the leader's etcd, the agent that ships, the
// shipper's machine and another are killed, each at least once, in a random order. The
// chain has no hole and no index with two entries, it is one chain, it agrees with every
// member's own log, and at rest it holds every acknowledged write; what is restored of it
// hashes as the members did.
func TestShippingSurvives(t *testing.T) {
	t.Parallel()
	r := withAuth(t)
	r.flags = append(r.flags, "--backup-interval", "1h")
	a, b, c := r.trio()
	hosts := []*host{a, b, c}
	startAll(a, b, c)
	r.voters(40*time.Second, "a", "b", "c")
	r.ships(40*time.Second, hosts...)
	r.beginChain(r.client("a"))
	j := r.traffic(loadWriters/4, "a", "b", "c")
	seed := tier.Pick(1, uint64(time.Now().UnixNano()))
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	r.more(j, 500)
	r.enableAuth(r.client("a"))
	for _, what := range random.Perm(tier.Pick(4, 6)) {
		if what >= 4 {
			what = random.IntN(4)
		}
		switch what {
		case 0:
			r.killLeadingEtcd("a", "b", "c")
		case 1:
			h := r.shipper(hosts...)
			t.Logf("the agent of %s, which ships, is killed", h.name)
			h.killAgent()
			r.more(j, 200)
			h.start()
		default:
			h := hosts[random.IntN(3)]
			if what == 2 {
				h = r.shipper(hosts...)
			}
			t.Logf("%s crashes", h.name)
			h.crash()
			r.more(j, 200)
			h.start()
		}
		r.voters(60*time.Second, "a", "b", "c")
		r.more(j, 300)
	}
	j.end()
	end := r.lastWord(j, "a")
	r.allStored(hosts...)
	s := r.shipped(1)
	if n, _ := s.lacking(j); n > 0 || s.chains != 1 {
		t.Errorf("%d of %d writes are not stored, in %d chains", n, len(j.acked), s.chains)
	}
	same := 0
	for _, h := range hosts {
		same += s.compare(t, h)
	}
	if same < 1000 {
		t.Errorf("only %d entries were compared", same)
	}
	t.Logf("%d writes, %d entries, %d segments, %d compared", len(j.acked), len(s.entries), s.end.Number, same)
	r.wantHashes(t, s, j)
	if !r.comparesHash(t, end) {
		t.Error("the hash of the end was not compared")
	}
}

// more waits until so many more writes are acknowledged.
func (r *rig) more(j *journal, n int) {
	r.t.Helper()
	until := j.count() + n
	r.eventually(60*time.Second, "more is written", func() error {
		if j.count() < until {
			return fmt.Errorf("%d of %d", j.count(), until)
		}
		return nil
	})
}

// killLeadingEtcd kills the etcd that leads, by its own word, and waits for the next.
func (r *rig) killLeadingEtcd(names ...string) {
	r.t.Helper()
	c := r.asRoot(names...)
	r.eventually(20*time.Second, "the leader's etcd is killed", func() error {
		h := r.leader(names...)
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		now, err := c.Status(ctx, h.url(2379))
		if err != nil || now.Leader != now.Header.MemberId {
			return fmt.Errorf("%s does not lead: %+v, %w", h.name, now, err)
		}
		r.t.Logf("the etcd of %s, which leads, is killed", h.name)
		pid := h.etcdPID()
		h.killEtcd()
		h.restarted(pid)
		return nil
	})
}

// lastWord puts one more key, once nobody else writes, and is the hash from then.
func (r *rig) lastWord(j *journal, name string) chain.HashKV {
	r.t.Helper()
	c, key := r.asRoot(name), "the last word"
	r.put(c, key, "")
	j.ack(key)
	ctx, cancel := context.WithTimeout(r.t.Context(), 10*time.Second)
	defer cancel()
	got, err := c.Get(ctx, key)
	must(r.t, err)
	h, err := c.HashKV(ctx, c.Endpoints()[0], got.Kvs[0].ModRevision)
	must(r.t, err)
	return chain.HashKV{Revision: got.Kvs[0].ModRevision, Compact: h.CompactRevision, Hash: h.Hash}
}

// shipper is whose turn it is.
func (r *rig) shipper(hosts ...*host) (found *host) {
	r.t.Helper()
	r.eventually(30*time.Second, "somebody ships", func() error {
		for _, h := range hosts {
			if rep, err := h.report(); err == nil && rep.Log != nil && rep.Log.Shipping {
				found = h
				return nil
			}
		}
		return errors.New("nobody does")
	})
	return found
}

// compare holds what is stored against a member's own log, and says how many
// entries both have. Where the leader sent the member a snapshot in place of
// entries, as it does after a fast writer's long absence, the log goes on after it.
func (s *shipped) compare(t *testing.T, h *host) (n int) {
	t.Helper()
	dir := filepath.Join(h.dataDir(), "etcd", "member", "wal")
	next := uint64(1)
	log, err := raftlog.Open(dir, next)
	must(t, err)
	defer func() { log.Close() }()
	for {
		some, err := log.Read(context.Background(), raftlog.Applied{}, 1<<20)
		if at := snapshotAfter(t, dir, next); errors.Is(err, raftlog.ErrGap) && at > 0 {
			t.Logf("%s got a snapshot of index %d in place of entry %d", h.name, at, next)
			next = at + 1
			log.Close()
			log, err = raftlog.Open(dir, next)
			must(t, err)
			continue
		}
		must(t, err)
		if len(some) == 0 {
			return n
		}
		for _, e := range some {
			next = e.GetIndex() + 1
			if stored := s.entries[e.GetIndex()]; stored != nil {
				if n++; !proto.Equal(stored, e) {
					t.Errorf("%s has %v, stored is %v", h.name, e, stored)
				}
			}
		}
	}
}

// snapshotAfter is the index of the first snapshot in a member's log that holds
// the entry of the given index: 0 when there is none.
func snapshotAfter(t *testing.T, dir string, index uint64) uint64 {
	t.Helper()
	snaps, err := wal.ValidSnapshotEntries(zap.NewNop(), dir)
	must(t, err)
	for _, s := range snaps {
		if s.GetIndex() >= index {
			return s.GetIndex()
		}
	}
	return 0
}
