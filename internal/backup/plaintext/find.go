// Package plaintext finds and deletes the backups that were stored before encryption was turned on.
// Retention keeps them for weeks, and for ever if they lack a signature that is now required.
// Finding them needs no keys.
package plaintext

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

const (
	// Warning begins each text of Describe.
	Warning = "unencrypted backups remain"
	// Command deletes them.
	Command = "quorate backup prune --unencrypted"
)

// Found is what one store holds unencrypted.
type Found struct {
	// Snapshots are newest first, and have only what their keys tell. Those of salvaged histories are among them.
	Snapshots []cluster.Backup
	// Log has an object of each chain that begins unencrypted.
	Log []string
}

// Find takes a few requests for each chain of the log.
func Find(ctx context.Context, st *store.Store) (f Found, err error) {
	if f.Snapshots, err = snapshots(ctx, st); err != nil {
		return f, err
	}
	log := chain.WithPacks(st)
	chains, err := chain.List(ctx, log, 0)
	for _, c := range chains {
		for first := range c.Parts() {
			// An archived segment tells nothing. The checks after a restore test report it.
			if s, _ := peek(ctx, log, c, first.First); s.plain {
				f.Log = append(f.Log, cmp.Or(first.Pack, c.Key(first.First)))
			}
			break
		}
	}
	return f, cmp.Or(err, ctx.Err())
}

// snapshots goes by the objects' names, so it also finds one whose manifest is unsigned, archived or gone.
func snapshots(ctx context.Context, st *store.Store) (plain []cluster.Backup, _ error) {
	for _, prefix := range []string{"", cluster.SalvagePrefix} {
		all, err := backup.ListObjects(ctx, st, prefix)
		if err != nil {
			return nil, err
		}
		plain = append(plain, slices.DeleteFunc(all, backup.IsEncrypted)...)
	}
	return plain, nil
}

// InUse reports whether the store's newest snapshot is encrypted.
func InUse(ctx context.Context, st *store.Store) (bool, error) {
	all, err := backup.ListObjects(ctx, st, "")
	return len(all) > 0 && backup.IsEncrypted(all[0]), err
}

// Witnesses returns at most two of the objects. Find need not be repeated while they exist.
func (f Found) Witnesses() []string {
	keys := slices.Clone(f.Log[:min(len(f.Log), 1)])
	if len(f.Snapshots) > 0 {
		keys = append(keys, f.Snapshots[0].Object)
	}
	return keys
}

func (f Found) String() string {
	var parts []string
	if n := len(f.Snapshots); n > 0 {
		parts = append(parts, english.Plural(n, "snapshot", ""))
	}
	if len(f.Log) > 0 {
		parts = append(parts, "a part of the log")
	}
	return strings.Join(parts, " and ")
}

// Describe warns of what the store and the second store hold, or returns "". flags are appended to Command.
func Describe(first, second Found, flags string) string {
	var places []string
	if what := first.String(); what != "" {
		places = append(places, "in the store ("+what+")")
	}
	if what := second.String(); what != "" {
		places = append(places, "in the second store ("+what+")")
	}
	if len(places) == 0 {
		return ""
	}
	return fmt.Sprintf("%s %s, and can be read without a key; to delete them, run `%s%s`", Warning, strings.Join(places, " and "), Command, flags)
}
