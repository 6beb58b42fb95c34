//go:build integration

package backup

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

const restorePairs = 5

// BenchmarkRestore compares, at 1 GB (QUORATE_BENCH_MIB) of 1 KB values half of
// which compress, our
// restore from a directory store with what people type: zstd -d, then etcdutl
// snapshot restore. Each side runs in turn, with the source in the page cache.
func BenchmarkRestore(b *testing.B) {
	zstd, etcdutl := findZstd(b), etcdbin.Etcdutl(b, etcdbin.V37)
	src := storedDatabase(b, benchMiB(b)<<10)
	st, err := store.Open(b.Context(), "file://"+b.TempDir(), "c")
	if err != nil {
		b.Fatal(err)
	}
	taken, err := new(Live).Take(b.Context(), src, st, metaAt(1, testNow))
	if err != nil {
		b.Fatal(err)
	}
	packed := filepath.Join(b.TempDir(), "snap.db.zst")
	command(b, zstd, "-q", "-1", string(src), "-o", packed)
	for b.Loop() {
		var ours, theirs []time.Duration
		for range restorePairs {
			theirs = append(theirs, timed(func() { restoreByHand(b, zstd, etcdutl, packed) }))
			ours = append(ours, timed(func() { restoreHere(b, st, taken) }))
		}
		ratio := median(ours).Seconds() / median(theirs).Seconds()
		b.ReportMetric(ratio, "ratio")
		b.ReportMetric(median(ours).Seconds(), "s-quorate")
		b.ReportMetric(median(theirs).Seconds(), "s-etcdutl")
		row(b, "restore, against zstd -d + etcdutl snapshot restore", median(ours), median(theirs), "<= 0.7")
		b.Logf("restoring %d MB: zstd -d and etcdutl %v, quorate %v; ratio of medians %.2f", taken.Size>>20, theirs, ours, ratio)
	}
}

// row adds one to the table that `make bench` prints, as test/e2e's does.
func row(b *testing.B, name string, ours, theirs time.Duration, want string) {
	table := os.Getenv("QUORATE_BENCH_TABLE")
	if table == "" {
		return
	}
	f, err := os.OpenFile(table, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	fmt.Fprintf(f, "%s\t%.2f s\t%.2f s\t%.2f\t%s\n", name, ours.Seconds(), theirs.Seconds(), ours.Seconds()/theirs.Seconds(), want)
}

func restoreHere(b *testing.B, st Store, taken cluster.Backup) {
	dir := b.TempDir()
	n := &node{name: "a", peer: "http://127.0.0.85:1", dir: filepath.Join(dir, "a.etcd")}
	into := n.target([]*node{n})
	into.Bump = 0 // nor has etcdutl
	if err := Restore(b.Context(), st, taken, into); err != nil {
		b.Fatal(err)
	}
	discard(b, dir)
}

func restoreByHand(b *testing.B, zstd, etcdutl, packed string) {
	dir := b.TempDir()
	db := filepath.Join(dir, "snap.db")
	command(b, zstd, "-q", "-d", packed, "-o", db)
	command(b, etcdutl, "snapshot", "restore", db, "--name", "a", "--data-dir", filepath.Join(dir, "a.etcd"),
		"--initial-cluster", "a=http://127.0.0.85:1", "--initial-advertise-peer-urls", "http://127.0.0.85:1")
	discard(b, dir)
}

// discard makes the next run's disk as idle as this one's was; its time is
// small beside what it removes.
func discard(b *testing.B, dir string) {
	if err := os.RemoveAll(dir); err != nil {
		b.Error(err)
	}
}

func timed(do func()) time.Duration {
	began := time.Now()
	do()
	return time.Since(began)
}

func median(all []time.Duration) time.Duration {
	s := slices.Sorted(slices.Values(all))
	return s[len(s)/2]
}

func command(b *testing.B, argv ...string) {
	b.Helper()
	if out, err := exec.CommandContext(b.Context(), argv[0], argv[1:]...).CombinedOutput(); err != nil {
		b.Fatalf("%v: %v\n%s", argv, err, out)
	}
}

func findZstd(b *testing.B) string {
	name, err := exec.LookPath("zstd")
	if err != nil {
		b.Fatalf("the comparison needs zstd: apt-get install zstd: %v", err)
	}
	return name
}
