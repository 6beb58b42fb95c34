//go:build integration

package dist

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestChecksums(t *testing.T) {
	t.Parallel()
	check := exec.Command("sha256sum", "--check", "--strict", "SHA256SUMS")
	check.Dir = distDir
	out := output(t, check)
	for _, suffix := range []string{".tar.gz", ".deb", ".rpm", ".oci.tar"} {
		if !strings.Contains(out, filepath.Base(artifact(suffix))) {
			t.Errorf("no checksum of the %s:\n%s", suffix, out)
		}
	}
}

func TestDebHasTheRunbook(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	output(t, exec.Command("dpkg-deb", "--extract", artifact(".deb"), dir))
	if shipped := read(t, dir+"/usr/share/doc/quorate/docs/runbook.md"); shipped != output(t, exec.Command(dir+"/usr/bin/quorate", "manual", "runbook")) {
		t.Error("the package's runbook differs from the binary's")
	}
}

// TestShippedLinks: the manual's links, such as the one to the alert rules, work without the repository.
func TestShippedLinks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	output(t, exec.Command("dpkg-deb", "--extract", artifact(".deb"), dir))
	output(t, exec.Command("tar", "-xf", artifact(".tar.gz"), "-C", dir))
	for _, root := range []string{dir, dir + "/usr/share/doc/quorate"} {
		pages, err := filepath.Glob(root + "/docs/*/*.md")
		must(t, err)
		for _, page := range append(pages, root+"/docs/production.md", root+"/docs/runbook.md") {
			for _, link := range regexp.MustCompile(`\]\(([^):]+)\)`).FindAllStringSubmatch(read(t, page), -1) {
				file, _, _ := strings.Cut(link[1], "#")
				if _, err := os.Stat(filepath.Join(filepath.Dir(page), file)); err != nil {
					t.Errorf("%s: %v", page, err)
				}
			}
		}
	}
}

// TestArchive: the binary reports the release's version, and has a flag for every key
// of the example configuration.
func TestArchive(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	output(t, exec.Command("tar", "-xf", artifact(".tar.gz"), "-C", dir))
	if got := output(t, exec.Command(dir+"/quorate", "version")); !strings.HasPrefix(got, "quorate "+version+"\n") {
		t.Errorf("version: %s", got)
	}
	for _, name := range []string{"LICENSE", "docs/runbook.md", "quorate.service", "completions/quorate.bash", "completions/_quorate", "completions/quorate.fish"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Size() == 0 {
			t.Errorf("%s is missing or empty: %v", name, err)
		}
	}
	help := output(t, exec.Command(dir+"/quorate", "run", "--help-all"))
	keys := regexp.MustCompile(`(?m)^#([a-z-]+):`).FindAllStringSubmatch(read(t, dir+"/config.yaml"), -1)
	if len(keys) == 0 {
		t.Error("the example configuration has no keys")
	}
	for _, key := range keys {
		if !regexp.MustCompile(`--` + key[1] + `[= \n]`).MatchString(help) {
			t.Errorf("config.yaml: %s is not a flag of quorate run", key[1])
		}
	}
}
