package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// backupWait limits how long the preview waits for the agent to read the backup. By default, the
// agent begins that 15 s into an outage.
const backupWait = 30 * time.Second

// awaitsBackup reports that the agent is about to learn how far the backup and its log go.
func awaitsBackup(o plan.Observation) bool {
	o.Now = o.Now.Add(backupWait)
	return o.Settings.HasStore && o.StoreError == "" && o.Ledger.NoKey == "" && o.Ledger.Backup.Unknown() && plan.SeeksBackup(o)
}

// withBackup renews e and s until they include the backup. --yes does not wait: no answer depends on the preview.
func (c *recoverCmd) withBackup(ctx context.Context, out io.Writer, e control.Explanation, s plan.Stakes) (_ control.Explanation, _ plan.Stakes, err error) {
	if c.Yes || c.Backup != "" || !awaitsBackup(e.Observation) {
		return e, s, nil
	}
	fmt.Fprintf(out, "Waiting up to %s for %s to read the newest backup and its log.\n", backupWait, e.Observation.Self.Name)
	for until := time.Now().Add(backupWait); err == nil && awaitsBackup(e.Observation) && time.Now().Before(until); {
		if err = clock.Sleep(ctx, 500*time.Millisecond); err == nil {
			e, s, err = c.atStake(ctx)
		}
	}
	return e, s, err
}

// withStored has the agent list the store. The result replaces a backup that the agent has not read in full.
func (c *recoverCmd) withStored(ctx context.Context, out io.Writer, found plan.Backups, s plan.Stakes) plan.Stakes {
	r, err := fetch(ctx, c.Target, (*control.Client).Restorable)
	if err != nil {
		fmt.Fprintln(out, "The stored log was not checked for damage:", err)
		return s
	}
	onlyListed := (found.Unread || found.Outdone) && found.Backup.Value().Log.Number == 0
	c.stored = &r
	if !onlyListed && !found.Backup.Unknown() || c.Empty { // --empty expects backups that only look usable
		return s
	}
	s.Backup = cluster.Absent[cluster.Backup]()
	if len(r.Snapshots) > 0 && r.Snapshots[0].Epoch == s.Epoch {
		s.Backup, c.unverified = cluster.Known(r.Snapshots[0]), true
	}
	return s
}

// showDamage names the known damage that keeps a recovery from the named backup, or else from the newest.
func (c *recoverCmd) showDamage(out io.Writer, listed []cluster.Backup) {
	for _, b := range listed {
		if c.stored == nil || c.Backup != "" && b.Key != c.Backup {
			continue
		}
		intact, found := cluster.First(c.stored.Snapshots, func(s cluster.Backup) bool { return s.Key == b.Key })
		if !found {
			fmt.Fprintf(out, "DAMAGED: %s cannot be restored\n", b.Key)
			continue
		}
		for _, g := range c.stored.Gaps {
			if g.Epoch == b.Epoch && (g.To.IsZero() || g.Chain == intact.Log.Chain && g.Segment == intact.Log.Number) {
				fmt.Fprintln(out, "DAMAGED:", g)
			}
		}
		return
	}
}

// afterConsent says what the agent does once the operator agrees.
func afterConsent(d plan.Decision) string {
	switch d.Code {
	case "survivor_backups_unread":
		return "the cluster recovers from this node's log, or from a backup if that is newer"
	case "backup_search":
		return "the agents verify the backup, and restore it"
	case "survivor_awaited":
		return d.Detail + ", which has the newest log, starts the next epoch"
	}
	return strings.TrimPrefix(d.Text(), string(d.Verb)+": ")
}
