//go:build integration

package e2e

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// situation prepares the only machine of a cluster. It returns what stops the processes that it leaves running.
type situation func(a *host) (stop func())

func emptyMachine(*host) func() { return func() {} }

// member is a member that quorate runs with these flags.
func member(flags func(a *host) []string) situation {
	return func(a *host) func() {
		a.start(flags(a)...)
		a.r.voters(60*time.Second, "a")
		a.r.put(a.r.client("a"), "before", "yes")
		return a.term
	}
}

func stopped(s situation) situation {
	return func(a *host) func() { s(a)(); return func() {} }
}

// handRun is an etcd of that version that quorate did not start, on a.handDir.
func handRun(version string) situation {
	return func(a *host) func() {
		peer, client := a.url(2380), a.url(2379)
		cmd := exec.Command(etcdbin.Etcd(a.r.t, version), "--name", "a", "--data-dir", a.handDir(), "--listen-client-urls", client, "--advertise-client-urls", client,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "a="+peer)
		must(a.r.t, cmd.Start())
		a.r.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
		a.r.put(a.r.client("a"), "before", "yes")
		return func() {
			a.start("--etcd-data-dir", a.handDir())
			a.statusSays(`cluster test +healthy`) // the guide's condition for the next step
			must(a.r.t, cmd.Process.Signal(syscall.SIGTERM))
			_ = cmd.Wait()
			a.term()
		}
	}
}

// TestGoMeansItStarts: after doctor's go the member serves with the same settings, and has the data
// that it had. Each no-go names its cause, so that a doctor that never says go does not pass.
func TestGoMeansItStarts(t *testing.T) {
	t.Parallel()
	type settings = func(a *host) []string
	with := func(flags ...string) settings { return func(*host) []string { return flags } }
	path := func(a *host, name string) string { return filepath.Join(a.r.dir, name) }
	peers := func(text string) settings {
		return func(a *host) []string { a.r.writePeers(strings.ReplaceAll(text, "HOST", a.addr)); return nil }
	}
	etcd := func(version string) settings {
		return func(a *host) []string { return []string{"--etcd", etcdbin.Etcd(a.r.t, version)} }
	}
	convert := func(more settings) settings {
		return func(a *host) []string {
			a.r.does("tls", "init", path(a, "ca"))
			return append(more(a), "--tls-dir", path(a, "ca"), "--tls-convert")
		}
	}
	taken := func(port int, flags ...string) settings {
		return func(a *host) []string {
			ln, err := net.Listen("tcp", fmt.Sprint(a.addr, ":", port))
			must(a.r.t, err)
			a.r.t.Cleanup(func() { ln.Close() })
			return flags
		}
	}
	adopting := func(a *host) []string { return []string{"--etcd-data-dir", a.handDir()} }
	type row struct {
		name     string
		settings settings
		noGo     string // "": go
	}
	// The rows of one machine run in order. Only its last may be a go, which starts the member.
	for name, machine := range map[string]struct {
		is   situation
		rows []row
	}{
		"empty": {emptyMachine, []row{
			{"a size that the list cannot reach", with("--size", "5"), "too_few_peers"},
			{"a store below a file", func(a *host) []string { return []string{"--store", "file://" + a.r.peersFile() + "/x?create_dir=true"} }, "not a directory"},
			{"a health port in use", taken(2377, "--health-port", "2377"), "held by"},
			{"a mistake in the peers file", peers("- {name: a, host: HOST}\n- {name: b, adress: HOST}\n"), "adress"},
			{"a node that is not listed", peers("- {name: b, host: HOST, peer_port: 2390, agent_port: 2388}\n"), "not_discovered"},
			{"a node under another name", peers("- {name: b, host: HOST}\n"), "name_mismatch"},
			{"the defaults", peers("- {name: a, host: HOST}\n"), ""},
		}},
		"a running member": {member(with()), []row{
			{"another cluster", with("--cluster", "other"), "data_other_cluster"},
			{"another data directory", func(a *host) []string { return []string{"--data-dir", path(a, "other")} }, "set --etcd-data-dir"},
			{"an older etcd", etcd(etcdbin.V35), "neither that minor version nor the next"},
			{"a new health port in use", taken(2377, "--health-port", "2377"), "held by"},
			{"a new etcd flag", with("--etcd-flags=--heartbeat-interval=50"), ""},
		}},
		"a running member on 3.4": {member(etcd(etcdbin.V34)), []row{
			{"a conversion to TLS", convert(etcd(etcdbin.V34)), "3.5.8"},
			{"the built-in etcd", with(), "neither that minor version nor the next"},
			{"the next minor version", etcd(etcdbin.V35), ""},
		}},
		"a stopped member": {stopped(member(with())), []row{
			{"another cluster", with("--cluster", "other"), "data_other_cluster"},
			{"an older etcd", etcd(etcdbin.V35), "neither that minor version nor the next"},
			{"no change", with(), ""},
		}},
		"a hand-run 3.5": {handRun(etcdbin.V35), []row{
			{"no etcd-data-dir", with(), "set --etcd-data-dir"},
			{"the built-in etcd", adopting, ""},
		}},
		"a hand-run 3.4": {handRun(etcdbin.V34), []row{
			{"a conversion to TLS", convert(adopting), "3.5.8"},
			{"the built-in etcd", adopting, ""},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, "--size", "1")
			a := r.machine("a", 11)
			r.list("a")
			stop := machine.is(a)
			for _, row := range machine.rows {
				flags := row.settings(a)
				causes := a.noGos(flags...)
				if (causes == "") != (row.noGo == "") || !strings.Contains(causes, row.noGo) {
					t.Errorf("%s: want no-go for %q, got %q", row.name, row.noGo, causes)
				}
				if causes != "" {
					continue
				}
				stop()
				a.start(flags...)
				r.voters(60*time.Second, "a")
				if name != "empty" {
					r.wantValue(r.client("a"), "before", "yes")
				}
				return
			}
		})
	}
}

// noGos are doctor's reasons against these settings. It leaves out the fsync latency of a busy test machine.
func (h *host) noGos(flags ...string) (causes string) {
	h.r.t.Helper()
	_, checks, _ := h.examine(flags...)
	for _, c := range checks {
		if c.Verdict == doctor.NoGo && c.Name != "fsync" {
			causes += c.Name + ": " + c.Say + "\n"
		}
	}
	return causes
}

// TestAdoptedMemberCannotStart: status fails a start-up check while the old etcd still hides it,
// and is healthy once the configuration file is corrected.
func TestAdoptedMemberCannotStart(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a := r.machine("a", 11)
	r.list("a")
	r.byHand(a)
	r.put(r.client("a"), "before", "yes")
	file := filepath.Join(r.dir, "config.yaml")
	must(t, os.WriteFile(file, []byte("etcd-flags: [--auto-compaction-retention=banana]\n"), 0o600))
	a.start("--config", file, "--etcd-data-dir", a.handDir())
	a.statusSays(`(?s)degraded \[cannot_start\].*do not stop the old etcd yet: etcd does not start with these flags.*banana`)
	must(t, os.WriteFile(file, []byte("etcd-flags: [--auto-compaction-retention=1h]\n"), 0o600))
	a.statusSays(`cluster test +healthy`)
}
