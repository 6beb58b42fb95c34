//go:build integration

package e2e

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
)

// BenchmarkBySize backs up one member and recovers it from a wiped disk, for each database size.
// Three members of the largest size would not fit on one machine.
func BenchmarkBySize(b *testing.B) {
	for _, mb := range []int64{100, 1000, 8000} {
		b.Run(fmt.Sprint(mb, "MB"), func(b *testing.B) {
			for b.Loop() {
				benchSize(b, mb*1e6)
			}
		})
	}
}

func benchSize(b *testing.B, size int64) {
	r := newOurs(b, "--backup-interval=0", "--log-level=debug", "--size=1", "--", "--quota-backend-bytes=17179869184")
	a := r.machine("a", 11)
	r.listStatically(a)
	a.start()
	r.voters(time.Minute, "a")
	growTo(b, r.client("a"), a.url(2379), size)
	r.writeMany(r.client("a"), "before-", 20)
	syscall.Sync()

	began := time.Now()
	must(b, r.patiently(b.Context(), "backup", "create", a.agentFlag()))
	b.ReportMetric(time.Since(began).Seconds(), "s-backup")
	b.ReportMetric(a.heldByBackups(b), "MB-backup-process")
	b.ReportMetric(peakMB(b, a.agent.Process.Pid), "MB-agent-serving")

	a.wipe()
	r.eventually(time.Minute, "the killed etcd has closed its port", func() error { // unmapping gigabytes takes a while
		l, err := net.Listen("tcp", a.addr+":2380")
		if err != nil {
			return err
		}
		return l.Close()
	})
	syscall.Sync()
	a.start()
	b.ReportMetric(r.voters(2*time.Minute, "a").Seconds(), "s-recovery")
	b.ReportMetric(peakMB(b, a.agent.Process.Pid), "MB-agent-recovering")
	r.wantMany(r.client("a"), "before-", 20)
	r.end()
	r.nodes = nil
}

// growTo puts values of 8 KiB, half of which compresses, until the database has size bytes.
func growTo(b *testing.B, c *clientv3.Client, endpoint string, size int64) {
	all, ctx := errgroup.WithContext(b.Context())
	for w := range 4 {
		all.Go(func() error {
			random, half := rand.NewChaCha8([32]byte{byte(w)}), make([]byte, 4<<10)
			for n := 0; ; {
				s, err := c.Status(ctx, endpoint)
				if err != nil || s.DbSize >= size {
					return err
				}
				ops := make([]clientv3.Op, 16)
				for i := range ops {
					random.Read(half)
					ops[i] = clientv3.OpPut(fmt.Sprintf("fill/%d/%08d", w, n), string(half)+strings.Repeat("quorate ", 512))
					n++
				}
				if _, err := c.Txn(ctx).Then(ops...).Commit(); err != nil {
					return err
				}
			}
		})
	}
	must(b, all.Wait())
}

// peakMB is the most that a process has had resident.
func peakMB(b *testing.B, pid int) (mb float64) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	must(b, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(rest, &mb)
	must(b, err)
	return mb / 1024
}
