package app

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/smallfile"
)

const filesEvery = 5 * time.Second

// checkFiles is the check of this node's directories that the agent and `quorate doctor` share.
func (w *Wiring) checkFiles() error { return etcd.CheckAccess(w.Config.DataDir, w.Config.EtcdDataDir) }

// watchFiles has status name the files that this user cannot use, and the changed files that
// count only after a restart.
func (w *Wiring) watchFiles(ctx context.Context, a *agent.Agent) {
	a.Notice("found settings", w.Config.Unconfigured())
	read := map[string]fileVersion{}
	for ; ctx.Err() == nil; clock.Pause(ctx, filesEvery) {
		if len(read) == 0 && w.names != nil && w.names.isOpen() {
			for _, path := range w.readOnce() {
				if is, err := secretVersion(path); err == nil {
					read[path] = is
				}
			}
		}
		a.Notice("access", w.checkFiles())
		a.Notice("state files", agent.DamagedState(w.Options))
		a.Notice("stray", w.strayData(a.Report()))
		for path, was := range read {
			if is, err := secretVersion(path); err == nil && is != was {
				a.Notice(path, fmt.Errorf("%s has changed; restart the agent to use it", path))
			}
		}
	}
}

func secretVersion(path string) (fileVersion, error) {
	return smallfile.Await("stat "+path, func() (fileVersion, error) { return versionOf(path), nil })
}

// strayData notices data that a member does not use: a snapshot that was restored by hand into
// --data-dir itself, or an earlier etcd's on a machine that came after the bootstrap.
func (w *Wiring) strayData(r cluster.Report) error {
	if r.Disk.State != cluster.DiskData { // before a bootstrap, the decision names it
		return nil
	}
	stray := etcd.OtherDataInside(w.Config.DataDir, w.Config.EtcdDataDir)
	if stray == "" {
		return nil
	}
	return fmt.Errorf("%s holds etcd data that is not used, because etcd's data directory is %s; move it away once the cluster has the keys that you need (`quorate rewind` goes back to a snapshot's state)",
		stray, w.Config.EtcdDataDir)
}

// readOnce returns the credential files that are read only at the start.
func (w *Wiring) readOnce() (paths []string) {
	if u, err := url.Parse(w.Config.DNS); err == nil {
		if path := os.Getenv("GOOGLE_APPLICATION_CREDENTIALS"); path != "" && u.Scheme == "googleclouddns" {
			paths = append(paths, path)
		}
		for parameter, values := range u.Query() {
			if strings.HasSuffix(parameter, "-file") {
				paths = append(paths, values...)
			}
		}
	}
	return paths
}
