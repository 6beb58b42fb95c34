//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// recoversWithout declares members lost, and waits until the host serves.
func (r *rig) recoversWithout(h *host, lost string) {
	r.t.Helper()
	r.eventually(60*time.Second, "the recovery is authorized", func() error {
		if _, errOut, code := r.quorate("recover", h.agentFlag(), "--lost", lost, "--yes"); code != 0 {
			return errors.New(errOut)
		}
		return nil
	})
	r.eventually(60*time.Second, h.name+" serves", h.ready)
}

// salvaged waits until that many losses name one history, and returns it.
func (r *rig) salvaged(h *host, losses int) (at string) {
	r.t.Helper()
	r.eventually(30*time.Second, "status names a history", func() error {
		s, err := h.status()
		if err != nil || len(s.Losses) != losses {
			return fmt.Errorf("%v: %v", s.Losses, err)
		}
		if at = s.Losses[0].Salvage.At; at == "" || at != s.Losses[losses-1].Salvage.At {
			return fmt.Errorf("%q and %+v", at, s.Losses[losses-1].Salvage)
		}
		return nil
	})
	return at
}

// The store is encrypted and signed, and gets no log. One member then misses the last writes.
func TestLostWritesBecomeAHistory(t *testing.T) {
	t.Parallel()
	keys := keyFlags(t)
	r := newRig(t, append([]string{"--no-backup-delta"}, keys...)...)
	hosts, names := r.backedUp(3)
	a, b, c := hosts[0], hosts[1], hosts[2]
	c.crash()
	old := r.client("a", "b")
	r.writeMany(old, "lost/", 7)
	_, err := old.Delete(t.Context(), "lost/006")
	must(t, err)
	a.crash()
	b.crash()
	c.start()
	r.recoversWithout(c, "a,b")
	r.writeMany(r.client("c"), "new/", 3)
	startAll(a, b)
	r.voters(60*time.Second, names...)

	at := r.salvaged(c, 2)
	status, _, _ := r.quorate("status", c.agentFlag())
	command := strings.Fields(printedCommand.FindString(status))
	if out := r.does(append(command[1:], keys...)...); strings.Count(out, " lost/00") != 8 || !strings.Contains(out, "8 changes") {
		t.Errorf("%v:\n%s", command, out)
	}
	if out := r.does(append([]string{"data", "diff", "--from", "history=1/0", "--to", at}, r.storeFlags(keys)...)...); !strings.Contains(out, "6 added, 0 changed and 0 deleted") {
		t.Errorf("the diff:\n%s", out)
	}
	stored, _ := filepath.Glob(filepath.Join(r.dir, "store", "test", "abandoned", "log", "*", "*", "*"))
	for _, path := range stored {
		if data, _ := os.ReadFile(path); !strings.Contains(string(data), "age-encryption.org") {
			t.Errorf("%s is not encrypted", path)
		}
	}

	client := r.client(names...)
	r.does("rewind", c.agentFlag(), "--prefix", "lost/", "--at", at, "--yes")
	r.wantMany(client, "lost/", 6)
	r.wantMany(client, "new/", 3)
	r.does("rewind", c.agentFlag(), "--at", at, "--yes")
	client = r.client(names...)
	r.wantMany(client, "lost/", 6)
	r.wantMany(client, "new/", 0)
}

// The manual's recipe for a bad delete keeps what a client has written since.
func TestRecipeForABadDelete(t *testing.T) {
	t.Parallel()
	r, hosts, names, _ := mistaken(t, 1)
	agent, client := hosts[0].agentFlag(), r.client(names...)
	r.put(client, "a/003", "newer")
	r.awaitShipped(client)
	data := func(args ...string) string {
		out, errOut, code := r.quorate(slices.Concat([]string{"data"}, args, r.storeFlags(nil))...)
		return fmt.Sprint(out, errOut, "exit ", code)
	}
	want := func(out string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if !strings.Contains(out, part) {
				t.Errorf("want %q in\n%s", part, out)
			}
		}
	}
	want(data("log", "--prefix", "a/", "--from", "1h ago"), "delete", "starting there", "exit 0")
	want(data("log", "a/003", "--since", "1h"), "2 changes", "exit 0")
	want(data("diff", "--since", "1h", "--prefix", "a/"), "1 changed and 9 deleted", "exit 0")
	want(data("log", "--prefix", "typo/"), `no key begins with "typo/"`)
	want(data("diff", "--from", "41", "--prefix", "typo/"), `no key begins with "typo/"`)
	want(r.does("rewind", agent, "--prefix", "typo/", "--at", "41"), "No key began with typo/")
	want(r.does("rewind", agent, "--prefix", "c/", "--at", "41", "--dry-run"), "To be deleted: 5 keys\n    c/000")
	want(r.does("rewind", agent, "--prefix", "a/", "--at", "41", "--keep-new", "--dry-run"), "To be overwritten: 1 key\n    a/003")
	out := r.does("rewind", agent, "--prefix", "a/", "--at", "41", "--only-missing", "--yes")
	want(out, "Created 9, overwrote 0 and deleted 0", "differ from the target: 1 key\n    a/003")
	r.wantValue(client, "a/003", "newer")
	r.does(append(strings.Fields(undoOfPrefix.FindStringSubmatch(out)[1]), "--yes")...)
	if left, err := client.Get(t.Context(), "a/", clientv3.WithPrefix()); err != nil || left.Count != 1 {
		t.Errorf("after the undo: %v %v", left, err)
	}
	want(r.does("status", agent), "log reaches back ")
}
