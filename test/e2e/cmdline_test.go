//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/replay"
)

// TestCommandLinesHaveNoSecrets: everybody on a machine can read the command lines of its
// processes. Those that an agent starts for a backup, for a proof of it and to read what is
// older tell none of the keys, nor etcd's password, nor the store's URL, which may hold a key.
func TestCommandLinesHaveNoSecrets(t *testing.T) {
	t.Parallel()
	keys := keyFlags(t)
	r := withAuth(t, append(keys, "--size", "1", "--backup-verify-interval", "10s")...)
	a := r.machine("a", 11)
	r.list("a")
	r.env, r.store = []string{"QUORATE_STORE=file://" + filepath.Join(r.dir, "key-of-the-store") + "?create_dir=true"}, ""
	a.start()
	seen := watchCommandLines(t, a.agent.Process.Pid)
	r.voters(40*time.Second, "a")
	r.enableAuth(r.client("a"))
	r.eventually(20*time.Second, "a is ready with users", a.ready)
	if made := r.backup(a); made.Encryption == "" || made.Signer == "" {
		t.Errorf("the keys are not used: %+v", made)
	}
	r.put(r.asRoot("a"), "k", "v") // which the proof replays
	proofs := func() string { return a.metric(`quorate_backup_proofs_total{result="good"}`) }
	before := proofs()
	r.eventually(90*time.Second, "a proof", func() error {
		if now := proofs(); now == "" || now == before {
			return errors.New("none is counted")
		}
		return nil
	})
	r.eventually(60*time.Second, "each process is seen", func() error {
		all := strings.Join(seen(), "\n")
		for _, want := range []string{"take-backup", "test-restore", replay.Subcommand, "etcd --name=seed ", "reread-backups"} {
			if !strings.Contains(all, want) {
				return fmt.Errorf("none of %q in\n%s", want, all)
			}
		}
		return nil
	})
	lines := seen()
	for what, text := range secretsOf(t, keys) {
		for _, line := range lines {
			if strings.Contains(line, text) {
				t.Errorf("%s is told by %s", what, line)
			}
		}
	}
	t.Logf("%d command lines:\n%s", len(lines), strings.Join(lines, "\n"))
}

// secretsOf are the texts that must not show, by what they are.
func secretsOf(t *testing.T, keys []string) map[string]string {
	t.Helper()
	out := map[string]string{"etcd's password": secret, "the store's URL": "key-of-the-store"}
	for _, flag := range []string{"--backup-identity-file", "--backup-sign-key-file"} {
		text, err := os.ReadFile(keys[slices.Index(keys, flag)+1])
		must(t, err)
		for i, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
			if line != "" && !strings.HasPrefix(line, "#") && !strings.HasPrefix(line, "-----") {
				out[fmt.Sprintf("line %d of %s", i+1, flag)] = line
			}
		}
	}
	if len(out) < 4 {
		t.Fatalf("only %d secrets", len(out))
	}
	return out
}

// watchCommandLines looks, until the test ends, at all that a process starts and what that
// starts in turn. What it returns gives each command line seen so far, once.
func watchCommandLines(t *testing.T, parent int) (seen func() []string) {
	t.Helper()
	var mu sync.Mutex
	lines := map[string]bool{}
	look := func() {
		for _, pid := range descendants(strconv.Itoa(parent)) {
			line, _ := os.ReadFile("/proc/" + pid + "/cmdline") // nothing, once it has ended
			mu.Lock()
			lines[strings.ReplaceAll(string(line), "\x00", " ")] = true
			mu.Unlock()
		}
	}
	var watching sync.WaitGroup
	watching.Go(func() {
		tick := time.NewTicker(5 * time.Millisecond) // a backup's process takes many times as long
		defer tick.Stop()
		for t.Context().Err() == nil {
			look()
			<-tick.C
		}
	})
	t.Cleanup(watching.Wait)
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Sorted(maps.Keys(lines))
	}
}

// descendants are the processes that one has started, and they in turn.
func descendants(pid string) (all []string) {
	tasks, _ := filepath.Glob("/proc/" + pid + "/task/*/children")
	for _, name := range tasks {
		children, _ := os.ReadFile(name) // nothing, once the thread has ended
		for _, child := range strings.Fields(string(children)) {
			all = append(append(all, child), descendants(child)...)
		}
	}
	return all
}
