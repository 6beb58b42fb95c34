//go:build integration

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
)

// keyFlags makes keys and returns the flags that name them all.
func keyFlags(t *testing.T) []string {
	t.Helper()
	dir := t.TempDir()
	must(t, seal.Generate(dir))
	return flagsOfKeys(t, dir)
}

// TestSealedRecovery: from the loss of every disk the agents come back with the
// newest backup that is theirs and good, and the log behind it, past a newer one that
// is damaged and one that nobody has signed.
func TestSealedRecovery(t *testing.T) {
	t.Parallel()
	r, a, b, c := formed(t, keyFlags(t)...)
	r.put(r.client("a"), "k", "ours")
	made := r.backup(a)
	if made.Encryption != "age" || made.Signer == "" {
		t.Fatalf("manifest %+v", made)
	}
	object, err := os.ReadFile(r.object(made.Object))
	must(t, err)
	if !strings.HasPrefix(string(object), "age-encryption.org/v1\n") {
		t.Errorf("the object begins with %q", object[:30])
	}
	r.put(r.client("a"), "k", "newest")
	reaches := func(index uint64) {
		t.Helper()
		r.eventually(20*time.Second, "the log goes as far", func() error {
			report, err := a.report()
			if err == nil && (report.Log == nil || report.Log.End.Index < index) {
				err = fmt.Errorf("%+v, and not %d", report.Log, index)
			}
			return err
		})
	}
	reaches(made.Index + 1) // a log that has not begun begins behind the newest snapshot
	spoilt := r.backup(a)
	reaches(spoilt.Index)
	r.flip(spoilt.Object)
	r.plant(made)
	wipeAll(a, b, c)
	startAll(a, b, c)
	r.voters(60*time.Second, "a", "b", "c")
	if charter := r.inEpoch(2, "a", "b", "c"); charter.Seed.Kind != cluster.SeedBackup || charter.Seed.Backup != made.Key {
		t.Errorf("seed %+v, want %s", charter.Seed, made.Key)
	}
	r.wantValue(r.client("a", "b", "c"), "k", "newest")
	// Who has chosen the backup has looked at the other one too.
	if log := r.logs(); strings.Contains(log, "AGE-SECRET-KEY") || !strings.Contains(log, "not trusted: not signed") {
		t.Errorf("the planted backup is not told of, or a secret is:\n%s", log)
	}
}

// plant puts a copy of a backup beside it, newer and unsigned.
func (r *rig) plant(b cluster.Backup) {
	r.t.Helper()
	text, err := os.ReadFile(r.object(b.Key))
	must(r.t, err)
	manifest, _, signed := strings.Cut(string(text), "\n{\"signature\"")
	if !signed {
		r.t.Fatalf("not signed: %s", text)
	}
	stem := strings.TrimSuffix(b.Key, ".json")
	planted := stem[:len(stem)-4] + "0bad"
	manifest = strings.ReplaceAll(manifest, stem, planted)
	manifest = strings.Replace(manifest, `"revision": `, `"revision": 9`, 1)
	must(r.t, os.WriteFile(r.object(planted+".json"), []byte(manifest), 0o600))
	object, err := os.ReadFile(r.object(b.Object))
	must(r.t, err)
	must(r.t, os.WriteFile(r.object(planted+strings.TrimPrefix(b.Object, stem)), object, 0o600))
}

