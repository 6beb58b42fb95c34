package replay

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"slices"
	"sort"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/version"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

const (
	hourSegments   = 7200 // two a second
	putsPerSegment = 10
	storeLatency   = 30 * time.Millisecond
)

// BenchmarkRestoreHour times what an agent does with an hour of log: it verifies all of it,
// then restores it. Every request for the log takes 30 ms.
func BenchmarkRestoreHour(b *testing.B) {
	arc, log := longArchive(b, hourSegments, storeLatency)
	for b.Loop() {
		began := time.Now()
		recoverFrom(b, arc, log)
		took := time.Since(began)
		b.ReportMetric(took.Seconds(), "s")
		b.ReportMetric(float64(log.requests), "requests")
		row(b, "ms to verify and restore an hour of log at 30 ms a request, against the target", float64(took.Milliseconds()), 20_000, "<= 1")
	}
}

// BenchmarkRestoreMemory compares the peak memory of restoring one hour and ten hours of log:
// the agent's live heap, and the worker's resident size. The store answers in 3 ms.
func BenchmarkRestoreMemory(b *testing.B) {
	for b.Loop() {
		var total [2]float64
		for i, hours := range []int{1, 10} {
			arc, log := longArchive(b, hours*hourSegments, storeLatency/10)
			heap, worker := peakMiB(func() { recoverFrom(b, arc, log) })
			b.Logf("%d h of log: heap +%.0f MiB, worker %.0f MiB", hours, heap, worker)
			total[i] = heap + worker
		}
		b.ReportMetric(total[1]/total[0], "ratio")
		row(b, "peak MiB to restore ten hours of log, against one hour", total[1], total[0], "about 1")
	}
}

func recoverFrom(b *testing.B, arc *archive, log *slowLog) {
	spool, err := chain.NewSpool(log, b.TempDir())
	if err != nil {
		b.Fatal(err)
	}
	defer spool.Close()
	src := arc.src
	src.Log.Objects = spool.Filling()
	end, why, err := Behind(b.Context(), src, arc.base)
	if err != nil || why != "" || int(end.Number) != len(log.ends) {
		b.Fatalf("the log ends at %+v: %s, %v", end, why, err)
	}
	src.Log.Objects = spool
	p, err := Fixed(b.Context(), src, arc.base, end)
	if err != nil {
		b.Fatal(err)
	}
	r, err := Build(b.Context(), src, p, nil, newNode(b, "9", filepath.Join(b.TempDir(), "m")).target(testBump))
	if err != nil || r.Revision != end.Revision {
		b.Fatalf("built %+v, want revision %d: %v", r, end.Revision, err)
	}
}

// longArchive is an empty snapshot and a log of 256-byte puts to 1,000 keys, compacted every
// five minutes.
func longArchive(b *testing.B, segments int, latency time.Duration) (*archive, *slowLog) {
	l, arc := &load{etcd: version.Version, db: emptyDB(b)}, emptyArchive(b)
	arc.base = arc.snapshot(b, l, 0, 0)
	file, err := os.Create(filepath.Join(b.TempDir(), "log"))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { file.Close() })
	log, random := &slowLog{file: file, latency: latency}, rand.NewChaCha8([32]byte{})
	end := cluster.LogEnd{Epoch: 1, Chain: 1, Index: arc.base.Index, Term: arc.base.Term, Revision: arc.base.Revision, SHA256: strings.Repeat("0", 64)}
	for size := int64(0); len(log.ends) < segments; {
		at := start.Add(time.Duration(end.Number) * time.Second / 2)
		s := chain.Segment{Header: chain.Header{Cluster: "c", Epoch: 1, Chain: 1, Number: end.Number + 1, Previous: end.SHA256, Etcd: l.etcd, By: "a",
			From: at, To: at.Add(time.Second / 2), FirstRevision: end.Revision, LastRevision: end.Revision + putsPerSegment}}
		add := func(r *pb.InternalRaftRequest) {
			index := end.Index + 1 + uint64(len(s.Entries))
			r.Header = &pb.RequestHeader{ID: index}
			data, err := proto.Marshal(r)
			if err != nil {
				b.Fatal(err)
			}
			s.Entries = append(s.Entries, entryAt(index, data))
		}
		for i := range int64(putsPerSegment) {
			value := make([]byte, 256)
			random.Read(value[:128])
			add(&pb.InternalRaftRequest{Put: &pb.PutRequest{Key: fmt.Appendf(nil, "key/%03d", (end.Revision+i)%1000), Value: value}})
		}
		if s.Number%600 == 0 {
			add(&pb.InternalRaftRequest{Compaction: &pb.CompactionRequest{Revision: end.Revision}})
		}
		if s.Number == 1 {
			s.Base = arc.base.Key
		}
		var object []byte
		if object, end, err = arc.src.Log.Codec.Encode(s); err == nil {
			_, err = file.Write(object)
		}
		if err != nil {
			b.Fatal(err)
		}
		size += int64(len(object))
		log.ends = append(log.ends, size)
	}
	return arc, log
}

