//go:build integration

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestKeysReplaced follows "Replace the keys" in docs/backup/backups.md, and then loses the disk.
func TestKeysReplaced(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a := r.machine("a", 11)
	r.list("a")
	r.does("backup", "keygen", filepath.Join(r.dir, "keys"))
	old, p := flagsOfKeys(t, filepath.Join(r.dir, "keys")), &pasting{r: r, agent: a.agentFlag()}
	a.start(old...)
	p.sees("", "last backup")
	client := r.client("a")
	r.put(client, "before", "1")
	r.awaitShipped(client, old...)

	page, err := os.ReadFile("../../docs/backup/backups.md")
	must(t, err)
	script := regexp.MustCompile("(?s)### Replace the keys.*?```sh\n(.*?)```").FindSubmatch(page)[1]
	if out, err := p.shell("sh -ec '" + strings.ReplaceAll(string(script), "/etc/quorate", r.dir) + "'"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	next, trust := flagsOfKeys(t, filepath.Join(r.dir, "keys2")), []string{"--backup-verify-key-file", filepath.Join(r.dir, "keys2", "verify.pem")}
	reading := slices.Concat(old[:2], next[2:4], old[4:])
	for _, keys := range [][]string{reading, next} {
		a.killAgent()
		a.start(slices.Concat(keys, trust)...)
		p.sees("", "last backup")
	}
	if s, err := a.status(); err != nil || s.Backup.Revision < 2 || s.KeysReach != "" {
		t.Fatalf("healthy with the snapshot %+v: %s (%v)", s.Backup, s.KeysReach, err)
	}
	r.put(client, "after", "2")
	r.awaitShipped(client, slices.Concat(next, trust)...)

	a.wipe()
	a.start(reading...) // without the new signer
	a.says(time.Minute, "backups_untrusted")
	if p.sees("no_leader", "Next step.*--backup-verify-key-file"); strings.Contains(p.status, "quorate recover") {
		t.Errorf("status offers to give data up:\n%s", p.status)
	}
	a.killAgent()
	a.start(slices.Concat(next, trust)...)
	r.voters(time.Minute, "a")
	r.wantValue(client, "before", "1")
	r.wantValue(client, "after", "2")
}
