//go:build integration

// Package apt installs the Debian packages that integration tests run. A test never
// skips because a package is missing: it fails and says how to install it.
package apt

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/download"
)

// packages is everything that InstallAll installs.
var packages = []string{"bind9", "chromium", "cloud-init", "curl", "e2fsprogs", "etcd-client", "etcd-discovery", "etcd-server", "fonts-dejavu-core", "gcc", "git", "iproute2", "jq",
	"libc6-dev", "libnss3-tools", "nftables", "openssh-client", "openssh-server", "openssl", "procps", "python3-venv", "shellcheck", "sudo", "systemd", "zstd"}

// Need returns path, a program of the package pkg. It fails the test if the program is
// missing, or if InstallAll would not install it on a new machine.
func Need(t testing.TB, path, pkg string) string {
	t.Helper()
	if !slices.Contains(packages, pkg) {
		t.Fatalf("add %s to apt.packages, so that `make test-deps` installs it", pkg)
	}
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("%v: run `make test-deps` to install %s", err, pkg)
	}
	return path
}

// InstallAll installs the packages that are missing. It needs root.
func InstallAll(ctx context.Context) error { return Install(ctx, packages...) }

// Install installs those of these packages that are missing. It needs root.
func Install(ctx context.Context, packages ...string) error {
	missing := slices.DeleteFunc(slices.Clone(packages), installed)
	if len(missing) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	if err := get(ctx, "update"); err != nil {
		return err
	}
	return get(ctx, "install -y --no-install-recommends "+strings.Join(missing, " "))
}

// get runs apt-get. It waits for whoever else installs, such as the machine's own
// upgrades, and asks a server again that does not answer.
func get(ctx context.Context, args string) error {
	words := append([]string{"-o", "DPkg::Lock::Timeout=300", "-o", "Acquire::Retries=3"}, strings.Fields(args)...)
	return download.Try(ctx, func() error { // the lists have a lock, too, that no option waits for
		cmd := exec.CommandContext(ctx, "apt-get", words...)
		cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("apt-get %s: %w: %s", args, err, out)
		}
		return nil
	})
}

func installed(pkg string) bool {
	status, err := exec.Command("dpkg-query", "--show", "--showformat=${db:Status-Status}", pkg).Output()
	return err == nil && string(status) == "installed"
}
