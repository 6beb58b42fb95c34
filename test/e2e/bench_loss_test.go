//go:build integration

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/apt"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// losses is how often everything is lost.
const losses = 3

// benchLoss loses every machine and disk, and compares the time from the start of
// empty machines to three healthy voters with what it cannot do without: a restore
// of the same backup for each member by the command line, and an election among
// the etcds that are started on them, which read their data first. Here one
// machine's processors and disk do the work of three, on both sides. The second
// ratio is to the same with etcd's own tools: zstd -d, etcdutl snapshot restore and
// an etcd on what it has made. The third counts a single restore, and an election
// of empty members: what three machines of their own would come near to.
func (r *rig) benchLoss(b *testing.B) {
	hosts, leader := []*host{r.nodes["a"], r.nodes["b"], r.nodes["c"]}, r.leader("a", "b", "c")
	taken := r.backup(leader)
	saved := compressedSnapshot(b, leader)
	var empty, alone, together, elections, byHand, whole []time.Duration
	var spent work
	for range losses {
		empty = append(empty, formRaw(b))
		wipeAll(hosts...)
		alone = append(alone, r.restores(b, b.TempDir(), 1))
		before, dir := childTicks(), b.TempDir()
		together = append(together, r.restores(b, dir, len(hosts)))
		spent.restores += float64(childTicks()-before) / 100
		elections = append(elections, formOn(b, dir, len(hosts)))
		must(b, os.RemoveAll(dir))
		byHand = append(byHand, restoreByHand(b, saved))
		syscall.Sync() // the disk is not busy with what others have left
		began := time.Now()
		startAll(hosts...)
		r.voters(10*time.Minute, "a", "b", "c")
		whole = append(whole, time.Since(began))
		for _, h := range hosts {
			spent.agents += float64(cpuTicks(b, h.agent.Process.Pid)) / 100
			spent.etcds += float64(cpuTicks(b, h.etcdPID())) / 100
		}
	}
	took, needed, hand, one := median(whole), median(together)+median(elections), median(byHand), median(alone)+median(empty)
	ratio := took.Seconds() / needed.Seconds()
	b.ReportMetric(ratio, "ratio-loss")
	b.Logf("total loss of %d MB: three voters after %v; one restore %v, three at a time %v, an election of what they made %v, of empty members %v; by hand %v",
		taken.Size>>20, whole, alone, together, elections, empty, byHand)
	b.Logf("processor time of a loss: the agents %.1f s, three restores by the command line %.1f s; the etcds' own, to read their data, %.1f s",
		spent.agents/losses, spent.restores/losses, spent.etcds/losses)
	row(b, "total loss -> three voters, against a restore for each + their election", "%.1f s", took.Seconds(), needed.Seconds(), ratio, "<= 1.3")
	row(b, "the same, against three restores by etcdutl + three etcds on them", "%.1f s", took.Seconds(), hand.Seconds(), took.Seconds()/hand.Seconds(), "<= 1.3")
	row(b, "the same, against a single restore + an election of empty members", "%.1f s", took.Seconds(), one.Seconds(), took.Seconds()/one.Seconds(), "one machine does the work of three")
}

// compressedSnapshot is what an operator without quorate keeps: etcdctl snapshot
// save, then zstd.
func compressedSnapshot(b *testing.B, from *host) string {
	file := filepath.Join(b.TempDir(), "snap.db")
	run(b, exec.Command(etcdbin.Etcdctl(b, etcdbin.V37), "--endpoints="+from.url(2379), "--command-timeout=10m", "snapshot", "save", file))
	run(b, exec.Command(apt.Need(b, "/usr/bin/zstd", "zstd"), "-q", "--rm", file))
	return file + ".zst"
}

// restoreByHand times what the operator does on three machines at once, until
// three etcds are healthy.
func restoreByHand(b *testing.B, saved string) time.Duration {
	etcdutl, zstd, dir := etcdbin.Etcdutl(b, etcdbin.V37), apt.Need(b, "/usr/bin/zstd", "zstd"), b.TempDir()
	hosts, initial := rawHosts(3)
	syscall.Sync()
	began := time.Now()
	var all sync.WaitGroup
	for i, h := range hosts {
		all.Go(func() {
			file := filepath.Join(dir, strconv.Itoa(i)+".db")
			for _, cmd := range []*exec.Cmd{
				exec.Command(zstd, "-q", "-d", saved, "-o", file),
				exec.Command(etcdutl, "snapshot", "restore", file, "--data-dir", filepath.Join(dir, strconv.Itoa(i)), "--name", "m"+strconv.Itoa(i),
					"--initial-cluster", initial, "--initial-advertise-peer-urls", "http://"+h+":2380", "--bump-revision", "1000000000", "--mark-compacted"),
			} {
				if out, err := cmd.CombinedOutput(); err != nil {
					b.Errorf("%v: %v: %s", cmd.Args, err, out)
				}
			}
		})
	}
	all.Wait()
	formOn(b, dir, len(hosts))
	took := time.Since(began)
	must(b, os.RemoveAll(dir))
	return took
}

// work is processor time in seconds: unlike the times it does not depend on what
// else the machine does.
type work struct{ restores, agents, etcds float64 }

// restores times so many restores at a time by the command line, of the members
// that formOn starts, into the directories 0, 1 and so on below dir.
func (r *rig) restores(b *testing.B, dir string, n int) time.Duration {
	syscall.Sync()
	_, initial := rawHosts(n)
	began := time.Now()
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			if err := r.patiently(b.Context(), "restore", "--cluster", "test", "--store", r.store, "--to", filepath.Join(dir, strconv.Itoa(i)),
				"--initial-cluster", initial, "--name", "m"+strconv.Itoa(i)); err != nil {
				b.Error(err)
			}
		})
	}
	all.Wait()
	return time.Since(began)
}
