package config

import (
	"slices"
	"time"
)

// retentionGiven says which settings a flag, a variable or the file sets, even to the default.
type retentionGiven struct{ keep, window bool }

// Window is --backup-window as it applies. The default yields to --backup-keep, with which
// operators of earlier releases chose how much log to store.
func (c Config) Window() time.Duration {
	if c.given.keep && !c.given.window {
		return 0
	}
	return c.BackupWindow
}

// WindowGiven reports that a flag, a variable or the file sets --backup-window.
func (c Config) WindowGiven() bool { return c.given.window }

// has reports that the key decides the window by being given at all.
func (g retentionGiven) has(key string) bool {
	return key == "backup-keep" && g.keep || key == "backup-window" && g.window
}

// windowAfter completes a reload. A file that has lost a key may be half written, so the key stays given.
func (c *Config) windowAfter(before, fresh Config, changed []string) []string {
	c.given = retentionGiven{keep: c.given.keep || fresh.given.keep, window: c.given.window || fresh.given.window}
	if c.given.keep != before.given.keep && !slices.Contains(changed, "backup-keep") {
		changed = append(changed, "backup-keep")
	}
	if (c.given.window != before.given.window || c.Window() != before.Window()) && !slices.Contains(changed, "backup-window") {
		changed = append(changed, "backup-window")
	}
	return changed
}
