package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// moduleWith makes a module whose files hold their own names.
func moduleWith(t *testing.T, names ...string) string {
	dir := t.TempDir()
	for _, name := range names {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestLegalFilesOfImportedPackages(t *testing.T) {
	dir := moduleWith(t, "COPYING", "NOTICE.txt", "README.md", "license.go", "forked/LICENSE", "forked/used/used.go", "unused/LICENSE")
	files, err := source{dir: dir, packages: []string{dir + "/forked/used"}}.legalFiles()
	want := []legalFile{{"COPYING", "COPYING"}, {"NOTICE.txt", "NOTICE.txt"}, {"forked/LICENSE", "forked/LICENSE"}}
	if err != nil || !slices.Equal(files, want) {
		t.Errorf("got %v, %v; want %v", files, err, want)
	}
}

func TestModuleWithoutALicenseIsRefused(t *testing.T) {
	dir := moduleWith(t, "NOTICE", "license.go", "forked/LICENSE")
	if _, err := (source{dir: dir, packages: []string{dir + "/forked"}}).legalFiles(); err == nil || !strings.Contains(err.Error(), "no LICENSE") {
		t.Errorf("got %v, want an error about the licence", err)
	}
}

func TestNoticesPrintASharedTextOnce(t *testing.T) {
	got := string(notices([]module{
		{path: "a", version: "v1", files: []legalFile{{"LICENSE", "shared terms\n"}, {"NOTICE", "made by a"}}},
		{path: "b", version: "v2", files: []legalFile{{"COPYING", "shared terms\r\n"}}},
	}))
	for _, want := range []string{"a v1: LICENSE\nb v2: COPYING\n", "shared terms", "a v1: NOTICE\n", "made by a"} {
		if strings.Count(got, want) != 1 {
			t.Errorf("want %q once in:\n%s", want, got)
		}
	}
}
