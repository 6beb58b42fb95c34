//go:build integration

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/background"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// BenchmarkRecovery compares a backup and a total loss with etcd's own tools, and measures writes
// during backups and restore tests. Each part fills three voters with QUORATE_BENCH_MIB (1024).
func BenchmarkRecovery(b *testing.B) {
	for _, part := range []struct {
		name string
		do   func(*rig, *testing.B)
	}{
		{"backup", (*rig).benchBackup},
		{"loss", (*rig).benchLoss},
		{"beside-start", func(r *rig, b *testing.B) { r.besideBackup(b); r.besideProof(b) }},
		{"beside-whole-backup", (*rig).besideWholeBackup},
		{"beside-whole-proof", (*rig).besideWholeProof},
	} {
		b.Run(part.name, func(b *testing.B) {
			if strings.HasPrefix(part.name, "beside-whole") { // a follower's disk is no other member's
				b.Setenv("TMPDIR", "/dev/shm")
			}
			for b.Loop() {
				r := largeCluster(b, setting(b, "QUORATE_BENCH_MIB", 1024))
				part.do(r, b)
				r.end()
				r.nodes = nil
			}
		})
	}
	b.Run("loss-apart", func(b *testing.B) {
		for b.Loop() {
			benchLossApart(b, setting(b, "QUORATE_BENCH_MIB", 1024))
		}
	})
}

func (r *rig) besideBackup(b *testing.B) {
	r.benchWritesBeside(b, "a backup", func(ctx context.Context) error {
		return r.patiently(ctx, "backup", "create", r.leader("a", "b", "c").agentFlag())
	})
}

func (r *rig) besideProof(b *testing.B) {
	r.backup(r.leader("a", "b", "c")) // to be proven
	r.benchWritesBeside(b, "a proof", func(ctx context.Context) error { return r.proof(ctx, b) })
}

// largeCluster is three voters that hold so many MiB of values.
func largeCluster(b *testing.B, mib int) *rig {
	b.Helper()
	r := newRig(b, "--backup-interval=0", "--log-level=debug", "--", "--quota-backend-bytes=8589934592")
	x, y, z := r.trio()
	startAll(x, y, z)
	r.voters(time.Minute, "a", "b", "c")
	fill(b, r.client("a", "b", "c"), mib)
	return r
}

// largeAlone is a cluster of one with so much in it.
func largeAlone(b *testing.B, mib int) (*rig, *host) {
	b.Helper()
	r := newRig(b, "--backup-interval=0", "--log-level=debug", "--size=1", "--", "--quota-backend-bytes=8589934592")
	x := r.machine("a", 11)
	r.list("a")
	x.start()
	r.voters(time.Minute, "a")
	fill(b, r.client("a"), mib)
	return r, x
}

// benchBackup compares, in turn, quorate backup create with etcdctl snapshot save
// of the same member.
func (r *rig) benchBackup(b *testing.B) {
	etcdctl := etcdbin.Etcdctl(b, etcdbin.V37)
	leader := r.leader("a", "b", "c")
	from := r.nodes[r.backup(leader).By]   // the first is not counted
	var took, ctlCPU, etcdCPU [2][]float64 // of etcdctl, of quorate
	var taken cluster.Backup
	for range pairs {
		for side, do := range []func(){
			func() {
				file := filepath.Join(b.TempDir(), "snap.db")
				run(b, exec.Command(etcdctl, "--endpoints="+from.url(2379), "--command-timeout=10m", "snapshot", "save", file))
				must(b, os.Remove(file))
			},
			func() { taken = r.backup(leader) },
		} {
			etcd, others, began := cpuTicks(b, from.etcdPID()), childTicks(), time.Now()
			do()
			took[side] = append(took[side], time.Since(began).Seconds())
			etcdCPU[side] = append(etcdCPU[side], float64(cpuTicks(b, from.etcdPID())-etcd)/100)
			ctlCPU[side] = append(ctlCPU[side], float64(childTicks()-others)/100)
		}
	}
	if taken.By != from.name {
		b.Errorf("the last backup is of %s, not %s", taken.By, from.name)
	}
	mb := float64(taken.Size >> 20)
	t, o, held := mb/medianOf(took[0]), mb/medianOf(took[1]), from.heldByBackups(b)
	b.ReportMetric(o/t, "ratio-backup")
	b.ReportMetric(held, "MB-resident")
	b.Logf("backups of %.0f MB, stored as %d MB; seconds\netcdctl %.2f, etcd's processor time meanwhile %.2f, etcdctl's %.2f\nquorate %.2f, etcd's %.2f",
		mb, taken.StoredSize>>20, took[0], etcdCPU[0], ctlCPU[0], took[1], etcdCPU[1])
	row(b, "backup, against etcdctl snapshot save", "%.0f MB/s", o, t, o/t, ">= 1")
	row(b, "memory of that backup", "%.0f MB", held, 0, held/64, "64 MB: <= 1")
}

