//go:build integration && long

package e2e

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// BenchmarkCommands times the commands that read or change data, and the status page, with TLS and keys.
// Each database has a week of history. A full size is compared with its tenth, if that has run before it.
//
// -bench selects sizes and commands, as in Commands/^keys/(data_get|undelete). QUORATE_BENCH_PAST names a
// directory that keeps the generated stores between runs.
func BenchmarkCommands(b *testing.B) {
	b.Setenv("GOGC", "") // the commands inherit it
	dir, spent := cmp.Or(os.Getenv("QUORATE_BENCH_PAST"), b.TempDir()), map[string]expense{}
	for _, size := range []struct {
		name string
		population
	}{
		{"small", population{secrets: 500, sessions: 2000}},
		{"bytes-tenth", population{secrets: 11_000, sessions: 2000}},
		{"bytes-full", population{secrets: 110_000, sessions: 2000}}, // 2 GB
		{"keys-tenth", population{secrets: 500, sessions: 500_000}},
		{"keys-full", population{secrets: 500, sessions: 5_000_000}},
	} {
		b.Run(size.name, func(b *testing.B) {
			t := &commandTimer{b: b, past: pastOf(b, filepath.Join(dir, size.name), size.population), population: size.population, spent: spent}
			// The wait is over before anything is timed, and a restore test would run beside the commands.
			t.r = newRig(b, "--size=1", "--founding-wait=4s", "--backup-verify-interval=0", "--etcd-flags=--quota-backend-bytes=8589934592")
			t.r.useKeys(t.keys())
			run(b, exec.Command("cp", "-al", filepath.Join(t.Dir, "store"), t.r.dir)) // a store replaces files, and never changes one
			fmt.Fprintf(os.Stderr, "%s has %d MB\n", size.name, t.Bytes/1e6)
			t.readStore()
			t.askAgent()
		})
	}
}

// expense is what one command took, together with the agent's work for it. etcd's is left out.
type expense struct{ seconds, cpu, mb float64 }

type commandTimer struct {
	past
	population
	b     *testing.B
	r     *rig
	agent *host              // nil until a command needs one
	spent map[string]expense // by benchmark
}

func (t *commandTimer) ago(d time.Duration) string { return t.End.Add(-d).Format(time.RFC3339) }

// readStore times the commands that need no agent.
func (t *commandTimer) readStore() {
	out := filepath.Join(t.r.dir, "out")
	timed := func(name string, args ...string) {
		t.time(name, func() {}, t.command(append(args, t.r.storeFlags(nil)...)...))
		must(t.b, os.RemoveAll(out))
	}
	session, halfHour, days := t.key(tenants+heartbeats+t.secrets+7), t.ago(30*time.Minute), t.ago(oldDeletion+time.Hour)
	timed("backup list", "backup", "list")
	timed("backup verify", "backup", "verify")
	timed("backup verify deep", "backup", "verify", "--deep")
	timed("backup verify all", "backup", "verify", "--all")
	timed("backup prune dry", "backup", "prune", "--dry-run")
	timed("backup export", "backup", "export", out)
	timed("restore dry", "restore", "--dry-run")
	timed("restore newest", "restore", "--to", out)
	timed("restore days", "restore", "--to", out, "--at", days)
	timed("data get key", "data", "get", session, "--at", halfHour)
	timed("data get all", "data", "get", "--prefix", "/", "--at", halfHour)
	timed("data get decode", "data", "get", "--prefix", "/registry/secrets/"+tenantName(2), "--decode")
	timed("data usage", "data", "usage")
	timed("data diff prefix", "data", "diff", "--prefix", "/registry/secrets/"+tenantName(0), "--from", halfHour)
	timed("data diff all", "data", "diff", "--from", halfHour)
	timed("data diff days", "data", "diff", "--from", days, "--values")
	timed("data log all", "data", "log", "--from", halfHour)
	timed("data log week", "data", "log", t.key(tenants))

	export := func() {
		must(t.b, t.command(append([]string{"backup", "export", out}, t.r.storeFlags(nil)...)...)(nil))
	}
	t.time("backup import", export, t.command("backup", "import", out, "--store", "file://"+out+"-store?create_dir=true"))
	must(t.b, errors.Join(os.RemoveAll(out), os.RemoveAll(out+"-store")))
}

// askAgent times the commands that need a cluster. The last ones change its data.
func (t *commandTimer) askAgent() {
	a := t.r.machine("a", 11)
	timed := func(name string, args ...string) {
		t.time(name, t.recover, t.command(append(args, a.agentFlag())...))
	}
	halfHour := t.ago(30 * time.Minute)
	timed("agent status", "status")
	timed("agent top", "top")
	t.time("agent page", t.recover, t.page)
	timed("agent backup create", "backup", "create")
	timed("agent undelete list", "undelete")
	timed("agent undelete days", "undelete", "namespace/"+tenantName(1), "--dry-run")
	timed("agent undelete recent", "undelete", "namespace/"+tenantName(0), "--yes")
	secret := filepath.Base(t.key(tenants + heartbeats + 2))
	timed("agent rewind object", "rewind", "secret/"+secret, "-n", tenantName(2), "--at", halfHour, "--dry-run")
	timed("agent rewind prefix", "rewind", "--prefix", "/fleet/", "--at", halfHour, "--yes")
	timed("agent rewind sessions", "rewind", "--prefix", "/sessions/", "--at", halfHour, "--yes")
	timed("agent rewind cluster", "rewind", "--at", halfHour, "--yes")
}

