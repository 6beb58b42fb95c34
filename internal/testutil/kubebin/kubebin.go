//go:build integration

// Package kubebin installs Kubernetes, CoreDNS and Helm from conda-forge, and a container
// runtime from Debian, into the cache directory. It starts nothing.
package kubebin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/quorate/quorate/internal/sys/flock"
	"github.com/quorate/quorate/internal/testutil/apt"
	"github.com/quorate/quorate/internal/testutil/download"
	"github.com/quorate/quorate/internal/testutil/pyvenv"
)

const version = "1.34.3"

// Dir returns the directory with conda/bin and deb/usr. Install fills it.
func Dir() (string, error) { return pyvenv.Home("kubernetes-" + version) }

// Install does nothing if everything is there already.
func Install(ctx context.Context) error {
	dir, err := Dir()
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		return err
	}
	unlock, err := flock.Lock(filepath.Join(dir, "lock"), flock.Create|flock.Wait)
	if err != nil {
		return err
	}
	defer unlock()
	done := filepath.Join(dir, "installed")
	if _, err := os.Stat(done); err == nil {
		return nil
	}
	if _, err := exec.LookPath("micromamba"); err != nil {
		return errors.New("the Kubernetes programs come from conda-forge, which needs micromamba: install it and put it on PATH")
	}
	err = download.Try(ctx, func() error {
		out, err := exec.CommandContext(ctx, "micromamba", "create", "--quiet", "--yes", "--prefix", filepath.Join(dir, "conda"),
			"--override-channels", "--channel", "conda-forge", "kubernetes-server="+version, "kubernetes-node="+version,
			"kubernetes-client="+version, "coredns=1.8.4", "kubernetes-helm=4.2.0").CombinedOutput()
		if err != nil {
			return fmt.Errorf("installing Kubernetes %s: %w: %s", version, err, out)
		}
		return nil
	})
	if err == nil {
		err = apt.Unpack(ctx, filepath.Join(dir, "deb"), "containerd", "containernetworking-plugins", "crun", "libyajl2")
	}
	if err != nil {
		return err
	}
	return os.WriteFile(done, nil, 0o644)
}
