//go:build integration

package e2e

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestKeysAdded follows "Add keys to a running cluster" in docs/backup/backups.md, and then loses the disk.
func TestKeysAdded(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]int{"encrypted": 4, "signed too": 6} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			second := "file://" + t.TempDir()
			r := newRig(t, "--size", "1", "--backup-copy", second)
			a := r.machine("a", 11)
			r.list("a")
			r.does("backup", "keygen", filepath.Join(r.dir, "keys"))
			keys, p := flagsOfKeys(t, filepath.Join(r.dir, "keys"))[:flags], &pasting{r: r, agent: a.agentFlag()}
			a.start()
			p.sees("", "last backup")
			client := r.client("a")
			r.put(client, "before", "1")
			r.awaitShipped(client)
			a.killAgent()
			a.start(keys...)
			p.sees("", "unencrypted backups remain")
			r.awaitShipped(client, keys...) // an idle cluster has only the unsigned log
			r.put(client, "after", "2")
			r.awaitShipped(client, keys...)
			newest := r.backup(a)
			r.eventually(time.Minute, "the second store has the snapshot", func() error {
				_, err := p.shell("quorate backup verify --cluster test --store " + second + " " + strings.Join(keys, " ") + " " + newest.Key)
				return err
			})
			for _, where := range []string{p.agent, strings.Join(r.storeFlags(keys), " ")} {
				p.status, _ = p.shell("quorate backup list " + where)
				if out, err := p.shell(p.command("backup prune") + " --dry-run"); err != nil || !strings.Contains(out, "unencrypted: backups/") {
					t.Errorf("after\n%s\n%s%v", p.status, out, err)
				}
			}

			p.sees("", "unencrypted backups remain in the store .1 snapshot and a part of the log")
			if out, err := p.shell(p.command("backup prune")); err != nil {
				t.Fatalf("%s%v", out, err)
			}
			r.eventually(time.Minute, "status has no warning", func() error {
				if p.sees("", ""); strings.Contains(p.status, "unencrypted") || strings.Contains(p.status, "vanished") || strings.Contains(p.status, "other keys") {
					return errors.New(p.status)
				}
				return nil
			})
			for _, st := range []string{r.store, second} {
				out := r.does(append([]string{"backup", "verify", "--all", "--cluster", "test", "--store", st}, keys...)...)
				if strings.Count(out, ", encrypted") != strings.Count(out, "\n") {
					t.Errorf("%s holds:\n%s", st, out)
				}
			}
			r.put(client, "last", "3")
			r.awaitShipped(client, keys...)
			a.wipe()
			a.start(keys...)
			r.voters(time.Minute, "a")
			r.wantValue(client, "before", "1")
			r.wantValue(client, "last", "3")
		})
	}
}
