//go:build integration

package dist

import (
	"crypto/sha256"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// TestDocuments checks the notices, the SBOM and the manual pages in each kind of file.
func TestDocuments(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{".tar.gz", ".deb", ".rpm", ".oci.tar"} {
		t.Run(kind, func(t *testing.T) {
			root := t.TempDir()
			binary, share, man := root+"/usr/bin/quorate", root+"/usr/share/quorate", root+"/usr/share/man"
			switch kind {
			case ".tar.gz":
				output(t, exec.Command("tar", "-xf", artifact(kind), "-C", root))
				binary, share, man = root+"/quorate", root, root+"/man"
			case ".deb":
				output(t, exec.Command("dpkg-deb", "--extract", artifact(kind), root))
			case ".rpm":
				extractRPM(t, artifact(kind), root)
			case ".oci.tar":
				output(t, exec.Command("tar", "-xf", openImage(t).layer, "-C", root))
			}
			notices := read(t, share+"/THIRD-PARTY-NOTICES")
			checkModules(t, binary, notices, read(t, share+"/sbom.cdx.json"))
			// Go's licence, etcd's, a NOTICE, and the licence of code that a module has copied.
			for _, text := range []string{"The Go Authors", "Apache License", "AWS SDK for Go", ": internal/snapref/LICENSE\n"} {
				if !strings.Contains(notices, text) {
					t.Errorf("the notices lack %q", text)
				}
			}
			if has := strings.Contains(notices, "Mozilla's root store"); has != (kind == ".oci.tar") {
				t.Errorf("a notice for the CA certificates: %t", has)
			}
			for _, page := range []string{"quorate", "quorate-run", "quorate-backup", "quorate-backup-list"} {
				output(t, exec.Command("man", "--manpath", man, "--where", page))
			}
		})
	}
}

// checkModules wants a licence text and an SBOM component for everything that the binary links.
func checkModules(t *testing.T, binary, notices, sbomJSON string) {
	info, err := buildinfo.ReadFile(binary)
	must(t, err)
	type component struct {
		Name, Version, Purl string
		Hashes              []struct{ Content string }
		Licenses            []struct{ License struct{ ID string } }
	}
	var sbom struct {
		BOMFormat  string
		Metadata   struct{ Component component }
		Components []component
	}
	must(t, json.Unmarshal([]byte(sbomJSON), &sbom))
	self, sum := sbom.Metadata.Component, fmt.Sprintf("%x", sha256.Sum256([]byte(read(t, binary))))
	if sbom.BOMFormat != "CycloneDX" || self.Version != packaged || len(self.Hashes) != 1 || self.Hashes[0].Content != sum {
		t.Errorf("the SBOM is %q for %+v, want CycloneDX for %s with the hash %s", sbom.BOMFormat, self, packaged, sum)
	}
	components := map[string]component{}
	for _, c := range sbom.Components {
		components[c.Name+" "+c.Version] = c
	}
	linked := []string{"stdlib " + strings.Fields(info.GoVersion)[0]}
	for _, dep := range info.Deps {
		linked = append(linked, dep.Path+" "+dep.Version)
	}
	if len(linked) < 100 {
		t.Errorf("the binary links only %d modules", len(linked))
	}
	for _, module := range linked {
		if !regexp.MustCompile(`\n` + regexp.QuoteMeta(module) + `: (?i:LICEN|COPYING)`).MatchString(notices) {
			t.Errorf("the notices have no licence of %s", module)
		}
		if c := components[module]; c.Purl == "" || len(c.Licenses) == 0 || c.Licenses[0].License.ID == "" {
			t.Errorf("the SBOM lacks %s, its package URL or the name of its licence: %+v", module, c)
		}
	}
}

// TestManPages: each page renders without a warning, and another machine would write the same.
func TestManPages(t *testing.T) {
	t.Parallel()
	dir, again := t.TempDir(), t.TempDir()
	output(t, exec.Command("tar", "-xf", artifact(".tar.gz"), "-C", dir))
	info, err := os.Stat(dir + "/quorate")
	must(t, err)
	write := onAnotherHost("taskset", "--cpu-list", strconv.Itoa(currentCPU(t)), dir+"/quorate", "__man", again, strconv.FormatInt(info.ModTime().Unix(), 10))
	write.Dir, write.Env = again, append(write.Env, "HOME="+again, "USER=other", "QUORATE_CLUSTER=other")
	output(t, write)
	pages, err := filepath.Glob(again + "/*.1")
	if err != nil || len(pages) < 50 {
		t.Fatalf("%d pages, %v", len(pages), err)
	}
	for _, page := range pages {
		shipped := dir + "/man/man1/" + filepath.Base(page) + ".gz"
		if output(t, exec.Command("gzip", "-dc", shipped)) != read(t, page) {
			t.Errorf("%s depends on the machine that writes it", filepath.Base(page))
		}
		var warnings strings.Builder
		man := exec.Command("man", "--warnings=w", "--encoding=UTF-8", "--local-file", shipped)
		man.Env, man.Stderr = append(os.Environ(), "LC_ALL=C.UTF-8", "MANWIDTH=80"), &warnings
		if text, err := man.Output(); err != nil || warnings.Len() > 0 || !strings.Contains(string(text), "SYNOPSIS") {
			t.Errorf("man %s: %v\n%s", filepath.Base(page), err, &warnings)
		}
	}
}

// currentCPU returns a processor that this process may use.
func currentCPU(t *testing.T) int {
	cpu, err := strconv.Atoi(strings.TrimSpace(output(t, exec.Command("ps", "-o", "psr=", "-p", strconv.Itoa(os.Getpid())))))
	must(t, err)
	return cpu
}
