package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/cluster"
)

// startAll runs the agents of these hosts.
func startAll(hosts ...*host) {
	for _, h := range hosts {
		h.start()
	}
}

// wipeAll ends these hosts, all agents before the first etcd, and loses their
// disks.
func wipeAll(hosts ...*host) {
	for _, h := range hosts {
		h.killAgent()
	}
	for _, h := range hosts {
		h.wipe()
	}
}

// does runs the program and wants exit code 0.
func (r *rig) does(args ...string) string {
	r.t.Helper()
	out, errOut, code := r.quorate(args...)
	if code != 0 {
		r.t.Fatalf("quorate %s: exit code %d\n%s%s", strings.Join(args, " "), code, out, errOut)
	}
	return out
}

// agentFlag names the host's agent to a command.
func (h *host) agentFlag() string { return "--agent=" + h.addr + ":2378" }

// backup takes one by the command line.
func (r *rig) backup(h *host) cluster.Backup {
	r.t.Helper()
	return parsed[cluster.Backup](r.t, r.does("backup", "create", h.agentFlag(), "-o", "json"))
}

func parsed[T any](t testing.TB, text string) T {
	t.Helper()
	var v T
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return v
}

// charter is the one that the host's agent lives by.
func (h *host) charter() cluster.Charter {
	h.r.t.Helper()
	r, err := h.report()
	must(h.r.t, err)
	if r.Charter == nil {
		h.r.t.Fatalf("%s knows no charter", h.name)
	}
	return *r.Charter
}

// inEpoch wants these hosts to live by the charter of that epoch.
func (r *rig) inEpoch(want cluster.Epoch, names ...string) cluster.Charter {
	r.t.Helper()
	var c cluster.Charter
	for _, n := range names {
		if c = r.nodes[n].charter(); c.Epoch != want {
			r.t.Fatalf("%s lives in epoch %d, want %d; there may be two clusters", n, c.Epoch, want)
		}
	}
	return c
}

// log is what the host's agents have logged so far.
func (h *host) log() string {
	h.r.t.Helper()
	raw, err := os.ReadFile(filepath.Join(h.r.dir, h.name+".log"))
	must(h.r.t, err)
	return string(raw)
}

// holds waits for a reason and wants it in n of the next reports: the agent has had
// the chance to do otherwise. A report that came late, or an election, may change it for
// a moment; then the reason comes back, from whoever is the keeper by then.
func (h *host) holds(limit time.Duration, reason string, n int) {
	h.r.t.Helper()
	h.says(limit, reason)
	var last time.Time
	for range n {
		rep := h.next(last)
		if last = rep.At; because(reason)(rep) != nil {
			h = h.r.whoSays(limit, h, reason)
		}
	}
}

// whoSays waits for a reason from a host, or from another one that leads by now.
func (r *rig) whoSays(limit time.Duration, h *host, reason string) (who *host) {
	r.t.Helper()
	r.eventually(limit, h.name+" stands by its reason", func() error {
		rep, err := h.report()
		if err == nil {
			err = because(reason)(rep)
		}
		if who = h; err == nil {
			return nil
		}
		for _, other := range r.nodes {
			if now, late := other.report(); late == nil && now.Keeper && because(reason)(now) == nil {
				who = other
				return nil
			}
		}
		return err
	})
	return who
}

// metrics is what Prometheus would read.
func (h *host) metrics() string {
	h.r.t.Helper()
	text := ""
	h.r.eventually(10*time.Second, "metrics of "+h.name, func() error {
		resp, err := h.get(2378, "/metrics")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		var b strings.Builder
		if _, err := bufio.NewReader(resp.Body).WriteTo(&b); err != nil {
			return err
		}
		text = b.String()
		return nil
	})
	return text
}

// peersLine is one entry of the peers file.
func (h *host) peersLine(state string) string {
	return fmt.Sprintf("- {name: %s, host: %s, state: %s}\n", h.name, h.addr, state)
}

// listStates writes the peers file, name=state.
func (r *rig) listStates(entries ...string) {
	r.t.Helper()
	text := ""
	for _, e := range entries {
		name, state, _ := strings.Cut(e, "=")
		if state == "" {
			state = "running"
		}
		text += r.nodes[name].peersLine(state)
	}
	r.writePeers(text)
}

