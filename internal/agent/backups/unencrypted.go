package backups

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/plaintext"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/human"
)

// unencryptedLook is how often the store is asked whether they have been deleted.
const unencryptedLook = 5 * time.Second

// unencrypted is the last search of one store.
type unencrypted struct {
	plaintext.Found
	newest string // the newest snapshot then; "": no search has succeeded
	at     time.Time
}

// unencryptedTask shows the backups from before the agents had a recipient.
type unencryptedTask struct {
	stores  *stores
	catalog *catalog
	reach   *logReach

	first, second unencrypted
}

func unencryptedJob(ss *stores, c *catalog, r *logReach) node.Job {
	return node.Job{
		Name:      "checking that all backups are encrypted",
		While:     func(s *node.Snapshot) bool { return s.Report.Keeper && c.NewestKnown() != nil },
		Pause:     keysLook,
		New:       func() node.Task { return &unencryptedTask{stores: ss, catalog: c, reach: r} },
		Otherwise: func(context.Context, *node.Snapshot) { ss.Notice(node.Unencrypted, nil) },
		Retry:     node.RetryEvery(keysRetry),
	}
}

func (t *unencryptedTask) Run(ctx context.Context, _ *node.Snapshot) error {
	ss, newest := t.stores, t.catalog.NewestKnown()
	if newest == nil { // forgotten since the condition was checked
		return node.ErrNotDue
	}
	had, flags := t.first.Found, ""
	err := t.first.renew(ctx, ss.Store, newest.Key)
	purged := len(t.first.Snapshots) < len(had.Snapshots) || len(t.first.Log) < len(had.Log)
	if purged {
		err = t.catalog.notePurge(ctx)
		t.reach.stale.Store(true)
	}
	if ss.Copy != nil && ss.Second.CopyDown() == nil && ss.copyRefusal() == nil {
		if purged { // they may have been copied since the last search
			t.second.newest = ""
		}
		err = errors.Join(err, t.second.renew(ctx, ss.Copy, newest.Key))
		flags = " --second-store=" + human.ShellWord(ss.Copy.PublicURL())
	}
	var notice error
	if text := plaintext.Describe(t.first.Found, t.second.Found, flags); text != "" {
		notice = errors.New(text)
	}
	ss.Notice(node.Unencrypted, notice)
	return err
}

// renew searches after each new snapshot, and when something that it has found is gone.
func (u *unencrypted) renew(ctx context.Context, st *store.Store, newest string) error {
	if u.newest == newest && time.Since(u.at) < unencryptedLook {
		return nil
	}
	u.at = time.Now()
	if u.newest == newest && !slices.ContainsFunc(u.Witnesses(), func(key string) bool { return isAbsent(ctx, st, key) }) {
		return nil
	}
	found, err := plaintext.Find(ctx, st)
	if u.newest = ""; err == nil {
		u.Found, u.newest = found, newest
	}
	return err
}
