//go:build integration && long

package e2e

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/weekstore"
)

// week is a rig whose store is a copy of a weekstore.Week.
type week struct {
	*weekstore.Week
	b         *testing.B
	r         *rig
	snapshots []cluster.Backup // the newest first
}

// cost is what one command took.
type cost struct {
	seconds, mb float64
	out         []byte
}

// BenchmarkWeek reads the slowest points of a week of encrypted and signed backups.
// QUORATE_BENCH_WEEK names a directory that keeps the week between runs. With QUORATE_BENCH_WHOLE=1 every hour is busy.
func BenchmarkWeek(b *testing.B) {
	b.Setenv("GOGC", "") // the commands inherit it
	w := newWeek(b, "week", weekstore.Shape{Hours: weekstore.Hours, Spacing: 1, Whole: setting(b, "QUORATE_BENCH_WHOLE", 0) == 1})
	const half, worst = 30 * time.Minute, time.Hour - time.Second

	base := w.restore(half)
	base = slices.MinFunc([]cost{base, w.restore(half)}, func(a, b cost) int { return cmp.Compare(a.seconds, b.seconds) })
	against := func(name string, c cost, want string) {
		row(b, fmt.Sprintf("s %s (%.0f MB), against a restore of 30 minutes (%.0f MB)", name, c.mb, base.mb), "%.1f", c.seconds, base.seconds, c.seconds/base.seconds, want)
	}
	restore := w.restore(worst)
	against("to restore the worst point", restore, "<= 2.5")
	against("for ten minutes of data log there", w.read("data", "log", "--from", w.at(worst-10*time.Minute), "--to", w.at(worst)), "<= 2.5")
	w.estimate("30 minutes", half, base)
	w.estimate("the worst point", worst, restore)
	loose := w.snapshots[1].At.Sub(w.Began) + worst
	w.estimate("an hour of unpacked log", loose, w.restore(loose))
	w.sizes()

	a := w.recover()
	against("to undelete --at the worst point", w.undelete(a, "team-0", "--at", w.at(weekstore.EarlyDeletion-time.Second)), "<= 5")
	against("to undelete by name after five days", w.undelete(a, "team-1"), "<= 10")
}

// BenchmarkLargeWeek restores the worst point of that load with a database of 2 GB. Its store has only the
// longest stretch between two snapshots that retention keeps, and half an hour after it.
func BenchmarkLargeWeek(b *testing.B) {
	b.Setenv("GOGC", "")
	const hours = 8
	w := newWeek(b, "large", weekstore.Shape{Hours: hours, Spacing: hours, Whole: true, Idle: 1_440_000})
	if kept := w.longestStretch(); kept != hours {
		b.Errorf("retention keeps snapshots %.0f hours apart, so the worst point is not the one that is measured", kept)
	}
	base, worst := w.restore(time.Second), w.restore(hours*time.Hour-time.Second)
	row(b, fmt.Sprintf("s to restore the worst point of 2 GB (%.0f MB), against the second after its snapshot (%.0f MB)", worst.mb, base.mb), "%.1f",
		worst.seconds, base.seconds, worst.seconds/base.seconds, "<= 2")
}

func newWeek(b *testing.B, name string, shape weekstore.Shape) *week {
	began := time.Now()
	built, err := weekstore.Build(b.Context(), filepath.Join(cmp.Or(os.Getenv("QUORATE_BENCH_WEEK"), b.TempDir()), name), shape,
		func(text string) { fmt.Fprintln(os.Stderr, text) })
	must(b, err)
	fmt.Fprintf(os.Stderr, "the week is ready after %s\n", time.Since(began).Round(time.Second))
	// The quiet hours make the log look small, so the agent is told to keep what sizes checks that it would keep.
	w := &week{Week: built, b: b, r: newRig(b, "--size=1", "--backup-key-dir", built.KeyDir(), "--backup-verify-interval=0", "--backup-keep-hourly=200", "--backup-window=10d")}
	copied := filepath.Join(w.r.dir, "store")
	if exec.Command("cp", "-al", built.StoreDir(), copied).Run() != nil { // a store replaces files, and never changes one
		copyDisk(b, copied, built.StoreDir())
	}
	keys, err := built.Sealer()
	must(b, err)
	st, err := store.Open(b.Context(), w.r.store, weekstore.Cluster)
	must(b, err)
	defer st.Close()
	w.snapshots, _, err = backup.List(b.Context(), backup.Sealed(st, keys))
	must(b, err)
	return w
}

func (w *week) at(since time.Duration) string { return w.Began.Add(since).Format(time.RFC3339) }

func (w *week) read(args ...string) cost {
	return w.measure(0, append(args, "--store", w.r.store, "--cluster", weekstore.Cluster, "--backup-key-dir", w.KeyDir())...)
}

func (w *week) restore(since time.Duration) cost {
	dir := w.b.TempDir()
	defer os.RemoveAll(dir)
	return w.read("restore", "--to", dir, "--at", w.at(since))
}

func (w *week) estimate(what string, since time.Duration, real cost) {
	var dry struct{ Expected time.Duration }
	must(w.b, json.Unmarshal(w.read("restore", "--dry-run", "-o", "json", "--at", w.at(since)).out, &dry))
	row(w.b, "s that --dry-run estimates for "+what+", against the restore", "%.1f", dry.Expected.Seconds(), real.seconds, dry.Expected.Seconds()/real.seconds, "0.5 to 2")
}

