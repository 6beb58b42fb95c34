//go:build integration

// Package pyvenv installs Python programs that tests run as real parts (moto,
// cfn-lint, shellcheck, the AWS command line), each in a virtual environment
// of its own, from a list of exact versions with their hashes.
//
// The lists are made by `uv pip compile --universal --python-version 3.11
// --generate-hashes --no-header --no-annotate`. They also cover Debian's Python,
// which runs Patroni and the test hosts' AWS command line.
package pyvenv

import (
	"context"
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/sys/flock"
	"github.com/quorate/quorate/internal/testutil/download"
)

//go:embed *.txt long/*.txt
var lists embed.FS

// Install makes the environment of a list (moto, cfn-lint, …) once for this
// user, and is the directory of its programs. A changed list is another
// environment. Test processes that install at once wait for each other; at
// most ten minutes.
func Install(ctx context.Context, list string) (bin string, err error) {
	return InstallFor(ctx, "python3", list)
}

// InstallFor is Install with a given interpreter.
func InstallFor(ctx context.Context, interpreter, list string) (bin string, err error) {
	text, err := lists.ReadFile(list + ".txt")
	if err != nil {
		return "", fmt.Errorf("installing %s: %w", list, err)
	}
	dir, err := Home(list)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	unlock, err := flock.Lock(filepath.Join(dir, "lock"), flock.Create|flock.Wait)
	if err != nil {
		return "", err
	}
	defer unlock()
	venv := filepath.Join(dir, fmt.Sprintf("%x", sha256.Sum256(text))[:12])
	bin, done := filepath.Join(venv, "bin"), filepath.Join(venv, "installed")
	if _, err := os.Stat(done); err == nil {
		return bin, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	if err := download.Try(ctx, func() error { return makeVenv(ctx, interpreter, venv, text) }); err != nil {
		return "", fmt.Errorf("installing %s: %w", list, err)
	}
	return bin, os.WriteFile(done, nil, 0o644)
}

// InstallAll installs every list but those below long/, which only `make long` needs.
func InstallAll(ctx context.Context) error {
	files, err := fs.Glob(lists, "*.txt")
	if err != nil {
		return err
	}
	for _, f := range files {
		if _, err := Install(ctx, strings.TrimSuffix(f, ".txt")); err != nil {
			return err
		}
	}
	return nil
}

func makeVenv(ctx context.Context, interpreter, venv string, list []byte) error {
	wanted := filepath.Join(venv, "requirements.txt")
	python := filepath.Join(venv, "bin", "python")
	for _, step := range [][]string{
		{interpreter, "-m", "venv", "--clear", venv},
		{python, "-m", "pip", "install", "-q", "--disable-pip-version-check", "--require-hashes", "--no-deps", "-r", wanted},
	} {
		if step[0] == python {
			if err := os.WriteFile(wanted, list, 0o644); err != nil {
				return err
			}
		}
		if out, err := exec.CommandContext(ctx, step[0], step[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("running %s: %w: %s", strings.Join(step, " "), err, out)
		}
	}
	return nil
}

// Home is the cache directory of that name.
func Home(list string) (string, error) {
	if dir := os.Getenv("QUORATE_CACHE"); dir != "" {
		return filepath.Join(dir, list), nil
	}
	dir, err := os.UserCacheDir()
	return filepath.Join(dir, "quorate", list), err
}