// TestRolledBackStore: when the store has lost its newest backup, or the end of its log,
// nobody takes what is left for all; an operator may, by name.
func TestRolledBackStore(t *testing.T) {
	t.Parallel()
	t.Run("a backup", func(t *testing.T) {
		rolledBack(t, "but a signed record shows a newer one at epoch 1, revision", func(r *rig, a *host) {
			newer := r.backup(a)
			must(t, os.Remove(r.object(newer.Key)))
		})
	})
	t.Run("the log", func(t *testing.T) {
		rolledBack(t, "store_rolled_back", func(r *rig, a *host) {
			var before cluster.Report
			r.eventually(20*time.Second, "the log goes on", func() (err error) {
				if before, err = a.report(); err == nil && (before.Log == nil || before.Log.End.Number == 0) {
					err = errors.New("not yet")
				}
				return err
			})
			r.eventually(40*time.Second, "a note of that", func() error {
				updates, _ := filepath.Glob(r.object("ledger/log-end/*.json"))
				for _, path := range append(updates, r.object("ledger/log-end.json")) {
					text, _ := os.ReadFile(path)
					var noted struct{ End cluster.LogEnd }
					if json.Unmarshal(text, &noted) == nil && noted.End.Index >= before.Log.End.Index {
						return nil
					}
				}
				return errors.New("not yet")
			})
		})
	})
}

// rolledBack loses every disk, the log and something else that is stored, and wants the
// agents to say so.
func rolledBack(t *testing.T, says string, lose func(*rig, *host)) {
	t.Parallel()
	flags := keyFlags(t)
	r, a, b, c := formed(t, flags...)
	r.put(r.client("a"), "k", "older")
	older := r.backup(a)
	r.put(r.client("a"), "k", "newer")
	lose(r, a)
	wipeAll(a, b, c)
	must(t, os.RemoveAll(r.object("log"))) // which may go as far, if it was stored in time: then nothing is lost
	if _, errOut, code := r.quorate(append([]string{"restore", "--cluster", "test", "--store", r.store, "--to", t.TempDir()}, flags[2:]...)...); code != 1 || !strings.Contains(errOut, "not trusted") {
		t.Errorf("restore: exit code %d, %s", code, errOut)
	}
	startAll(a, b, c)
	r.eventually(40*time.Second, "a says that something is missing", func() error {
		if !strings.Contains(a.log(), says) {
			return errors.New("not yet")
		}
		return nil
	})
	r.does("recover", a.agentFlag(), "--backup", older.Key, "--no-log", "--yes", "--reason", "the newer one is gone")
	r.voters(60*time.Second, "a", "b", "c")
	if charter := r.inEpoch(2, "a", "b", "c"); charter.Seed.Backup != older.Key {
		t.Errorf("seed %+v, want %s", charter.Seed, older.Key)
	}
	r.wantValue(r.client("a", "b", "c"), "k", "older")
}

// TestSigningKeyReplaced: the store is usable again as soon as a backup is signed by
// the new key. Where all is lost before that, the old public key opens the way, and
// nobody is told to begin with an empty cluster.
func TestSigningKeyReplaced(t *testing.T) {
	t.Parallel()
	flags := keyFlags(t)
	key := flags[len(flags)-1]
	replace := func() (verify string) {
		dir, other := t.TempDir(), t.TempDir()
		must(t, seal.Generate(other))
		text, err := os.ReadFile(filepath.Join(other, "sign.pem"))
		must(t, err)
		must(t, os.WriteFile(key, text, 0o600))
		text, err = os.ReadFile(filepath.Join(other, "verify.pem"))
		must(t, err)
		verify = filepath.Join(dir, "verify.pem")
		must(t, os.WriteFile(verify, text, 0o600))
		return verify
	}
	r, a, b, c := formed(t, append(flags, "--backup-interval", "5m")...)
	r.put(r.client("a"), "k", "ours")
	first := r.backup(a)
	second := replace()
	r.eventually(60*time.Second, "a backup by the new key", func() error {
		report, err := a.report()
		if err == nil && (report.Backup == nil || report.Backup.Signer == first.Signer) {
			err = errors.New("not yet")
		}
		return err
	})
	wipeAll(a, b, c)
	replace()
	startAll(a, b, c)
	a.says(40*time.Second, "backups_untrusted")
	for _, h := range []*host{a, b, c} {
		h.killAgent()
		h.start("--backup-verify-key-file", second)
	}
	r.voters(60*time.Second, "a", "b", "c")
	r.wantValue(r.client("a", "b", "c"), "k", "ours")
}
