package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const week = 7 * 24 * time.Hour

func TestOnlyItsOwnKeySetsTheWindow(t *testing.T) {
	for flags, want := range map[string]time.Duration{
		"":                                    week,
		"--backup-keep-daily=3":               week,
		"--backup-window=30d":                 720 * time.Hour,
		"--backup-window=0":                   0,
		"--backup-keep=12":                    week,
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
		if got, there := c.Values()["backup-window"], deployed.Values()["backup-window"]; got != want || there != want || err != nil {
			t.Errorf("%q: window %s, and %s once deployed (%v); want %s", flags, got, there, err, want)
		}
	}
}

func TestWindowReloads(t *testing.T) {
	path := filepath.Join(t.TempDir(), "node.yaml")
	write(t, path, "{}\n")
	c := must(t, good(t, "--config="+path)...)
	for _, step := range []struct {
		file    string
		want    time.Duration
		refused bool
	}{
		{"backup-keep: 12\n", week, false},
		{"backup-keep: 12\nbackup-window: 7m\n", week, true},
		{"backup-keep: 12\nbackup-window: 14d\n", 2 * week, false},
		{"backup-keep: 12\n", 2 * week, true}, // half written
		{"backup-keep: 12\nbackup-window: 0\n", 0, false},
	} {
		write(t, path, step.file)
		next, _, err := c.Reload()
		if got := next.Values()["backup-window"]; got != step.want || (err != nil) != step.refused {
			t.Errorf("%q: window %s, %v", step.file, got, err)
		}
		c = next
	}
}

func TestWindowUnderAnHourIsRefused(t *testing.T) {
	for window, refused := range map[string]bool{"-1h": true, "0": false, "1s": true, "7m": true, "59m59s": true, "60m": false, "210d": false} {
		err := errors.Join(must(t, good(t, "--backup-window="+window)...).Validate()...)
		if strings.Contains(fmt.Sprint(err), "backup-window: ") != refused {
			t.Errorf("%s: %v", window, err)
		}
	}
}
