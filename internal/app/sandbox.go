package app

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/deploy/bundle"
	"github.com/quorate/quorate/internal/deploy/unit"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/volume"
)

// InstalledService asks systemd how it runs the agent. It returns nil if systemd has no such
// service, or if this node runs without it.
func InstalledService(ctx context.Context, c config.Config) unit.Installed {
	u := showService(ctx)
	if u["ActiveState"] == "inactive" {
		if p, running, _ := etcd.Find(c.DataDir, c.EtcdDataDir); running && p.Ours() {
			return nil
		}
	}
	return u
}

// showService returns nil if systemd has no such service.
func showService(ctx context.Context) unit.Installed {
	ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	shown, err := exec.CommandContext(ctx, "systemctl", "show", "quorate.service").Output()
	if err != nil {
		return nil
	}
	return unit.ParseInstalled(string(shown))
}

// CheckSandbox returns a failed check if the service's own settings keep it from a path in c.
func CheckSandbox(u unit.Installed, c config.Config) []doctor.Check {
	if u == nil {
		return nil
	}
	var faults []string
	need := func(p bundle.KeyedPath, needs unit.Access) {
		switch has, setting := u.AccessTo(p.Path, volume.Resolve); {
		case has >= needs, !filepath.IsAbs(p.Path):
		case has == unit.Hidden:
			faults = append(faults, fmt.Sprintf("%s: the service's %s hides this path; move it elsewhere", p.Key, setting))
		default:
			faults = append(faults, fmt.Sprintf("%s: the service's %s makes %s read-only; add ReadWritePaths=%[3]s with `systemctl edit quorate`", p.Key, setting, p.Path))
		}
	}
	for _, p := range bundle.Writable(c) {
		if c.BackupOnly && p.Key == "etcd-data-dir" {
			need(p, unit.ReadOnly)
		} else {
			need(p, unit.Writable)
		}
	}
	for _, p := range append(bundle.KeyDirs(c), bundle.Readable(c, strings.NewReplacer())...) {
		need(p, unit.ReadOnly)
	}
	for _, path := range u.Required() {
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			faults = append(faults, fmt.Sprintf("%s is in the service's ReadWritePaths but does not exist, so systemd cannot start the service; create it", path))
		}
	}
	if len(faults) == 0 {
		return nil
	}
	return []doctor.Check{{Name: "service", Verdict: doctor.NoGo, Measured: "lacks access", Say: strings.Join(faults, "; ")}}
}
