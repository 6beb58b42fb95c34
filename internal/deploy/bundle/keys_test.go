package bundle

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/deploy/hosts/deploy"
	"github.com/quorate/quorate/internal/sys/pki"
)

func TestKeyDirIsUploaded(t *testing.T) {
	c, _ := config.Load("")
	c.BackupKeyDir = t.TempDir()
	d := &Deployment{Spec: Spec{Config: c}, Hosts: []hosts.Host{{Name: "a", Address: "192.0.2.1"}}}
	if err := errors.Join(d.Releases()...); err == nil || !strings.Contains(err.Error(), "holds none of") {
		t.Errorf("an empty directory: %v", err)
	}
	if err := errors.Join(seal.Generate(c.BackupKeyDir), errors.Join(d.Releases()...)); err != nil {
		t.Fatal(err)
	}
	r := d.each["a"]
	if text := string(r.Config); len(r.Files) != 4 || !strings.Contains(text, "backup-key-dir: "+deploy.FilesDir+"\n") || strings.Contains(text, c.BackupKeyDir) {
		t.Errorf("%d files, configuration:\n%s", len(r.Files), text)
	}
}

// TestKeysAreUploaded: a host gets the keys that its settings use, and no others.
func TestKeysAreUploaded(t *testing.T) {
	keys := t.TempDir()
	if err := errors.Join(pki.Init(keys), seal.Generate(keys)); err != nil {
		t.Fatal(err)
	}
	for settings, want := range map[string][]string{
		"":                     slices.Concat(pki.CAFiles, seal.Files),
		"backup-only: true":    seal.Files,
		"tls-dir: none":        seal.Files,
		"backup-key-dir: none": pki.CAFiles,
	} {
		file := filepath.Join(t.TempDir(), "config.yaml")
		if err := os.WriteFile(file, []byte("store: s3://b\nkeys: "+keys+"\n"+settings), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := config.Load(file)
		d := &Deployment{Spec: Spec{Config: c}, Hosts: []hosts.Host{{Name: "a", Address: "192.0.2.1"}}}
		if err := errors.Join(append(d.Releases(), err)...); err != nil {
			t.Fatalf("%q: %v", settings, err)
		}
		r := d.each["a"]
		if got := slices.Sorted(maps.Keys(r.Files)); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			t.Errorf("%q: the host gets %v", settings, got)
		}
		if text := string(r.Config); strings.Contains(text, keys) || !strings.Contains(text, settings) {
			t.Errorf("%q: the configuration is\n%s", settings, text)
		}
	}
}
