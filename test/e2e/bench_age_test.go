//go:build integration && long

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/testutil/agedstore"
)

const (
	agedLatency = 50 * time.Millisecond
	agedWrites  = 10 // in a segment, so 20 a second
	agedWeek    = 7 * agedstore.Day
)

// agedMember is the only member of a cluster whose store has a past, and is served over the S3 protocol.
type agedMember struct {
	*host
	b      *testing.B
	past   agedstore.Past
	bucket *agedstore.Bucket
}

// newAgedMember returns it stopped. Restore tests are off, because they also walk the old log.
// It has no keys, because agedstore writes plain objects.
func newAgedMember(b *testing.B, p agedstore.Past) *agedMember {
	r := newRig(b, "--insecure", "--size=1", "--founding-wait=4s", "--backup-verify-interval=0", "--backup-window="+(max(p.Age, agedWeek)+agedstore.Day).String())
	p.Writes = agedWrites
	m := &agedMember{host: r.machine("a", 11), b: b, past: p, bucket: agedstore.New()}
	s3 := httptest.NewServer(m.bucket.S3(agedLatency))
	b.Cleanup(s3.Close)
	r.store = "s3://bucket?region=us-east-1&endpoint=" + s3.URL
	b.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	b.Setenv("AWS_ACCESS_KEY_ID", "mock")
	b.Setenv("AWS_SECRET_ACCESS_KEY", "mock")
	r.list("a")
	m.start()
	r.voters(time.Minute, "a")
	m.term()
	time.Sleep(2 * agedLatency) // requests under way arrive
	must(b, m.bucket.Age(b.Context(), p, version.Version, filepath.Join(m.dataDir(), "etcd")))
	return m
}

// until polls more often than rig.eventually.
func (m *agedMember) until(what string, holds func() bool) {
	for began := time.Now(); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			m.b.Fatalf("%s: waited in vain for %s", m.past, what)
		}
	}
}

func (m *agedMember) write(key string) {
	m.until("etcd", func() bool { return healthy(m.addr) })
	c := m.r.client("a")
	defer c.Close()
	m.r.put(c, key, "v")
}

// store writes a key, and waits until a segment holds it.
func (m *agedMember) store(key string) {
	codec := chain.NewCodec(nil)
	seen := m.bucket.Stored()
	m.write(key)
	m.until("a segment with "+key, func() bool {
		for name, data := range m.bucket.Stored() {
			if seen[name] != nil || !strings.HasSuffix(name, ".seg") {
				continue
			}
			seen[name] = data
			s, _, err := codec.Decode(m.b.Context(), data)
			if must(m.b, err); slices.ContainsFunc(s.Entries, func(e *raftpb.Entry) bool { return bytes.Contains(e.Data, []byte(key)) }) {
				return true
			}
		}
		return false
	})
}

func (m *agedMember) command(store string, args ...string) {
	must(m.b, m.r.patiently(m.b.Context(), append(args, "--store", store, "--cluster", agedstore.Cluster)...))
}

// agedCost has the runs of one operation.
type agedCost struct {
	times    []time.Duration
	requests []int
}

func (c agedCost) medians() (seconds, requests float64) {
	return median(c.times).Seconds(), float64(slices.Sorted(slices.Values(c.requests))[len(c.requests)/2])
}

var agedOperations = [...]string{"data log of the last minute", "boot check", "first write stored after a restart", "recovery"}

// measure adds a run of each of agedOperations.
func (m *agedMember) measure(costs *[len(agedOperations)]agedCost) {
	var began time.Time
	begin := func() {
		if time.Sleep(2 * agedLatency); m.past.Layout == agedstore.Unpacked {
			must(m.b, m.bucket.Write(m.b.Context(), agedstore.HintKey, agedstore.OldHint(), false))
		}
		m.bucket.Reset()
		began = time.Now()
	}
	note := func(i int) {
		took, counts := time.Since(began), m.bucket.Counts()
		costs[i] = agedCost{append(costs[i].times, took), append(costs[i].requests, counts.Total())}
		if testing.Verbose() {
			m.b.Logf("%s, %s: %d requests in %.2f s: %v", m.past, agedOperations[i], counts.Total(), took.Seconds(), counts)
		}
	}
	begin()
	m.command(m.r.store, "data", "log", "--since", "1m")
	note(0)

	m.start() // so that the agent's own files know the past
	m.store("before the restart")
	m.crash()
	begin()
	m.start()
	m.until("etcd's start", func() bool { return m.etcdPID() > 0 })
	note(1)
	m.store("after the restart")
	note(2)

	m.wipe()
	begin()
	m.start()
	m.write("after the recovery")
	note(3)
	m.r.wantValue(m.r.client("a"), "after the restart", "v")
	m.crash()
}

