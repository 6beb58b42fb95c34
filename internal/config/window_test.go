package config

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const week = 7 * 24 * time.Hour

func TestWindow(t *testing.T) {
	for flags, want := range map[string]time.Duration{
		"":                                    week,
		"--backup-keep-daily=3":               week,
		"--backup-window=30d":                 720 * time.Hour,
		"--backup-window=0":                   0,
		"--backup-keep=10":                    0,
		"--backup-keep=3 --backup-window=7d":  week,
		"--backup-keep=10 --backup-window=1h": time.Hour,
	} {
		c := must(t, good(t, strings.Fields(flags)...)...)
		text, err := c.YAML()
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), "deployed.yaml")
		write(t, path, string(text))
		deployed, err := Load(path)
		if c.Window() != want || deployed.Window() != want || err != nil {
			t.Errorf("%q: window %s, and %s once deployed (%v); want %s", flags, c.Window(), deployed.Window(), err, want)
		}
	}
	t.Setenv("QUORATE_BACKUP_KEEP", "10")
	if got := must(t, good(t)...).Window(); got != 0 {
		t.Errorf("with the variable: %s", got)
	}
}

func TestWindowReloads(t *testing.T) {
	path := filepath.Join(t.TempDir(), "node.yaml")
	write(t, path, "{}\n")
	c := must(t, good(t, "--config="+path)...)
	for _, step := range []struct {
		file string
		want time.Duration
	}{
		{"backup-keep: 10\n", 0},
		{"backup-keep: 10\nbackup-window: 7d\n", week},
		{"backup-keep: 10\n", week}, // half written
		{"backup-keep: 10\nbackup-window: 0\n", 0},
	} {
		write(t, path, step.file)
		next, changed, err := c.Reload()
		if err != nil || next.Window() != step.want || slices.Contains(changed, "backup-window") != (c.Window() != step.want) {
			t.Errorf("%q: window %s, changed %v, %v", step.file, next.Window(), changed, err)
		}
		c = next
	}
}
