//go:build integration

package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// BenchmarkDefragment has three databases of a gigabyte, of which six tenths are
// deleted, defragmented in turns, under 200 puts and as many reads a second:
// what clients feel of it, and how long it takes. They begin when the deleted keys
// have been forgotten: what that costs is etcd's. For one compaction it reads and
// hashes up to a thousand values under the lock that writes wait for, here all of them;
// so there is one, before, and not one every few seconds.
func BenchmarkDefragment(b *testing.B) {
	for b.Loop() {
		r := newRig(b, "--backup-interval=0", "--compaction-keep", "0", "--", "--quota-backend-bytes=4294967296", "--snapshot-count=1000")
		r.trio()
		for _, h := range r.nodes {
			h.start()
		}
		r.voters(time.Minute, "a", "b", "c")
		c := r.client("a", "b", "c")
		const keys = 1000
		value := strings.Repeat("x", 1<<20)
		for i := range keys {
			r.put(c, fmt.Sprintf("big%04d", i), value)
		}
		time.Sleep(30 * time.Second) // settling: the disk still writes, and the log is shipped
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		deleted, err := c.Delete(ctx, "big0400", clientv3.WithRange("big9999"))
		must(b, err)
		_, err = c.Compact(ctx, deleted.Header.Revision)
		cancel()
		must(b, err)
		r.eventually(3*time.Minute, "what is deleted is forgotten", func() error {
			r.put(c, "again", "v") // time passes in revisions too
			for _, h := range r.nodes {
				if rep, err := h.report(); err != nil || rep.Etcd.DBInUse > 600<<20 {
					return fmt.Errorf("%s: %d MB in use, %w", h.name, rep.Etcd.DBInUse>>20, err)
				}
			}
			return nil
		})
		f := startTraffic(b, 200, 200, nil, r.clientURLs()...)
		began := time.Now()
		r.eventually(10*time.Minute, "every database is small", func() error {
			for _, h := range r.nodes {
				rep, err := h.report()
				switch {
				case err != nil:
					return err
				case !rep.Ready || rep.Etcd.DBSize > 600<<20:
					return fmt.Errorf("%s: %d MB, %s", h.name, rep.Etcd.DBSize>>20, rep.Reason)
				}
			}
			return nil
		})
		took := time.Since(began)
		f.end()
		p99 := percentile(f.puts, 0.99)
		b.ReportMetric(float64(f.failures()), "failed")
		b.ReportMetric(float64(p99.Milliseconds()), "ms-p99")
		b.ReportMetric(took.Seconds(), "s-all-three")
		b.Logf("three databases of 1 GB, 0.4 in use, in turns: %s; %d puts, %d failed, p99 %s, longest gap %s; linearizable: %s; watches: %d complaints\n%v",
			round(took), len(f.puts), f.failures(), round(p99), round(f.longestGap()), f.linearizable(), len(f.broken), f.failed)
		if f.failures() > 0 {
			b.Errorf("%d requests failed", f.failures())
		}
		row(b, "three databases of 1 GB defragmented in turns under 200 puts a second: p99 of a put", "%.0f ms", float64(p99.Microseconds())/1000, 0, 0, "< 100 ms")
		for _, line := range strings.Split(r.logs(), "\n") {
			if strings.Contains(line, "msg=defragmented") {
				b.Log(line)
			}
		}
		r.end()
		clear(r.nodes)
	}
}

// BenchmarkFull has clients overwrite keys until etcd takes no more writes: for how long,
// against somebody who types nothing wrong and waits for nothing: etcdctl compact, defrag
// of each member, alarm disarm. QUORATE_BENCH_FULL_MIB is the quota, of which half is in use.
func BenchmarkFull(b *testing.B) {
	mib := setting(b, "QUORATE_BENCH_FULL_MIB", 1024)
	for b.Loop() {
		r := newOurs(b, "--backup-interval=0", "--", fmt.Sprint("--quota-backend-bytes=", mib<<20))
		x, y, z := r.trio()
		startAll(x, y, z)
		r.voters(time.Minute, "a", "b", "c")
		c := r.client("a", "b", "c")
		fill(b, c, mib/2)
		var blocked [2][]float64 // by hand, by quorate
		for i := range 6 {
			side := i % 2
			if side == 0 {
				r.does("pause", x.agentFlag(), "--for", "1h", "--reason", "the bench frees space by hand")
			}
			before := r.freeing()
			load := overwrite(b, c, 16*mib)
			load.work.Wait()
			_, err := load.filled()
			must(b, err)
			if side == 0 {
				r.freeByHand(b, c)
			}
			for putMany(b.Context(), c, "after") != nil {
				time.Sleep(10 * time.Millisecond) // until it is taken
			}
			blocked[side] = append(blocked[side], time.Since(load.refused).Seconds())
			b.Logf("side %d: blocked for %.1f s; before %v, after %v", side, blocked[side][i/2], before, r.freeing())
			if side == 0 {
				r.does("resume", x.agentFlag())
			}
		}
		hand, ours := medianOf(blocked[0]), medianOf(blocked[1])
		b.Logf("writes blocked, in seconds: by hand %.1f, quorate %.1f", blocked[0], blocked[1])
		row(b, fmt.Sprintf("a quota of %d MiB fills up: writes are blocked, against etcdctl compact, defrag, alarm disarm", mib), "%.1f s", ours, hand, ours/hand, "")
		r.end()
		r.nodes = nil
	}
}

// freeByHand does what etcd's manual says against NOSPACE.
func (r *rig) freeByHand(b *testing.B, c *clientv3.Client) {
	now, err := c.Get(b.Context(), "none")
	must(b, err)
	leader := r.leader("a", "b", "c")
	members := append(r.others(leader, "a", "b", "c"), leader.name)
	files := pki.Issued(r.operatorDir())
	etcdctl := func(endpoint string, args ...string) {
		args = append(args, "--endpoints", endpoint, "--command-timeout=10m", "--cacert", files.CA, "--cert", files.Cert, "--key", files.Key)
		run(b, exec.Command(etcdbin.Etcdctl(b, etcdbin.V37), args...))
	}
	etcdctl(leader.url(2379), "compact", fmt.Sprint(now.Header.Revision), "--physical")
	for _, name := range members {
		etcdctl(r.nodes[name].url(2379), "defrag")
	}
	etcdctl(leader.url(2379), "alarm", "disarm")
}
