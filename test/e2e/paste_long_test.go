//go:build integration && long

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/internal/status"
)

// TestPastedStoreRepairs is TestPastedRepairs for the faults that agents take a minute or more to notice.
func TestPastedStoreRepairs(t *testing.T) {
	t.Parallel()
	away := func(r *rig, name string) (back func()) {
		path := filepath.Join(r.dir, name)
		must(r.t, os.Rename(path, path+".away"))
		r.put(r.client("a"), "k", "later")
		return func() { must(r.t, os.Rename(path+".away", path)) }
	}
	for code, scene := range map[status.Code]func(*rig, *pasting){
		"store_failing": func(r *rig, p *pasting) {
			back := away(r, "store")
			p.sees("store_failing", "")
			p.pastes("doctor", "store rights +no-go")
			back()
			p.pastes("backup create", "backups/")
		},
		"copy_behind": func(r *rig, p *pasting) {
			defer away(r, "copy")()
			p.sees("copy_behind", "")
			p.pastes("doctor", "second store rights +no-go")
		},
		"store_rolled_back": func(r *rig, p *pasting) {
			r.does("pause", p.agent, "--for", "1h", "--reason", "no snapshot by itself")
			must(r.t, errors.Join(os.RemoveAll(r.object("backups")), os.RemoveAll(r.object("log"))))
			p.sees("store_rolled_back", "")
			p.pastes("backup create", "backups/")
		},
		"backup_damaged": func(r *rig, p *pasting) {
			a := r.nodes["a"]
			r.flip(r.backup(a).Object)
			a.killAgent()
			a.start("--backup-verify-interval", "3m")
			p.sees("backup_damaged", "")
			p.pastes("backup verify", "damaged")
			p.pastes("backup create", "backups/")
		},
	} {
		t.Run(string(code), func(t *testing.T) {
			t.Parallel()
			keys := keyFlags(t)
			r := newRig(t, append(keys, "--size", "1")...)
			r.store = filepath.Join(r.dir, "store")
			must(t, errors.Join(os.Mkdir(r.store, 0o700), os.Mkdir(filepath.Join(r.dir, "copy"), 0o700)))
			if code == "copy_behind" {
				r.flags = append(r.flags, "--backup-copy", filepath.Join(r.dir, "copy"))
			}
			a := r.machine("a", 11)
			r.list("a")
			a.start()
			p := &pasting{r: r, agent: a.agentFlag()}
			p.sees("", "last backup")
			r.put(r.client("a"), "k", "v")
			r.awaitShipped(r.client("a"), keys...)
			scene(r, p)
			p.sees("", "")
		})
	}
}
