//go:build integration

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
)

// TestUndoWithoutSpace: the volumes hold a rewind, but not its undo beside the quarantined copy.
// The preview warns. The undo is refused for as long as the space is taken, and works once the
// copies are deleted as the refusals say.
func TestUndoWithoutSpace(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "2", "--backup-verify-interval", "0")
	names, hosts := []string{"a", "b"}, []*host{r.machine("a", 11), r.machine("b", 12)}
	for _, h := range hosts {
		must(t, os.Mkdir(h.dataDir(), 0o700))
		mount(t, h.dataDir(), "890m") // a rewind needs about 870 MiB in all, and its undo over 900
		t.Cleanup(h.crash)
	}
	r.list(names...)
	startAll(hosts...)
	r.voters(time.Minute, names...)
	c, agent := r.client(names...), hosts[0].agentFlag()
	r.fillRandom(c, 56<<20)
	r.writeMany(c, "a/", 10)
	r.backup(hosts[0])
	rewind := []string{"rewind", agent, "--at", fmt.Sprint(r.keyState(c).Revision)}
	r.writeMany(c, "b/", 3)

	warnings := []string{"a would have too little free space to undo", "b would have too little free space to undo"}
	preview := parsed[control.RewindPreview](t, r.does(append(rewind, "--dry-run", "-o", "json")...))
	must(t, containsAll(strings.Join(preview.Warnings, "\n"), warnings))
	must(t, containsAll(r.does(append(rewind, "--dry-run")...), warnings))
	must(t, containsAll(r.does(append(rewind, "--yes")...), append(warnings, "To undo: quorate rewind --at history=1/0")))

	undo := []string{"rewind", agent, "--at", "history=1/0", "--yes"}
	refusal := func() string {
		t.Helper()
		r.voters(time.Minute, names...)
		_, said, code := r.quorate(undo...)
		if code != 1 || !strings.Contains(said, "not enough free space") {
			t.Fatalf("the undo exits with %d: %s", code, said)
		}
		r.inEpoch(2, names...)
		r.wantABC(names, 10, 0, 0)
		r.put(r.client(names...), "still", "served")
		return said
	}
	refusal()

	advice := regexp.MustCompile("(/\\S+/aside/epoch-1-\\w+) \\(1\\d\\d MiB\\); .*`quorate (manual \\S+)` .*`(rm -r [^`]+)`")
	for range hosts { // a refusal is about one volume
		said := refusal()
		m := advice.FindStringSubmatch(said)
		if m == nil {
			t.Fatalf("the refusal does not say what to delete: %s", said)
		}
		must(t, containsAll(r.does(strings.Fields(m[2])...), []string{"quorate-upload.json", `"done": true`}))
		r.eventually(90*time.Second, "the copy's last writes are stored", func() error {
			raw, _ := os.ReadFile(filepath.Join(m[1], "quorate-upload.json"))
			return containsAll(string(raw), []string{`"done": true`})
		})
		must(t, exec.Command("sh", "-c", m[3]).Run())
	}

	other := filepath.Join(hosts[1].dataDir(), "other")
	must(t, os.WriteFile(other, make([]byte, 120<<20), 0o600))
	if said := refusal(); strings.Contains(said, "quarantined") {
		t.Errorf("no copy is left to delete: %s", said)
	}
	must(t, os.Remove(other))

	r.does(undo...)
	r.voters(time.Minute, names...)
	r.wantABC(names, 10, 3, 0)
	r.put(r.client(names...), "after", "the undo")
}
