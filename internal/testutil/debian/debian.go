//go:build integration

// Package debian builds the root file systems that test/hosts boots, in the cache directory.
package debian

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/sys/flock"
	"github.com/quorate/quorate/internal/testutil/apt"
	"github.com/quorate/quorate/internal/testutil/download"
	"github.com/quorate/quorate/internal/testutil/pyvenv"
)

var (
	//go:embed base.sh
	baseScript string
	//go:embed docker.sh
	dockerScript string
)

// Base returns a root with systemd, sshd and cloud-init. It builds it if necessary, which needs root.
func Base(ctx context.Context) (string, error) {
	if err := apt.Install(ctx, "debian-archive-keyring", "debootstrap", "iproute2", "mount", "openssh-client", "openssl", "systemd-container"); err != nil {
		return "", err
	}
	return build(ctx, "debian", baseScript)
}

// Docker returns an overlay layer that adds Docker and Compose to base. Building it needs micromamba.
func Docker(ctx context.Context, base string) (string, error) {
	return build(ctx, filepath.Base(filepath.Dir(base))+"-docker", dockerScript, base)
}

// build runs a script that fills its first argument, once for each version of the script.
func build(ctx context.Context, name, script string, args ...string) (string, error) {
	dir, err := pyvenv.Home(fmt.Sprintf("%s-%.4x", name, sha256.Sum256([]byte(script))))
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return "", err
	}
	unlock, err := flock.Lock(filepath.Join(dir, "lock"), flock.Create|flock.Wait)
	if err != nil {
		return "", err
	}
	defer unlock()
	root, done := filepath.Join(dir, "root"), filepath.Join(dir, "installed")
	if _, err := os.Stat(done); err == nil {
		return root, nil
	}
	fmt.Fprintf(os.Stderr, "building %s, which takes a few minutes\n", root)
	ctx, cancel := context.WithTimeout(ctx, 30*time.Minute)
	defer cancel()
	// In mount and PID namespaces, so that an interrupted build leaves no mount or process behind.
	command := append([]string{"--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", `umask 022; rm -rf --one-file-system "$1"` + "\n" + script, "sh", root}, args...)
	err = download.Try(ctx, func() error {
		if out, err := exec.CommandContext(ctx, "unshare", command...).CombinedOutput(); err != nil {
			return fmt.Errorf("building %s: %w\n%s", root, err, out[max(0, len(out)-4000):])
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	return root, os.WriteFile(done, nil, 0o644)
}
