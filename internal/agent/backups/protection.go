package backups

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// This file tells the sealer whether the cluster's backups were encrypted or signed; see seal.Blank.

// protectionFile holds this node's seal.Protection, which a lost store no longer shows.
const protectionFile = "protection.json"

// recallProtection applies what the last agent required. A removed setting ends that, and an empty one does not.
func (bs *Backups) recallProtection() {
	var saved seal.Protection
	if err := node.ReadJSON(bs.Path(protectionFile), &saved); err != nil && !errors.Is(err, fs.ErrNotExist) {
		bs.Log.Warn("could not read whether this node's backups were encrypted or signed", "error", err)
	}
	bs.Seal.Expect(saved)
	if now := bs.Seal.Required(); now != saved {
		bs.WarnOnce("could not record whether this node's backups are encrypted or signed", node.WriteJSON(bs.Path(protectionFile), now))
	}
}

// hearProtection applies what the other agents report. newest has no key if none is known.
func (bs *Backups) hearProtection(o plan.Observation, newest cluster.Backup) {
	for _, r := range o.Reports {
		bs.Seal.Expect(seal.Protection{Encrypted: r.Disk.State == cluster.DiskData && r.Recipients != "" && r.Recipients != noRecipients})
	}
	bs.Seal.Expect(backup.ProtectionOf(o.Ledger.Backup.Value()))
	if newest.Key != "" {
		bs.Seal.SawNewest(backup.ProtectionOf(newest))
	}
}

// readProtection asks the stores until they answer. It makes no request unless a setting is empty.
func (bs *Backups) readProtection(ctx context.Context) {
	for bs.Store != nil && bs.Seal.AwaitsNewest() && ctx.Err() == nil {
		p, found, err := backup.NewestProtection(ctx, bs.Store)
		if !found && bs.Copy != nil {
			p, found, _ = backup.NewestProtection(ctx, bs.Copy) // a copy that is down delays no first snapshot
		}
		if found || err == nil {
			bs.Seal.SawNewest(p)
			return
		}
		clock.Sleep(ctx, time.Second) // others report a failing store
	}
}