// heldByBackups is the most that a process of this node's backups has had
// resident, in MB, as its agent's log tells.
func (h *host) heldByBackups(b *testing.B) float64 {
	most := 0.0
	for line := range strings.Lines(h.log()) {
		if _, after, ok := strings.Cut(line, "resident_bytes="); ok {
			n, err := strconv.ParseFloat(strings.Fields(after)[0], 64)
			must(b, err)
			most = max(most, n/(1<<20))
		}
	}
	if most == 0 {
		b.Errorf("%s has not said what its backups held", h.name)
	}
	return most
}

const (
	// window is how long each side of a comparison of writes lasts.
	window  = 6 * time.Second
	lead    = time.Second // before it: what goes on for minutes is not to begin in each
	windows = 16          // of each side: a single one is off by a tenth
)

// benchWritesBeside compares, in turn, a busy client's writes through the leader
// with and without something that goes on. The one load is 32 workers, each of
// which writes as soon as it can: it leaves no processor idle. The other is an
// open loop: QUORATE_BENCH_RATE puts a second, 1,000 by default, each timed from
// when it was due.
func (r *rig) benchWritesBeside(b *testing.B, what string, begin func(context.Context) error) {
	leader := r.leader("a", "b", "c")
	c := r.client(leader.name)
	rate := setting(b, "QUORATE_BENCH_RATE", 1000)
	loads := map[string]func(context.Context) []time.Duration{
		"32 busy workers":                     func(ctx context.Context) []time.Duration { return writer(ctx, c) },
		fmt.Sprintf("%d puts a second", rate): func(ctx context.Context) []time.Duration { return openLoop(ctx, c, rate) },
	}
	for _, load := range slices.Sorted(maps.Keys(loads)) {
		var quiet, busy [2][]float64 // puts a second, and the 99th percentile in ms
		begun := 0
		one := func(into *[2][]float64) {
			before, end := context.WithTimeout(b.Context(), lead)
			loads[load](before)
			end()
			ctx, cancel := context.WithTimeout(b.Context(), window)
			defer cancel()
			took := loads[load](ctx)
			slices.Sort(took)
			into[0] = append(into[0], float64(len(took))/window.Seconds())
			into[1] = append(into[1], float64(took[len(took)*99/100])/1e6)
		}
		beside := func() {
			ctx, end := context.WithCancel(b.Context())
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				for ; ctx.Err() == nil; begun++ {
					if err := begin(ctx); err != nil && ctx.Err() == nil {
						b.Error(err)
						return
					}
				}
			}()
			one(&busy)
			end()
			<-ended
		}
		for i := range setting(b, "QUORATE_BENCH_PAIRS", windows) { // the database grows, and all gets slower: neither side is always the second
			if i%2 == 0 {
				one(&quiet)
				beside()
			} else {
				beside()
				one(&quiet)
			}
		}
		b.Logf("beside %s, %s; %d begun\nputs a second %.0f, quiet %.0f\np99 in ms %.1f, quiet %.1f", what, load, begun, busy[0], quiet[0], busy[1], quiet[1])
		row(b, fmt.Sprintf("writes beside %s, %s", what, load), "%.0f/s", medianOf(busy[0]), medianOf(quiet[0]), medianOf(busy[0])/medianOf(quiet[0]), ">= 0.98")
		row(b, "the same, p99", "%.1f ms", medianOf(busy[1]), medianOf(quiet[1]), medianOf(busy[1])/medianOf(quiet[1]), "<= 1.2")
	}
}

