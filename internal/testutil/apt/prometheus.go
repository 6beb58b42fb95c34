//go:build integration

package apt

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/download"
)

func prometheusDir() (string, error) {
	if dir := os.Getenv("QUORATE_CACHE"); dir != "" {
		return filepath.Join(dir, "prometheus"), nil
	}
	dir, err := os.UserCacheDir()
	return filepath.Join(dir, "quorate", "prometheus"), err
}

// Prometheus returns the path of prometheus or promtool.
func Prometheus(t testing.TB, program string) string {
	t.Helper()
	dir, err := prometheusDir()
	path := filepath.Join(dir, "usr/bin", program)
	if err == nil {
		_, err = os.Stat(path)
	}
	if err != nil {
		t.Fatalf("%v: run `make test-deps` to unpack Prometheus", err)
	}
	return path
}

// UnpackPrometheus unpacks Debian's package into the cache directory. Installing it would
// start a server on every address.
func UnpackPrometheus(ctx context.Context) error {
	dir, err := prometheusDir()
	if err != nil {
		return err
	}
	return Unpack(ctx, dir, "prometheus")
}

// Unpack unpacks packages into dir without installing them, unless dir exists.
func Unpack(ctx context.Context, dir string, packages ...string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Dir(dir), "unpack-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	if err := get(ctx, "update"); err != nil {
		return err
	}
	err = download.Try(ctx, func() error {
		cmd := exec.CommandContext(ctx, "sh", "-ec", "apt-get -o Acquire::Retries=3 download "+strings.Join(packages, " ")+
			`; for deb in *.deb; do dpkg-deb --extract "$deb" root; done`)
		cmd.Dir = work
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("unpacking %s: %w: %s", packages, err, out)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return os.Rename(filepath.Join(work, "root"), dir)
}