// slowLog is one chain in a store with latency. A listing takes a request for each 1,000 keys.
type slowLog struct {
	file    *os.File
	ends    []int64 // of the segments in the file
	latency time.Duration

	mu       sync.Mutex
	requests int
}

func (l *slowLog) request() {
	l.mu.Lock()
	l.requests++
	l.mu.Unlock()
	time.Sleep(l.latency)
}

func (l *slowLog) extent(i int) (offset, size int64) {
	if i > 0 {
		offset = l.ends[i-1]
	}
	return offset, l.ends[i] - offset
}

func (l *slowLog) Read(_ context.Context, key string) ([]byte, error) {
	l.request()
	var number int
	if _, err := fmt.Sscanf(key, "log/0000000001/000001/%d.seg", &number); err != nil || number < 1 || number > len(l.ends) {
		return nil, store.ErrNotFound
	}
	offset, size := l.extent(number - 1)
	object := make([]byte, size)
	_, err := l.file.ReadAt(object, offset)
	return object, err
}

func (l *slowLog) List(ctx context.Context, prefix string) ([]store.Object, error) {
	return l.ListFrom(ctx, prefix, "", len(l.ends))
}

func (l *slowLog) ListFrom(_ context.Context, prefix, after string, limit int) (all []store.Object, _ error) {
	key := func(i int) string { return chain.Key(1, 1, uint64(i+1)) }
	first := sort.Search(len(l.ends), func(i int) bool { return key(i) > after && key(i) >= prefix })
	l.request()
	for i := first; i < len(l.ends) && len(all) < limit && strings.HasPrefix(key(i), prefix); i++ {
		if len(all) > 0 && len(all)%1000 == 0 {
			l.request()
		}
		_, size := l.extent(i)
		all = append(all, store.Object{Key: key(i), Size: size, ModTime: start})
	}
	return all, nil
}

// peakMiB samples, during do, the growth of the live heap and the resident size of the
// largest child process.
func peakMiB(do func()) (heap, child float64) {
	live := func() float64 {
		s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(s)
		return float64(s[0].Value.Uint64()) / (1 << 20)
	}
	runtime.GC()
	before, done := live(), make(chan struct{})
	var sampling sync.WaitGroup
	sampling.Go(func() {
		for {
			heap, child = max(heap, live()-before), slices.Max(append(childrenMiB(), child))
			select {
			case <-done:
				return
			case <-time.After(200 * time.Millisecond):
			}
		}
	})
	defer sampling.Wait()
	defer close(done)
	do()
	return
}

func childrenMiB() (sizes []float64) {
	all, _ := procfs.AllProcs()
	for _, p := range all {
		if stat, err := p.Stat(); err == nil && stat.PPID == os.Getpid() {
			sizes = append(sizes, float64(stat.ResidentMemory())/(1<<20))
		}
	}
	return sizes
}
