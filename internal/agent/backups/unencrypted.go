package backups

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/plaintext"
	"github.com/quorate/quorate/internal/config/human"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

// unencryptedLook is how often the store is asked whether they have been deleted.
const unencryptedLook = 5 * time.Second

// unencrypted is the last search of one store.
type unencrypted struct {
	plaintext.Found
	newest string // the newest snapshot then; "": no search has succeeded
	at     time.Time
}

// watchUnencrypted has the leader's agent show the backups from before it had a recipient.
func (bs *Backups) watchUnencrypted(ctx context.Context) {
	if bs.Store == nil || !bs.Seal.Encrypts() {
		return
	}
	var first, second unencrypted
	for ; ctx.Err() == nil; clock.Pause(ctx, keysLook) {
		newest := bs.Newest()
		if !bs.Latest().Report.Keeper || newest == nil {
			first, second = unencrypted{}, unencrypted{}
			bs.Notice(node.Unencrypted, nil)
			continue
		}
		had, flags := first.Found, ""
		err := first.renew(ctx, bs.Store, newest.Key)
		purged := len(first.Snapshots) < len(had.Snapshots) || len(first.Log) < len(had.Log)
		if purged {
			bs.purges.Add(1)
			_, _, err = bs.relist(ctx)
			bs.reach.stale.Store(true)
		}
		if bs.Copy != nil && bs.copyDown() == nil {
			if purged { // they may have been copied since the last search
				second.newest = ""
			}
			err = errors.Join(err, second.renew(ctx, bs.Copy, newest.Key))
			flags = " --second-store=" + human.ShellWord(bs.Copy.PublicURL())
		}
		var notice error
		if text := plaintext.Describe(first.Found, second.Found, flags); text != "" {
			notice = errors.New(text)
		}
		bs.Notice(node.Unencrypted, notice)
		if bs.JobResult("checking that all backups are encrypted", err); err != nil {
			clock.Sleep(ctx, keysRetry)
		}
	}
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
