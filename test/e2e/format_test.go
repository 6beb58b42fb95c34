package e2e

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

const newerFormat = "it has format 2, and this version reads up to format 1"

// makeNewer replaces the last file that matches with a document of format 2.
func (r *rig) makeNewer(pattern string) {
	r.t.Helper()
	files, err := filepath.Glob(pattern)
	if len(files) == 0 {
		r.t.Fatalf("nothing matches %s: %v", pattern, err)
	}
	must(r.t, os.WriteFile(files[len(files)-1], []byte(`{"format": 2, "epoch": "of another type"}`), 0o600))
}

func (r *rig) refusesNewer(args ...string) {
	r.t.Helper()
	if out, errOut, code := r.quorate(args...); code == 0 || !strings.Contains(errOut, newerFormat) {
		r.t.Errorf("quorate %s: exit code %d, want a refusal that names both formats:\n%s%s", strings.Join(args, " "), code, out, errOut)
	}
}

// documents returns the contents of the JSON files in the rig's directory, by path.
func (r *rig) documents() map[string]string {
	all := map[string]string{}
	must(r.t, fs.WalkDir(os.DirFS(r.dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasPrefix(filepath.Ext(name), ".json") {
			all[filepath.Join(r.dir, name)] = r.read(name)
		}
		return err
	}))
	return all
}

// TestFormatOfState: every JSON object that an agent stores declares its format. If any
// local file has a newer one, the agent exits and changes nothing.
func TestFormatOfState(t *testing.T) {
	t.Parallel()
	for _, withStore := range []bool{true, false} {
		r := newRig(t, "--size", "1")
		if !withStore {
			r.store = noStore
		}
		a := r.machine("a", 11)
		r.list("a")
		a.start()
		r.voters(time.Minute, "a")
		if withStore {
			r.backup(a)
		}
		r.does("pause", "--for", "1m", "--reason", "test", a.agentFlag())
		a.term()
		before := r.documents()
		if len(before) < 10 {
			t.Fatalf("only %d documents were found", len(before))
		}
		for path, text := range before {
			if strings.HasPrefix(text, "{") && !regexp.MustCompile(`^\{("end":\{)?\s*"format": ?1\b`).MatchString(text) { // a signature may wrap it
				t.Errorf("%s has no format: %s", path, text)
			}
			if strings.HasPrefix(path, a.dataDir()) && filepath.Ext(path) == ".json" {
				r.makeNewer(path)
				r.refusesNewer(append([]string{"run"}, a.args()...)...)
				must(t, os.WriteFile(path, []byte(text), 0o600))
			}
		}
		if !maps.Equal(before, r.documents()) {
			t.Error("an agent that refused to start has changed its state")
		}
	}
}

// TestCommandsRefuseANewerStore: none of them falls back to the older snapshot.
func TestCommandsRefuseANewerStore(t *testing.T) {
	t.Parallel()
	f := openFixture(t, fixtures, "628f637/plain")
	f.makeNewer(f.object("backups/*/*.json"))
	f.makeNewer(f.object("ledger/*/journal/*"))
	for _, args := range [][]string{{"backup", "list"}, {"backup", "verify"}, {"backup", "prune", "--dry-run"},
		{"restore", "--to", t.TempDir()}, {"journal"}, {"journal", "replay"}} {
		f.refusesNewer(f.onStore(args...)...)
	}
}

// TestAgentRefusesANewerStore: after a total loss, an agent that cannot read the ledger
// or the newest backup says why, and neither bootstraps nor restores an older backup.
func TestAgentRefusesANewerStore(t *testing.T) {
	t.Parallel()
	for name, pattern := range map[string]string{"ledger": firstCharter, "manifest": "backups/*/*.json"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, "--size", "1", "--founding-wait", "1s")
			a := r.machine("a", 11)
			r.list("a")
			a.start()
			r.voters(time.Minute, "a")
			r.backup(a)
			r.put(r.client("a"), "k", "v")
			r.backup(a)
			a.wipe()
			r.makeNewer(r.object(pattern))
			a.start()
			r.eventually(15*time.Second, "the log names both formats", func() error {
				if log := a.log(); !strings.Contains(log, newerFormat) {
					return errors.New(log)
				}
				return nil
			})
			a.stays(20, "does not start etcd", func(rep cluster.Report) error {
				if rep.Etcd.Running {
					return errors.New(rep.Reason)
				}
				return nil
			})
			r.onlyEpochOne()
		})
	}
}
