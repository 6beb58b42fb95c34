//go:build integration

package quoratebin

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// commits are the releases whose binaries the tests run, oldest first.
var commits = []string{
	"5d07c522ba31dd25dd2c909128143543a63059f8",
}

// Releases returns the names of the releases, oldest first. A name is a short commit hash.
func Releases() (names []string) {
	for _, commit := range commits {
		names = append(names, commit[:7])
	}
	return names
}

// Released returns the path of a release's binary. The first call builds it from
// this repository's history and stores it in the user's cache.
func Released(release string) (string, error) {
	i := slices.Index(Releases(), release)
	if i < 0 {
		return "", fmt.Errorf("%q is not a release: want one of %v", release, Releases())
	}
	cache := os.Getenv("QUORATE_CACHE")
	if cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return "", err
		}
		cache = filepath.Join(user, "quorate")
	}
	path := filepath.Join(cache, "released", commits[i], "quorate")
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	return path, buildReleased(commits[i], path)
}

func buildReleased(commit, path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	source, err := os.MkdirTemp(filepath.Dir(path), "source-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(source)
	const unpack = `git -C "$(git rev-parse --show-toplevel)" archive "$0" | tar -x -C "$1"`
	if out, err := exec.Command("sh", "-c", unpack, commit, source).CombinedOutput(); err != nil {
		return fmt.Errorf("unpacking commit %s (in a shallow clone, run git fetch --unshallow): %w\n%s", commit, err, out)
	}
	if err := build(source, mainPackage, "quorate", false); err != nil {
		return err
	}
	return os.Rename(filepath.Join(source, "quorate"), path)
}
