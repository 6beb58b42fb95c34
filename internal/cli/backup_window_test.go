package cli

import (
	"context"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestPruneWindow: the command derives its window as an agent does.
func TestPruneWindow(t *testing.T) {
	for _, row := range []struct {
		file, flags string
		days        time.Duration
	}{
		{"size: 3", "", 7},
		{"size: 3", "--keep-last 10", 7},
		{"backup-keep: 10", "", 7},
		{"backup-keep: 10", "--backup-window 2d", 2},
		{"backup-window: 7d", "--backup-keep 1", 7},
		{"backup-window: 30d", "", 30},
		{"backup-window: 30d", "--backup-window 0", 0},
	} {
		file := writeFile(t, filepath.Join(t.TempDir(), "node.yaml"), row.file+"\n")
		parser, err := newParser()
		must(t, err)
		k, err := parser.Parse(append([]string{"backup", "prune", "--config", file}, strings.Fields(row.flags)...))
		must(t, err)
		c, _ := selected[*backupPrune](k)
		must(t, c.inherit(t.Context(), k, io.Discard))
		if got := c.policy().Window; got != row.days*24*time.Hour {
			t.Errorf("%q with %q: %s", row.file, row.flags, got)
		}
	}
}

// windowCommand runs a command and returns its output.
func windowCommand(t *testing.T, line string) (string, error) {
	t.Helper()
	parser, err := newParser()
	must(t, err)
	k, err := parser.Parse(strings.Fields(line))
	must(t, err)
	c, _ := selected[interface {
		Run(context.Context, streams) error
	}](k)
	var out strings.Builder
	err = c.Run(t.Context(), streams{&out, io.Discard})
	return out.String(), err
}

func TestStackSetsRetentionOnlyIfAsked(t *testing.T) {
	for flags, want := range map[string][2]bool{"": {}, "--backup-keep 12": {true, false}, "--backup-window 30d": {false, true}} {
		out, err := windowCommand(t, "aws template --stack etcd --keys /quorate/etcd --binary-url https://example.org/quorate --binary-sha256 "+strings.Repeat("a", 64)+" "+flags)
		if got := [2]bool{strings.Contains(out, "backup-keep:"), strings.Contains(out, `backup-window: "720h`)}; got != want || err != nil {
			t.Errorf("%q: sets --backup-keep and --backup-window: %v, %v", flags, got, err)
		}
	}
}

func TestWindowOfMinutesIsRefused(t *testing.T) {
	for _, command := range []string{"backup prune --store file:///nowhere", "aws template --stack etcd --keys /quorate/etcd"} {
		if _, err := windowCommand(t, command+" --backup-window 7m"); err == nil || !strings.Contains(err.Error(), "7m0s: want 1h or more") {
			t.Errorf("%s: %v", command, err)
		}
	}
}
