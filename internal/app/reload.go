package app

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

// reload takes over what may change while the agent runs: on SIGHUP, and when the file has
// changed and nobody seems to write it any more. Without a file that is only what etcd has
// refused at the start.
func (w *Wiring) reload(ctx context.Context, a *agent.Agent) {
	if len(w.Kept) > 0 {
		a.RefuseFlags(strings.Join(w.Kept, "; "))
	}
	hup := make(chan os.Signal, 1)
	if w.Config.File != "" {
		signal.Notify(hup, syscall.SIGHUP)
		defer signal.Stop(hup)
	}
	taken := versionOf(w.Config.File)
	seen := taken
	for w.Config.File != "" || w.refusedBy != "" {
		select {
		case <-ctx.Done():
			return
		case <-hup:
		case <-time.After(2 * time.Second):
			before := seen
			if seen = versionOf(w.Config.File); seen != before || seen == taken && (w.refusedBy == "" || w.refusedBy == w.etcds()) {
				continue
			}
		}
		taken = versionOf(w.Config.File)
		if w.refusedBy != "" {
			w.refusedBy = w.etcds()
		}
		next, changed, err := w.Config.Reload()
		if err != nil {
			err = fmt.Errorf("could not reload the configuration: %w", err)
		}
		a.Notice("config", err)
		if len(changed) > 0 {
			if i := slices.Index(changed, "etcd-flags"); i >= 0 && !w.takeFlags(ctx, a, next.EtcdFlags) {
				next, changed = next.WithFlags(w.Config.EtcdFlags), slices.Delete(changed, i, i+1)
			}
			w.Config = next
			w.keepCurrent()
			w.level.Set(next.Level())
			w.Parts.Log.Info("configuration reloaded", "changed", changed)
			a.Reconfigure(settings(next), retention(next), next.EtcdFlags)
		}
	}
}

// takeFlags asks the etcd that runs here whether it knows the new flags. If it does not,
// the old ones stay, until there is another etcd.
func (w *Wiring) takeFlags(ctx context.Context, a *agent.Agent, flags []string) bool {
	if err := w.Parts.Offers.TakeFlags(ctx, w.ran(), etcd.Free(flags)); err != nil {
		w.refusedBy = w.etcds()
		a.RefuseFlags("etcd's flags are unchanged: " + strings.ReplaceAll(err.Error(), "\n", "; "))
		w.Parts.Log.Warn("etcd's flags are unchanged, because the new ones were rejected", "error", err)
		return false
	}
	w.refusedBy = ""
	a.RefuseFlags("")
	w.Parts.Log.Info("etcd's flags have changed; run `quorate roll` to restart the members with them")
	return true
}

// etcds are those that run, or could.
func (w *Wiring) etcds() string {
	return fmt.Sprint(w.ran(), w.Parts.Offers.Versions())
}

// ran is the etcd that ran last, or to which a roll may yet lead back: it must know its flags.
func (w *Wiring) ran() cluster.Version {
	if back := agent.WayBack(w.Config.DataDir); !back.Zero() {
		return back
	}
	return agent.LastRun(w.Config.EtcdDataDir)
}

// fileVersion tells one state of a file from the next; the zero one: there is none.
type fileVersion struct {
	modified time.Time
	size     int64
}

func versionOf(path string) fileVersion {
	info, err := os.Stat(path)
	if err != nil {
		return fileVersion{}
	}
	return fileVersion{info.ModTime(), info.Size()}
}