// sizes reports what the store takes.
func (w *week) sizes() {
	b, newest := w.b, w.snapshots[0]
	row(b, fmt.Sprintf("MB for a day of snapshots of %.1f MB, against a day of log", float64(newest.StoredSize)/1e6), "%.0f",
		24*float64(newest.StoredSize)/1e6, 24*float64(w.HourBytes)/1e6, float64(newest.StoredSize)/float64(w.HourBytes), "<= 2")
	if hours := w.longestStretch(); hours > 1 {
		b.Errorf("retention keeps snapshots %.0f hours apart, so the worst point is not the one that is measured", hours)
	}
}

// longestStretch returns the most hours between the snapshots that plan.Expire keeps of a week in which every hour is busy.
func (w *week) longestStretch() (hours float64) {
	const entriesAnHour = 20 * 3600
	in := plan.Inventory{Now: time.Now()}
	for hour := range weekstore.Hours + 1 {
		s := w.snapshots[0]
		s.Key, s.At = fmt.Sprintf("%03d", hour), in.Now.Add(time.Duration(hour-weekstore.Hours)*time.Hour)
		s.Index, s.Revision = uint64(1+hour*entriesAnHour), int64(1+hour*entriesAnHour)
		in.Snapshots = append(in.Snapshots, s)
	}
	in.Chains = []plan.StoredChain{{Epoch: 1, Number: 1, First: 2, Last: weekstore.Hours * entriesAnHour, Size: weekstore.Hours * w.HourBytes}}
	gone := plan.Expire(in, plan.Retention{Last: 10, Hourly: 24, Daily: 7, Weekly: 4, Window: 7 * 24 * time.Hour}).Snapshots
	kept := slices.DeleteFunc(in.Snapshots, func(s cluster.Backup) bool { return slices.Contains(gone, s) })
	for i := 1; i < len(kept); i++ {
		hours = max(hours, kept[i-1].At.Sub(kept[i].At).Abs().Hours())
	}
	return hours
}

// recover starts a cluster from the week's end, as after the loss of its ledger.
func (w *week) recover() *host {
	r, a := w.r, w.r.machine("a", 11)
	r.list("a")
	a.start()
	r.eventually(time.Minute, "the recovery is accepted", func() error {
		return r.patiently(w.b.Context(), "recover", "--backup", w.snapshots[0].Key, "--yes", a.agentFlag())
	})
	r.voters(2*time.Minute, "a")
	return a
}

func (w *week) undelete(a *host, namespace string, flags ...string) cost {
	client := w.r.client("a")
	w.r.put(client, "k", "shipped by the agent")
	w.r.awaitShipped(client, "--backup-key-dir", w.KeyDir())
	c := w.measure(a.agent.Process.Pid, append([]string{"undelete", "namespace/" + namespace, "--yes", a.agentFlag()}, flags...)...)
	back, err := client.Get(w.b.Context(), "/registry/configmaps/"+namespace+"/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if must(w.b, err); back.Count != weekstore.ObjectsInNamespace-1 {
		w.b.Fatalf("%s has %d ConfigMaps, want %d", namespace, back.Count, weekstore.ObjectsInNamespace-1)
	}
	return c
}

// measure runs a command. Its memory is the sum of the peaks of its process and that one's children.
// If agent is a pid, it is the peak of the agent's search instead.
func (w *week) measure(agent int, args ...string) (c cost) {
	var out bytes.Buffer
	cmd := w.r.command(w.b.Context(), args...)
	cmd.Stdout = &out
	syscall.Sync()
	began, ended, peaks := time.Now(), make(chan error, 1), map[int]float64{}
	must(w.b, cmd.Start())
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			if err != nil {
				w.b.Fatalf("%v: %v\n%s%s", args, err, &out, cmd.Stderr)
			}
			c.seconds, c.out = time.Since(began).Seconds(), out.Bytes()
			for _, mb := range peaks {
				c.mb += mb
			}
			fmt.Fprintf(os.Stderr, "%s took %.1f s and %.0f MB\n", strings.Join(args[:2], " "), c.seconds, c.mb)
			return c
		case <-time.After(100 * time.Millisecond):
		}
		pids := append(childrenRunning(cmd.Process.Pid, "replay-worker"), cmd.Process.Pid)
		if agent > 0 {
			pids = childrenRunning(agent, "find-deleted")
		}
		for _, pid := range pids {
			peaks[pid] = max(peaks[pid], residentPeak(pid))
		}
	}
}

// childrenRunning returns the children of a process that run a subcommand.
func childrenRunning(parent int, subcommand string) (pids []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", parent))
	for _, list := range lists {
		children, _ := os.ReadFile(list) // its thread may have ended
		for child := range strings.FieldsSeq(string(children)) {
			args, _ := os.ReadFile("/proc/" + child + "/cmdline")
			if pid, err := strconv.Atoi(child); err == nil && bytes.Contains(args, []byte(subcommand)) {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

// residentPeak is in MB, and 0 for a process that has ended.
func residentPeak(pid int) (mb float64) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, _ = fmt.Sscan(rest, &mb)
	return mb * 1024 / 1e6
}
