//go:build integration

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// owned is a cluster that the test runs itself, beside agents with --backup-only.
type owned struct {
	*rig
	version, token string
	members        []*host
	more           []string // of etcd's flags
	etcds          map[*host]*exec.Cmd
}

const ownedPatience = 30 * time.Second

func (r *rig) own(version string, members []*host, flags ...string) *owned {
	o := &owned{rig: r, version: version, token: "first", members: members, more: flags, etcds: map[*host]*exec.Cmd{}}
	r.t.Cleanup(func() { o.stopEtcd(o.members...) })
	o.startEtcd(members...)
	return o
}

// identity are the flags that etcd and etcdutl share.
func (o *owned) identity(h *host) []string {
	var initial []string
	for _, m := range o.members {
		initial = append(initial, m.name+"="+m.url(2380))
	}
	return []string{"--name", h.name, "--data-dir", h.ownersDir(), "--initial-advertise-peer-urls", h.url(2380),
		"--initial-cluster", strings.Join(initial, ","), "--initial-cluster-token", o.token}
}

func (o *owned) startEtcd(hosts ...*host) {
	for _, h := range hosts {
		listen := []string{"--listen-peer-urls", h.url(2380), "--listen-client-urls", h.url(2379), "--advertise-client-urls", h.url(2379)}
		command := slices.Concat(h.way, []string{etcdbin.Etcd(o.t, o.version)}, o.identity(h), listen, o.more)
		cmd := exec.Command(command[0], command[1:]...)
		cmd.SysProcAttr, cmd.ExtraFiles = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}, heldNetwork
		must(o.t, cmd.Start())
		o.etcds[h] = cmd
	}
}

func (o *owned) stopEtcd(hosts ...*host) {
	for _, h := range hosts {
		if cmd := o.etcds[h]; cmd != nil {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
			delete(o.etcds, h)
		}
	}
}

// restore replaces every member's data with etcd's own tool. Another token gives another cluster ID.
func (o *owned) restore(file, token string) {
	o.t.Helper()
	o.stopEtcd(o.members...)
	o.token = token
	tool := etcdbin.Etcdutl
	if o.version == etcdbin.V34 {
		tool = etcdbin.Etcdctl
	}
	for _, h := range o.members {
		must(o.t, os.RemoveAll(h.ownersDir()))
		if out, err := exec.Command(tool(o.t, o.version), append([]string{"snapshot", "restore", file}, o.identity(h)...)...).CombinedOutput(); err != nil {
			o.t.Fatalf("%v: %s", err, out)
		}
	}
	o.startEtcd(o.members...)
}

// backUp starts an agent. It names the directory, because other tests' etcds run on this machine too.
func (h *host) backUp(more ...string) {
	h.run(slices.Concat(h.ownFlags(), []string{"--backup-only", "--etcd-data-dir", h.ownersDir()}, more))
}

func (h *host) ownFlags() []string {
	return []string{"--store", h.r.store, "--cluster", "test", "--data-dir", h.dataDir(), "--dead-after", "6s"}
}

// command runs quorate as on the host, where it must find the agent by itself.
func (h *host) command(args ...string) (output string, code int) {
	out, errOut, code := h.r.quorateBy([]string{"env", "-u", "QUORATE_CONFIG", "QUORATE_DATA_DIR=" + h.dataDir()}, args...)
	return out + errOut, code
}

// showsStatus waits for a code, which is empty if the cluster is healthy, and for texts in the status's JSON.
func (h *host) showsStatus(code status.Code, texts ...string) {
	h.r.t.Helper()
	h.r.eventually(ownedPatience, fmt.Sprintf("status %q with %q", code, texts), func() error {
		var s control.Status
		out, _ := h.command("status", "-o", "json")
		if json.Unmarshal([]byte(out), &s) != nil || s.Code != code || slices.ContainsFunc(texts, func(t string) bool { return !strings.Contains(out, t) }) {
			time.Sleep(500 * time.Millisecond) // each try starts a process
			return fmt.Errorf("%s", out)
		}
		return nil
	})
}

// storeSays waits until a command that reads the store prints the text.
func (r *rig) storeSays(text string, args ...string) {
	r.t.Helper()
	r.eventually(ownedPatience, fmt.Sprint(args, " prints ", text), func() error {
		out, errOut, _ := r.quorate(append(args, "--store", r.store, "--cluster", "test")...)
		if !strings.Contains(out, text) {
			time.Sleep(500 * time.Millisecond)
			return fmt.Errorf("%s%s", out, errOut)
		}
		return nil
	})
}

// putStored writes a key, waits until the store's newest state has it, and returns its revision.
func (r *rig) putStored(c *clientv3.Client, key, value string) (revision int64) {
	r.t.Helper()
	r.eventually(ownedPatience, "a write", func() error {
		ctx, cancel := context.WithTimeout(r.t.Context(), 5*time.Second)
		defer cancel()
		answer, err := c.Put(ctx, key, value)
		if err == nil {
			revision = answer.Header.Revision
		}
		return err
	})
	r.storeSays(value, "data", "get", key)
	return revision
}

func (r *rig) exportNewest() string {
	r.t.Helper()
	file := filepath.Join(r.t.TempDir(), "snapshot.db")
	r.storeSays("exported", "backup", "export", file, "--exact") // a raised revision would make the restore easy to notice
	return file
}

// passesRestoreTest waits until the agent has restored the backups, and found etcd's key hash.
func (h *host) passesRestoreTest() {
	h.r.t.Helper()
	h.r.eventually(ownedPatience, "a restore test", func() error {
		log, err := os.ReadFile(h.dataDir() + ".log")
		if err == nil && !strings.Contains(string(log), "compared=true") {
			err = fmt.Errorf("none has passed")
		}
		return err
	})
}

// ownersRestores has the owner restore an export twice: under the same cluster ID, and under a new one.
func ownersRestores(o *owned, h *host) {
	c := o.client(h.name)
	h.showsStatus("")
	o.putStored(c, "k", "exported")
	file := o.exportNewest()
	o.putStored(c, "k", "first life")
	for _, token := range []string{o.token, "second"} {
		o.restore(file, token)
		o.putStored(c, "after", "token "+token)
		o.wantValue(c, "k", "exported")
		o.storeSays("exported", "data", "get", "k")
	}
	h.showsStatus("", "history=1/0", "history=1/1", `"epoch": 2`)
	o.storeSays("first life", "data", "get", "k", "--at", "history=1/0")
	o.storeSays("token first", "data", "get", "after", "--at", "history=1/1")
}