// writeMany puts n keys, each acknowledged.
func (r *rig) writeMany(c *clientv3.Client, prefix string, n int) {
	r.t.Helper()
	for i := range n {
		r.put(c, fmt.Sprintf("%s%03d", prefix, i), strconv.Itoa(i))
	}
}

// wantMany wants all that writeMany has put.
func (r *rig) wantMany(c *clientv3.Client, prefix string, n int) {
	r.t.Helper()
	r.eventually(20*time.Second, fmt.Sprintf("%d keys %s…", n, prefix), func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		got, err := c.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err == nil && got.Count != int64(n) {
			err = fmt.Errorf("lost writes, or writes that should be undone: %d are there", got.Count)
		}
		return err
	})
}

// rolling is three healthy members.
func rolling(t testing.TB, flags ...string) *rig {
	r := newRig(t, flags...)
	r.trio()
	r.forms()
	return r
}

// forms starts the three, and waits until they are healthy.
func (r *rig) forms() {
	r.t.Helper()
	for _, h := range r.nodes {
		h.start()
	}
	r.voters(time.Minute, "a", "b", "c")
}

func (r *rig) clientURLs() (all []string) {
	for _, h := range r.nodes {
		all = append(all, h.url(2379))
	}
	return all
}

// formed is three running voters.
func formed(t testing.TB, flags ...string) (r *rig, a, b, c *host) {
	t.Helper()
	r = newRig(t, flags...)
	a, b, c = r.trio()
	for _, h := range []*host{a, b, c} {
		h.start()
	}
	r.voters(40*time.Second, "a", "b", "c")
	return r, a, b, c
}

// entries is a peers file's text: each a name, or name=state.
func (r *rig) entries(list ...string) string {
	var b strings.Builder
	for _, each := range list {
		name, state, found := strings.Cut(each, "=")
		if !found {
			state = "running"
		}
		fmt.Fprintf(&b, "- {name: %s, host: %s, state: %s}\n", name, r.nodes[name].addr, state)
	}
	return b.String()
}

var abc = []string{"a", "b", "c"}

// storeFlags name the rig's store to commands that ask no agent.
func (r *rig) storeFlags(keys []string) []string {
	return append([]string{"--store", r.store, "--cluster", "test"}, keys...)
}

// runEtcd runs the built-in etcd on a data directory by hand, until the test ends.
func (h *host) runEtcd(name, dir string) *exec.Cmd {
	h.r.t.Helper()
	peer, client := h.url(2380), h.url(2379)
	cmd := exec.Command(program, "etcd", "--name", name, "--data-dir", dir, "--listen-client-urls", client,
		"--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer)
	must(h.r.t, cmd.Start())
	h.r.t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	return cmd
}

// damage flips one bit in the middle of a file.
func damage(t *testing.T, path string) {
	t.Helper()
	raw, err := os.ReadFile(path)
	must(t, err)
	raw[len(raw)/2] ^= 1
	must(t, os.WriteFile(path, raw, 0o600))
}

// flagsOfKeys returns the flags that name the output of `quorate backup keygen dir`.
func flagsOfKeys(t testing.TB, dir string) []string {
	t.Helper()
	recipient, err := os.ReadFile(filepath.Join(dir, "recipient.txt"))
	must(t, err)
	return []string{"--backup-recipient", strings.TrimSpace(string(recipient)), "--backup-identity-file", filepath.Join(dir, "identity.txt"),
		"--backup-sign-key-file", filepath.Join(dir, "sign.pem")}
}

// statusSays waits for a match in the output of `quorate status`, and returns its submatches.
func (h *host) statusSays(pattern string) (found []string) {
	h.r.t.Helper()
	h.r.eventually(20*time.Second, "status says "+pattern, func() error {
		out, _, _ := h.r.quorate("status", h.agentFlag())
		if found = regexp.MustCompile(pattern).FindStringSubmatch(out); found == nil {
			time.Sleep(500 * time.Millisecond)
			return errors.New(out)
		}
		return nil
	})
	return found
}
