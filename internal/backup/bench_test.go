//go:build integration

package backup

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// BenchmarkBackup compares a backup of a real etcd into a directory store, plain
// and sealed, with etcdctl snapshot save to a file, in turn: without agents, which
// BenchmarkRecovery has. The processors' time is told of both sides, etcd's own
// apart. QUORATE_BENCH_MIB is how much data there is, 1024 by default.
func BenchmarkBackup(b *testing.B) {
	etcdctl := etcdbin.Etcdctl(b, etcdbin.V37)
	n := seeded(b, benchMiB(b))
	c := n.connect(b)
	awaitServing(b, c)
	st, err := store.Open(b.Context(), "file://"+b.TempDir(), "c")
	if err != nil {
		b.Fatal(err)
	}
	sealed := Sealed(st, seal.New(keysIn(b)))
	src := Beside(liveSource{c}, filepath.Join(n.dir, "member", "snap", "db"))
	for b.Loop() {
		var theirs, plain, secret []usage
		var taken cluster.Backup
		for range restorePairs {
			theirs = append(theirs, n.used(func() {
				file := filepath.Join(b.TempDir(), "snap.db")
				command(b, etcdctl, "--endpoints="+n.client, "--command-timeout=10m", "snapshot", "save", file)
				discard(b, file)
			}))
			plain = append(plain, n.used(func() { taken = takeAndDiscard(b, st, src) }))
			secret = append(secret, n.used(func() { takeAndDiscard(b, sealed, src) }))
		}
		etcdctl, ours := middle(theirs), middle(plain)
		b.ReportMetric(etcdctl.took.Seconds()/ours.took.Seconds(), "speed-ratio")
		b.ReportMetric(etcdctl.took.Seconds()/middle(secret).took.Seconds(), "speed-ratio-sealed")
		b.ReportMetric(float64(taken.Size>>20)/ours.took.Seconds(), "MB/s-quorate")
		b.ReportMetric(float64(taken.Size>>20)/etcdctl.took.Seconds(), "MB/s-etcdctl")
		b.Logf("%d MB stored as %d MB\netcdctl %v\nquorate %v\nsealed  %v", taken.Size>>20, taken.StoredSize>>20, theirs, plain, secret)
	}
}

// benchMiB is how much data there is in a benchmark, as 1 KiB values.
func benchMiB(b *testing.B) int {
	mib, err := strconv.Atoi(cmp.Or(os.Getenv("QUORATE_BENCH_MIB"), "1024"))
	if err != nil {
		b.Fatal(err)
	}
	return mib
}

// seeded is a running etcd with so many MiB of 1 KiB values.
func seeded(b *testing.B, mib int) *node {
	st, err := store.Open(b.Context(), "file://"+b.TempDir(), "c")
	if err != nil {
		b.Fatal(err)
	}
	taken, err := new(Live).Take(b.Context(), storedDatabase(b, mib<<10), st, metaAt(1, testNow))
	if err != nil {
		b.Fatal(err)
	}
	n := newNode(b, "old", "127.0.0.84")
	into := n.target([]*node{n})
	if err := Restore(b.Context(), st, taken, into); err != nil {
		b.Fatal(err)
	}
	n.start(b, "--quota-backend-bytes=8589934592")
	return n
}

// usage is what one backup took: time, and the processors' of whoever takes it
// and of etcd.
type usage struct{ took, taker, etcd time.Duration }

func (u usage) String() string {
	round := func(d time.Duration) time.Duration { return d.Round(10 * time.Millisecond) }
	return fmt.Sprintf("%v(cpu %v, etcd's %v)", round(u.took), round(u.taker), round(u.etcd))
}

func middle(all []usage) usage {
	s := slices.SortedFunc(slices.Values(all), func(a, b usage) int { return cmp.Compare(a.took, b.took) })
	return s[len(s)/2]
}

func (n *node) used(do func()) usage {
	etcd, taker := ticks(n.cmd.Process.Pid), spent()
	took := timed(do)
	return usage{took, spent() - taker, ticks(n.cmd.Process.Pid) - etcd}
}

// spent is the processors' time of this process and the children it has waited for.
func spent() (sum time.Duration) {
	for _, who := range []int{unix.RUSAGE_SELF, unix.RUSAGE_CHILDREN} {
		var u unix.Rusage
		_ = unix.Getrusage(who, &u)
		sum += time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	return sum
}

// ticks is a process's time; there are a hundred a second.
func ticks(pid int) time.Duration {
	raw, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	f := strings.Fields(string(raw[bytes.LastIndexByte(raw, ')')+1:]))
	user, _ := strconv.Atoi(f[11])
	system, _ := strconv.Atoi(f[12])
	return time.Duration(user+system) * 10 * time.Millisecond
}

func takeAndDiscard(b *testing.B, st Store, src Source) cluster.Backup {
	taken, err := new(Live).Take(b.Context(), src, st, metaAt(1, testNow))
	if err == nil {
		err = Prune(b.Context(), st, []cluster.Backup{taken})
	}
	if err != nil {
		b.Fatal(err)
	}
	return taken
}
