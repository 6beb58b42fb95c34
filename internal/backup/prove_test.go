package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/etcd"
)

// The hash of a proven backup is the living cluster's at that revision, though
// that has gone on and compacted since; a key that differs shows.
func TestProve(t *testing.T) {
	n := newNode(t, "live", "127.0.0.86")
	n.start(t, "--initial-cluster="+initialCluster(n))
	c := n.connect(t)
	awaitServing(t, c)
	live := etcd.Dial(n.client, etcd.TLSFiles{}, etcd.Credentials{})
	defer live.Close()
	write := func(from, to int) {
		t.Helper()
		for i := from; i < to; i++ {
			_, err := c.Put(t.Context(), fmt.Sprint("k", i%50), fmt.Sprint("v", i))
			if err == nil && i%7 == 0 {
				_, err = c.Delete(t.Context(), fmt.Sprint("k", i%50))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	compact := func(rev int64) {
		t.Helper()
		if _, err := c.Compact(t.Context(), rev, clientv3.WithCompactPhysical()); err != nil {
			t.Fatal(err)
		}
	}
	write(0, 200)
	compact(100)
	st := Sealed(newStore(t), seal.New(keysIn(t)))
	b := mustTake(t, st, liveSource{c}, metaAt(1, testNow))
	write(200, 300)
	prove := func(compact, at int64) Proof {
		t.Helper()
		scratch := filepath.Join(t.TempDir(), "scratch")
		if err := os.MkdirAll(filepath.Join(scratch, "left", "over"), 0o700); err != nil {
			t.Fatal(err)
		}
		p, err := proveFrom(t.Context(), st, Trial{Backup: b, Etcd: etcdCommand(t), Scratch: scratch, Compact: compact, Revision: at})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(scratch); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the scratch directory stays: %v", err)
		}
		return p
	}
	same := func(p Proof) {
		t.Helper()
		want, err := live.HashKV(t.Context(), p.Revision)
		if err != nil || want != (etcd.Hash{Revision: p.Revision, Compact: p.Compact, Hash: p.Hash}) || p.Revision != b.Revision || p.Key != b.Key || p.Took <= 0 {
			t.Errorf("proof %+v, the cluster says %+v, %v", p, want, err)
		}
	}
	same(prove(0, 0))
	compact(180)
	same(prove(180, 0))
	if p := prove(50, 0); p.Compact != 100 { // it was compacted farther itself
		t.Errorf("proof %+v", p)
	}
	if p := prove(b.Revision+10, b.Revision+10); p.Compact != 100 { // beyond its end
		t.Errorf("proof %+v", p)
	}
	older := b
	older.Revision -= 20
	at := b.Revision - 10 // the cluster told its hash there, and the log goes on
	want, err := live.HashKV(t.Context(), at)
	p, proveErr := proveFrom(t.Context(), st, Trial{Backup: older, Etcd: etcdCommand(t), Scratch: filepath.Join(t.TempDir(), "s"), Compact: want.Compact, Revision: at})
	if err != nil || proveErr != nil || want != (etcd.Hash{Revision: p.Revision, Compact: p.Compact, Hash: p.Hash}) {
		t.Errorf("proof %+v, %v; the cluster says %+v, %v", p, proveErr, want, err)
	}
	promised := b
	promised.Revision++
	if _, err := proveFrom(t.Context(), st, Trial{Backup: promised, Etcd: etcdCommand(t), Scratch: filepath.Join(t.TempDir(), "s")}); !errors.Is(err, ErrDamaged) {
		t.Errorf("one that promises more: %v", err)
	}
	huge := b
	huge.Size = 1 << 60
	if _, err := proveFrom(t.Context(), st, Trial{Backup: huge, Etcd: etcdCommand(t), Scratch: filepath.Join(t.TempDir(), "s")}); !errors.Is(err, ErrNoRoom) || errors.Is(err, ErrDamaged) {
		t.Errorf("one that has no room: %v", err)
	}
}

// A lease that runs out while the copy is served, as it does where that takes long,
// adds a revision that the cluster has not: it does not count.
func TestProveWhereALeaseRunsOut(t *testing.T) {
	n := newNode(t, "live", "127.0.0.86")
	n.start(t, "--initial-cluster="+initialCluster(n))
	c := n.connect(t)
	awaitServing(t, c)
	lease, err := c.Grant(t.Context(), 5)
	if err == nil {
		_, err = c.Put(t.Context(), "short", "lived", clientv3.WithLease(lease.ID))
	}
	if err != nil {
		t.Fatal(err)
	}
	st := newStore(t)
	b := mustTake(t, st, liveSource{c}, metaAt(1, testNow))
	// Served for seconds where nobody looks, before it is served to us.
	slow := append([]string{"sh", "-c", `timeout 10 "$@" --listen-client-urls=unix://localhost:9; exec "$@"`, "sh"}, etcdCommand(t)...)
	p, err := proveFrom(t.Context(), st, Trial{Backup: b, Etcd: slow, Scratch: filepath.Join(t.TempDir(), "s")})
	if err != nil || p.Revision != b.Revision {
		t.Errorf("proof %+v, %v; the backup ends at %d", p, err, b.Revision)
	}
}

// A database whose manifest is right and whose pages are not is found.
func TestProveOfADamagedDatabase(t *testing.T) {
	st, src := newStore(t), newFakeSource(7, 64<<10)
	b := mustTake(t, st, src, metaAt(1, testNow)) // no database at all
	if err := Verify(t.Context(), st, b); err != nil {
		t.Fatal(err)
	}
	if _, err := proveFrom(t.Context(), st, Trial{Backup: b, Etcd: etcdCommand(t), Scratch: filepath.Join(t.TempDir(), "s")}); !errors.Is(err, ErrDamaged) {
		t.Errorf("nonsense is told as %v", err)
	}
}

// A page can be rotten in the member already that the backup is of: all hashes are
// right, and no etcd opens what is restored.
func TestProveOfARottenPage(t *testing.T) {
	raw, err := os.ReadFile(string(storedDatabase(t, 2000)))
	if err != nil {
		t.Fatal(err)
	}
	src := newFakeSource(7, 0)
	src.db = raw[:len(raw)-sha256.Size]
	page := os.Getpagesize()
	for at := len(src.db) / 2 / page * page; at < len(src.db)*3/4; at += page {
		copy(src.db[at:], "rotten, and for etcd's database a header of no page at all")
	}
	st := newStore(t)
	b := mustTake(t, st, src, metaAt(1, testNow))
	if _, err := proveFrom(t.Context(), st, Trial{Backup: b, Etcd: etcdCommand(t), Scratch: filepath.Join(t.TempDir(), "s")}); !errors.Is(err, ErrDamaged) {
		t.Errorf("it is told as %v", err)
	}
}

// What a proof has left goes, but not while one works there.
func TestSweepProof(t *testing.T) {
	dir, st := t.TempDir(), newStore(t)
	scratch := filepath.Join(dir, ProofDir)
	sweep := func(want bool) {
		t.Helper()
		if err := SweepProof(dir); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(scratch); (err == nil) != want {
			t.Errorf("it is there: %v, want %v", err, want)
		}
	}
	sweep(false)
	b := mustTake(t, st, newFakeSource(7, 64<<10), metaAt(1, testNow))
	_, err := proveFrom(t.Context(), st, Trial{Backup: b, Scratch: scratch, Build: func(context.Context, Target) error {
		sweep(true)
		if _, err := proveFrom(t.Context(), st, Trial{Backup: b, Scratch: scratch}); err == nil || errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "another restore test is running") {
			t.Errorf("a second one beside it: %v", err)
		}
		sweep(true)
		return errBroken
	}})
	if !errors.Is(err, errBroken) {
		t.Error(err)
	}
	if err := os.MkdirAll(filepath.Join(scratch, "etcd"), 0o700); err != nil {
		t.Fatal(err)
	}
	sweep(false)
}

// A temporary directory whose path leaves no room for a socket's is as good as another.
func TestProveBelowALongPath(t *testing.T) {
	st := newStore(t)
	b := mustTake(t, st, storedDatabase(t, 10), metaAt(1, testNow))
	scratch, long := filepath.Join(t.TempDir(), "s"), filepath.Join(t.TempDir(), strings.Repeat("deep/", 25))
	if err := os.MkdirAll(long, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", long)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if _, err := proveFrom(ctx, st, Trial{Backup: b, Etcd: etcdCommand(t), Scratch: scratch}); err != nil {
		t.Error(err)
	}
}

// proveFrom is Prove. Without a Build, it restores the snapshot alone from st.
func proveFrom(ctx context.Context, st Store, t Trial) (Proof, error) {
	if t.Build == nil {
		t.Build = func(ctx context.Context, into Target) error { return Restore(ctx, st, t.Backup, into) }
	}
	return Prove(ctx, t)
}