// recover starts a member from the history's end, once.
func (t *commandTimer) recover() {
	if t.agent != nil {
		return
	}
	r := t.r
	t.agent = r.nodes["a"]
	r.list("a")
	t.agent.start()
	r.eventually(time.Minute, "the recovery is accepted", func() error {
		return t.command("recover", "--backup", t.Newest, "--yes", t.agent.agentFlag())(nil)
	})
	r.voters(5*time.Minute, "a")
	r.ships(5*time.Minute, t.agent)
	put, err := r.client("a").Put(t.b.Context(), "k", "shipped by the agent")
	must(t.b, err)
	r.eventually(time.Minute, "the put is stored", func() error { // awaitShipped would read the whole database
		report, err := t.agent.report()
		if err == nil && (report.Log == nil || report.Log.End.Revision < put.Header.Revision) {
			err = fmt.Errorf("the log is %+v", report.Log)
		}
		return err
	})
}

// page asks what a browser asks, until the page shows the snapshots.
func (t *commandTimer) page(chan<- int) error {
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(50 * time.Millisecond) {
		var all bytes.Buffer
		for _, path := range []string{"/", "/page/history", "/page/state"} {
			answer, err := t.agent.get(2378, path)
			if err != nil {
				return err
			}
			_, err = io.Copy(&all, answer.Body)
			if answer.Body.Close(); err != nil || answer.StatusCode != http.StatusOK {
				return errors.Join(err, fmt.Errorf("%s: %s", path, answer.Status))
			}
		}
		if bytes.Contains(all.Bytes(), []byte(`"snapshots":[{`)) {
			return nil
		}
	}
	return errors.New("the page shows no snapshots")
}

// command returns a function that runs quorate, and sends its pid.
func (t *commandTimer) command(args ...string) func(started chan<- int) error {
	return func(started chan<- int) error {
		cmd := t.r.command(t.b.Context(), args...)
		cmd.Stdout = nil
		if err := cmd.Start(); err != nil {
			return err
		}
		if started != nil {
			started <- cmd.Process.Pid
		}
		isDegraded := func() bool { return args[0] == "status" && cmd.ProcessState.ExitCode() == 1 }
		if err := cmd.Wait(); err != nil && !isDegraded() {
			return fmt.Errorf("%v: %w\n%s", args, err, cmd.Stderr)
		}
		return nil
	}
}

// time runs prepare and do if the benchmark is selected, and reports what do took.
func (t *commandTimer) time(name string, prepare func(), do func(started chan<- int) error) {
	t.b.Run(name, func(b *testing.B) {
		prepare()
		e := t.measure(b, do)
		t.spent[b.Name()] = e
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(e.seconds, "s")
		b.ReportMetric(e.cpu, "cpu-s")
		b.ReportMetric(e.mb, "MB")
		if tenth, found := t.spent[strings.Replace(b.Name(), "-full/", "-tenth/", 1)]; found && strings.Contains(b.Name(), "-full/") {
			row(b, "s for "+b.Name()+", against a tenth of the size", "%.1f", e.seconds, tenth.seconds, e.seconds/tenth.seconds, "<= 10")
			row(b, "MB for that", "%.0f", e.mb, tenth.mb, e.mb/tenth.mb, "<= 10")
		}
	})
}

// measure takes as memory the highest sum of the resident sizes of the command, the agent, and their children but etcd.
func (t *commandTimer) measure(b *testing.B, do func(started chan<- int) error) (e expense) {
	var roots []int
	cpu := func() float64 { return cpuOf(os.Getpid(), ticksOfChildren) }
	if t.agent != nil {
		agent := t.agent.agent.Process.Pid
		roots = []int{agent}
		cpu = func() float64 {
			return cpuOf(os.Getpid(), ticksOfChildren) + cpuOf(agent, ticksOfChildren) + cpuOf(agent, ticksOfItself)
		}
	}
	started, ended := make(chan int), make(chan error)
	began, cpuBefore := time.Now(), cpu()
	go func() { ended <- do(started) }()
	for {
		select {
		case pid := <-started:
			roots = append(roots, pid)
		case err := <-ended:
			must(b, err)
			e.seconds, e.cpu = time.Since(began).Seconds(), cpu()-cpuBefore
			return e
		case <-time.After(20 * time.Millisecond):
		}
		var mb float64
		for _, root := range roots {
			member := childrenRunning(root, "--data-dir="+t.r.dir+"/a/etcd\x00")
			for _, pid := range append(childrenRunning(root, ""), root) {
				if !slices.Contains(member, pid) {
					mb += statField(pid, residentPages) * float64(os.Getpagesize()) / 1e6
				}
			}
		}
		e.mb = max(e.mb, mb)
	}
}

// Fields of /proc/PID/stat, counted from the one after the program's name.
const (
	ticksOfItself   = 11 // in user mode; the next field has those in the kernel
	ticksOfChildren = 13 // likewise, of those that have ended
	residentPages   = 21
)

func cpuOf(pid, field int) (seconds float64) {
	return (statField(pid, field) + statField(pid, field+1)) / 100
}

// statField is 0 for a process that has ended.
func statField(pid, field int) (value float64) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if _, rest, found := strings.Cut(string(stat), ") "); found {
		value, _ = strconv.ParseFloat(strings.Fields(rest)[field], 64)
	}
	return value
}
