package config

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/sys/input"
)

// ErrRestart is in an error about a changed key that a running agent cannot
// take over.
var ErrRestart = errors.New("needs a restart of the agent")

// live are the keys that may change while an agent runs.
var live = []string{
	"auto-recover", "backup-interval", "backup-keep", "backup-keep-daily", "backup-keep-hourly", "backup-keep-monthly", "backup-keep-weekly", "backup-window",
	"compaction-keep", "crash-limit", "dead-after", "defragment-below", "etcd-flags", "hash-check-interval", "join", "leader-zones", "learner-patience", "log-level", "size", "surge-wait",
}

// Reload reads the file again. The Config that it returns has the new values
// of live keys, which changed names, sorted; all else is as it was. A key that
// the command line or the environment has set does not change, but for flags of etcd's that
// were put aside (WithFlags).
//
// A file that lacks a key which it had is not taken for one with its default: it may
// be empty, or half of itself, because a disk is full or somebody is writing it.
//
// An error that is ErrRestart only reports keys, one error for each, and goes
// on doing so at each Reload; live changes beside them count. With any other
// error nothing has changed: c itself comes back.
func (c Config) Reload() (Config, []string, error) {
	if c.File == "" {
		next := c.clone()
		return next, next.flagsAgain(nil), nil
	}
	fresh, err := reread(c.File, c.byFlag)
	if err != nil {
		return c, nil, err
	}
	next := c.clone()
	var changed, gone []string
	var stuck []error
	for name, flag := range keys(&next) {
		value := fresh.asRead[name]
		if c.byFlag[name] || reflect.DeepEqual(value, c.asRead[name]) {
			continue
		}
		if _, there := fresh.inFile[name]; !there && fmt.Sprint(value) == fmt.Sprint(flag.Target.Interface()) {
			next.asRead[name] = value // it is in force already
			if _, read := c.asRead[name]; !read {
				changed = append(changed, name) // but the file wanted something else (WithFlags)
			}
			continue
		} else if !there {
			gone = append(gone, name)
			continue
		}
		if !slices.Contains(live, name) {
			stuck = append(stuck, fmt.Errorf("%s: changed in %s: %w", name, c.File, ErrRestart))
			continue
		}
		flag.Target.Set(reflect.ValueOf(value))
		next.asRead[name] = value
		changed = append(changed, name)
	}
	next.inFile = fresh.inFile
	if len(gone) > 0 {
		slices.Sort(gone)
		return c, nil, fmt.Errorf("config: %s lacks %s: the file may be incomplete, so no setting was changed. To return to a default, set it explicitly or restart the agent", c.File, strings.Join(gone, ", "))
	}
	changed = next.flagsAgain(next.sizeAfter(c, changed))
	if err := errors.Join(about(next.Validate(), changed)...); err != nil {
		return c, nil, err
	}
	slices.Sort(changed)
	slices.SortFunc(stuck, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return next, changed, errors.Join(stuck...)
}

// WithFlags gives the configuration other flags for etcd than it says. What it says the next
// Reload finds, as if it had just been written.
func (c Config) WithFlags(flags []string) Config {
	c = c.clone()
	c.EtcdFlags, c.refused = flags, c.EtcdFlags
	if _, there := c.inFile["etcd-flags"]; there {
		delete(c.asRead, "etcd-flags")
	}
	return c
}

// flagsAgain has the flags count that were put aside, unless the file has just changed them:
// those of the command line and of the environment no file tells.
func (c *Config) flagsAgain(changed []string) []string {
	if len(c.refused) > 0 && !slices.Contains(changed, "etcd-flags") {
		c.EtcdFlags, changed = c.refused, append(changed, "etcd-flags")
	}
	c.refused = nil
	return changed
}

// reread is the file and the environment with only the given flags; what is wrong
// in the environment with keys that one has set does not count.
func reread(path string, byFlag map[string]bool, flags ...string) (Config, error) {
	var fresh Config
	app := kong.Must(&fresh, kong.NoDefaultHelp(), lenientBut(byFlag))
	if _, err := app.Parse(append([]string{"--config=" + path}, flags...)); err != nil {
		return Config{}, err
	}
	return fresh, errors.Join(fresh.unread...)
}

// about are the problems of these keys: what else has gone wrong since the
// start, as a certificate that has expired, is no reason to refuse a new size.
func about(all []error, changed []string) []error {
	return slices.DeleteFunc(all, func(err error) bool { return !slices.Contains(changed, input.KeyOf(err)) })
}