func (r *rig) besideWholeBackup(b *testing.B) {
	leader := r.leader("a", "b", "c")
	r.besideWhole(b, "a backup", func(ctx context.Context) error { return r.patiently(ctx, "backup", "create", leader.agentFlag()) })
}

func (r *rig) besideWholeProof(b *testing.B) {
	r.backup(r.leader("a", "b", "c")) // to be proven
	r.besideWhole(b, "a proof", func(ctx context.Context) error { return r.proof(ctx, b) })
}

// besideWhole has an open loop of writes go on from the begin of a backup, or of a proof,
// to the end: they take more of the machine the older they are. As long a quiet stretch
// goes before or after each. The members share neither processors nor a disk.
func (r *rig) besideWhole(b *testing.B, what string, do func(context.Context) error) {
	r.share() // it takes what the member beside has
	c := r.client(r.leader("a", "b", "c").name)
	rate := setting(b, "QUORATE_BENCH_RATE", 1000)
	var perSecond, p99 [2][]float64 // beside it, quiet
	measure := func(ctx context.Context, side int) {
		began := time.Now()
		took := openLoop(ctx, c, rate)
		slices.Sort(took)
		perSecond[side] = append(perSecond[side], float64(len(took))/time.Since(began).Seconds())
		p99[side] = append(p99[side], float64(took[len(took)*99/100])/1e6)
		b.Logf("%s, side %d: %.0f/s, p99 %.1f ms in %s", what, side, perSecond[side][len(perSecond[side])-1], p99[side][len(p99[side])-1], round(time.Since(began)))
	}
	took := window
	quiet := func() {
		ctx, end := context.WithTimeout(b.Context(), took)
		defer end()
		measure(ctx, 1)
	}
	for i := range setting(b, "QUORATE_BENCH_WHOLE_PAIRS", 3) {
		if i%2 == 1 {
			quiet()
		}
		ctx, end := context.WithCancel(b.Context())
		began := time.Now()
		var work sync.WaitGroup
		work.Go(func() {
			if err := do(ctx); err != nil {
				b.Error(err)
			}
			took = time.Since(began)
			end()
		})
		measure(ctx, 0)
		work.Wait()
		if i%2 == 0 {
			quiet()
		}
	}
	name := fmt.Sprintf("writes from the begin of %s to its end (%s), %d puts a second", what, took.Round(time.Second), rate)
	row(b, name, "%.0f/s", medianOf(perSecond[0]), medianOf(perSecond[1]), medianOf(perSecond[0])/medianOf(perSecond[1]), ">= 0.98")
	row(b, "the same, p99", "%.1f ms", medianOf(p99[0]), medianOf(p99[1]), medianOf(p99[0])/medianOf(p99[1]), "<= 1.2")
}

// proof restores and checks the newest backup as a follower's agent does.
func (r *rig) proof(ctx context.Context, b *testing.B) error {
	beside := r.nodes[r.others(r.leader("a", "b", "c"), "a", "b", "c")[0]]
	cmd := r.command(ctx, "backup", "verify", "--deep", "--store", r.store, "--cluster", "test", "--scratch", b.TempDir())
	if len(beside.way) > 0 {
		sh, err := exec.LookPath(beside.way[0])
		must(b, err)
		cmd.Path, cmd.Args = sh, append(slices.Clone(beside.way), cmd.Args...)
	}
	_, err := background.Run(cmd, 3*time.Hour*time.Duration(setting(b, "QUORATE_BENCH_MIB", 1024))/1024)
	return err
}

// command is of quorate, ended gently with its context.
func (r *rig) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute
	var errOut bytes.Buffer
	cmd.Env, cmd.Stdout, cmd.Stderr = r.commandEnv(), io.Discard, &errOut
	return cmd
}

// patiently runs a command of quorate that may take minutes, to its end.
func (r *rig) patiently(ctx context.Context, args ...string) error {
	if ctx.Err() != nil {
		return nil
	}
	cmd := r.command(context.WithoutCancel(ctx), args...)
	if err := cmd.Run(); err != nil {
		return errors.Join(err, errors.New(fmt.Sprint(cmd.Stderr)))
	}
	return nil
}

// run is for what others have made.
func run(b *testing.B, cmd *exec.Cmd) {
	b.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
}