// BenchmarkAge compares stores of 7 and 70 days with one of an hour.
func BenchmarkAge(b *testing.B) {
	for _, layout := range []agedstore.Layout{agedstore.Packed, agedstore.Unpacked} {
		b.Run(string(layout), func(b *testing.B) {
			pasts := [...]agedstore.Past{{Age: time.Hour, Layout: layout}, {Age: agedWeek, Layout: layout}, {Age: 10 * agedWeek, Layout: layout}}
			var costs [len(pasts)][len(agedOperations)]agedCost
			for range setting(b, "QUORATE_BENCH_AGE_RUNS", 3) {
				for i, p := range pasts {
					newAgedMember(b, p).measure(&costs[i])
				}
			}
			for i := 1; i < len(pasts); i++ {
				for op, what := range agedOperations {
					seconds, requests := costs[i][op].medians()
					youngSeconds, youngRequests := costs[0][op].medians()
					what = fmt.Sprintf("%s at %s, against one hour", what, pasts[i])
					row(b, "s: "+what, "%.2f", seconds, youngSeconds, seconds/youngSeconds, "<= 1.2")
					row(b, "requests: "+what, "%.0f", requests, youngRequests, requests/youngRequests, "<= 20 more")
				}
			}
		})
	}
}

// BenchmarkAgeRestore restores a second of five days ago. By default it is 12 hours after a daily snapshot, which is the mean.
func BenchmarkAgeRestore(b *testing.B) {
	p := agedstore.Past{Age: agedWeek, Layout: agedstore.Packed}
	began, replayed := time.Now().UTC().Add(-agedWeek-agedstore.Tail), time.Duration(setting(b, "QUORATE_BENCH_AGE_HOURS", 12))*time.Hour
	snapshot := agedstore.Day + time.Duration(23-began.Hour())*time.Hour // the last of the second day
	at := began.Add(snapshot + replayed)
	p.Linked.From, p.Linked.To = snapshot-time.Hour-time.Minute, snapshot+replayed+time.Hour/2
	m := newAgedMember(b, p)
	local, restored := filepath.Join(m.r.dir, "local"), filepath.Join(m.r.dir, "restored")
	restore := []string{"restore", "--to", restored, "--at", at.Format(time.RFC3339)}
	m.command(m.r.store, append(restore, "--dry-run", "--verify")...)
	must(b, m.bucket.Save(b.Context(), local))
	var times [2][]time.Duration
	for range setting(b, "QUORATE_BENCH_AGE_RUNS", 3) {
		for i, store := range []string{"file://" + local, m.r.store} {
			syscall.Sync()
			m.bucket.Reset()
			began := time.Now()
			m.command(store, restore...)
			times[i] = append(times[i], time.Since(began))
			must(b, os.RemoveAll(restored))
		}
	}
	b.Logf("directory: %v; S3: %v, with %v", times[0], times[1], m.bucket.Counts())
	theirs, ours := median(times[0]).Seconds(), median(times[1]).Seconds()
	row(b, "s to restore a second of five days ago, against a local directory", "%.1f", ours, theirs, ours/theirs, "<= 1.5")
}

// BenchmarkAgeMemory lets the agent of a week-old cluster pack an hour of log, beside the agent of one that is an hour old.
func BenchmarkAgeMemory(b *testing.B) {
	p := agedstore.Past{Age: agedWeek, Layout: agedstore.Packed}
	p.Linked.From, p.Linked.To = agedWeek-8*time.Hour, agedWeek
	young, old := newAgedMember(b, agedstore.Past{Age: time.Hour, Layout: agedstore.Packed}), newAgedMember(b, p)
	objects := float64(old.bucket.Len())
	for _, m := range []*agedMember{young, old} {
		m.start()
		defer m.crash()
		defer m.keepWriting()()
	}
	time.Sleep(30 * time.Second) // both are past their start; packing begins after a minute
	type sample struct{ phase, field string }
	peaks := map[sample][2]float64{}
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		counts, phase := old.bucket.Counts(), "before packing"
		if counts["delete log.seg"] >= segmentsAnHour {
			b.Logf("after %s: %d objects, and %v", time.Since(began), old.bucket.Len(), counts)
			break
		} else if time.Since(began) > 15*time.Minute {
			b.Fatalf("an hour of log was not packed: %v", counts)
		} else if counts["read log.seg"] > 500 {
			phase = "while packing"
		}
		for _, field := range []string{"RssAnon", "VmRSS"} {
			peak := peaks[sample{phase, field}]
			peaks[sample{phase, field}] = [2]float64{max(peak[0], statusMB(b, young.agent.Process.Pid, field)), max(peak[1], statusMB(b, old.agent.Process.Pid, field))}
		}
	}
	row(b, "objects at seven days, before an hour is packed", "%.0f", objects, 0, objects/60_000, "< 60,000")
	for _, field := range []string{"RssAnon", "VmRSS"} {
		for _, phase := range []string{"before packing", "while packing"} {
			peak := peaks[sample{phase, field}]
			row(b, "MB of the agent ("+field+") at seven days, "+phase+", against one hour", "%.1f", peak[1], peak[0], peak[1]/peak[0], "<= 1.2")
		}
	}
}

// keepWriting puts a key 20 times a second.
func (m *agedMember) keepWriting() (stop func()) {
	m.write("busy")
	ctx, cancel := context.WithCancel(m.b.Context())
	c, done := m.r.client("a"), make(chan struct{})
	go func() {
		defer close(done)
		for tick := time.Tick(time.Second / 2 / agedWrites); ctx.Err() == nil; <-tick {
			if _, err := c.Put(ctx, "busy", time.Now().String()); err != nil && ctx.Err() == nil {
				m.b.Error(err)
			}
		}
	}()
	return func() { cancel(); <-done }
}
