package agent

import (
	"cmp"
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// observe gathers what this node knows now. Its own disk and etcd are asked
// here, within a time limit; everything else was asked in the background, so
// that a black-holed peer or store delays no round:
//
//	disk, process    read here; an error or a volume that is not mounted makes the disk unread
//	removed          read here while no etcd holds the database; an error says nothing
//	offers, v2       found in the background; v2 content that is unread is said to be
//	authorities      their files are read here; half-written ones have not changed; changed ones are tried on the voters
//	ledger           the book's last reading; a failed one makes what could have changed unknown
//	backups          what the watch on the store last found; facts of another epoch are unknown
//	fence            the last read of the claims; a failed one restarts the silence
//	view             the source's last answer; a failed or late one is unknown
//	reports          other agents' answers of the last 3 s; silence is no report
//	etcd, members    asked here, and judged by progress; no answer, or no leader, is unknown
//	probes           the keeper's own look at each member, at most 3 s old
//
// What it learns of its own etcd and must not forget is written down here, too, unless
// readOnly: an end, an etcd of somebody else's, the version that runs, a turn that is done.
func (a *Agent) observe(ctx context.Context) plan.Observation {
	a.doing("read " + a.node.Etcd.DataDir)
	if a.node.BackupOnly {
		return a.observeForBackups(ctx)
	}
	a.etcd.Reap(ctx)
	now := time.Now() // after reap: an etcd without a back-off may start in this very round
	o := plan.Observation{Now: now, Nonce: node.Nonce(), Self: a.self(), Rewind: a.rewind.Prepared(), Care: a.care.ObserveWork()}
	disk, err := a.etcd.ReadDisk()
	if err != nil {
		a.said.setError(err)
	}
	o.Staged = a.recovery.Staged()
	a.doing("check etcd and its files in " + a.node.DataDir)
	own := a.etcd.Observe(ctx, now, o.Self, disk)
	o.Disk, o.Process, o.Etcd, o.Members = own.Disk, own.Process, own.Etcd, own.Members
	o.Local, o.UnhealthySince, o.Care.Own.Paused, o.Care.Own.Hung = own.Local, own.UnhealthySince, own.Paused, own.Hung
	o.MembersAge, o.Care.Own.Loading = own.MembersAge, own.Loading
	a.doing("save its state in " + a.node.DataDir)
	o.Publishing, o.Settings = a.dns.Facts(), a.settings()
	o = a.withGossip(o)
	o.Adoption = a.etcd.ObserveAdoption(o)
	o.Limits, o.Process.Auth = plan.OwnLimits(o, a.backups.OwnRetention()), a.etcd.Auth(o)
	if o.Settings = plan.AgreedSettings(o); a.etcd.Compacts() {
		o.Settings.Care.CompactKeep = 0
	}
	return a.withUpkeep(ctx, a.withEpoch(a.etcd.ObserveConversion(o)))
}

// observeForBackups is observe with --backup-only. It does not examine a stopped etcd's database,
// because the lock on it could hold up the owner.
func (a *Agent) observeForBackups(ctx context.Context) plan.Observation {
	o := plan.Observation{Now: time.Now(), Nonce: node.Nonce(), Self: a.self(), Settings: a.settings()}
	own := a.etcd.ObserveOwners(ctx, o.Now)
	o.Disk, o.Process, o.Etcd, o.Members = own.Disk, own.Process, own.Etcd, own.Members
	o.Local, o.UnhealthySince, o.MembersAge = own.Local, own.UnhealthySince, own.MembersAge
	a.doing("save its state in " + a.node.DataDir)
	heard := a.gossip.Observe(o)
	o.View, o.Ledger, o.Others, o.Distrusted = heard.View, heard.Ledger, heard.Others, heard.Distrusted
	o.Disk, o.Ledger = a.observer.Observe(ctx, o)
	o.Reports = plan.ScreenReports(heard.Reports, plan.OwnCharter(o))
	o.Adoption = a.etcd.ObserveAdoption(o)
	o.Limits = plan.OwnLimits(o, a.backups.OwnRetention())
	o = a.withEpoch(o)
	o.Care = a.care.Observe(o)
	o.Probes = a.members.Observe(o, a.etcd.Quota()).Probes
	o.Care, _ = a.care.ObserveSpace(o)
	o.Care = a.care.ObservePlacement(o)
	o.Disk = a.backups.ObserveHistory(ctx, o)
	return o
}

// withGossip adds the discovered peers, the other agents' reports and the ledger.
func (a *Agent) withGossip(o plan.Observation) plan.Observation {
	tipRead, listingLog := a.backups.TipRead(), a.backups.ListingLog() // first, so that the facts read after them include the result
	heard := a.gossip.Observe(o)
	o.View, o.Ledger = heard.View, plan.Screen(heard.Ledger, o.Disk)
	o.Reports = plan.ScreenReports(heard.Reports, plan.OwnCharter(o))
	o.Strangers, o.Untried, o.Others, o.Distrusted = heard.Strangers, heard.Untried, heard.Others, heard.Distrusted
	o.Disk = a.volume.Observe(o)
	if o.Disk.State == cluster.DiskEmpty && !o.Ledger.Charter.Known() {
		o.Disk.OtherData = etcd.OtherData(a.node.DataDir, a.node.Etcd.DataDir)
	}
	o.Process.Surveying = !a.node.ReadOnly && (!tipRead || heard.Surveying)
	o.Process.ListingLog = !tipRead && listingLog
	return o
}

// withEpoch adds what is known of the ledger's current epoch: its claims, losses and backups.
func (a *Agent) withEpoch(o plan.Observation) plan.Observation {
	o.Process.SeedFails = a.recovery.SeedFails(o.Ledger.Charter.Value().Epoch) // of this very charter: what Claim says of it stays said
	o.HeardBackupOnly = plan.HeardBackupOnly(o, a.node.Latest().Observation.HeardBackupOnly)
	fenced := a.fence.Observe(o)
	o.Fence, o.Sight, o.Successor, o.ToldOver = fenced.Claims, fenced.Sight, fenced.Successor, fenced.ToldOver
	if o.Copy = a.stores.Observe(o); o.Copy.Configured {
		o.Copy.Claims, o.Copy.Failing = fenced.CopyClaims, cmp.Or(o.Copy.Failing, fenced.CopyUnwritable)
	}
	o.Disk.Copied = o.Disk.Copied || plan.VetoedCopy(o)
	o.Fence.HoldsLoss = a.losses.Observe(o)
	o.Ledger.Backups, o.Stored = a.stored.Observe(o)
	o.StoreError = a.storeError(o)
	b := a.backups.Observe(o)
	o.Ledger.BackupTried, o.Ledger.BackupFailed, o.Ledger.FullWanted, o.Ledger.Diverged = b.Tried, b.Failed, b.FullWanted, b.Diverged
	if o.Copy.StoreDown {
		o.Copy.Backup = b.Newest
	}
	return o
}

// withUpkeep adds the state of the machines and the members, and why etcd must restart.
func (a *Agent) withUpkeep(ctx context.Context, o plan.Observation) plan.Observation {
	o.Machines, o.View = a.cloud.Observe(o.Now, o.Self, o.View, o.Reports)
	o.Care = a.care.Observe(o)
	o.Care.Own.Ledger = a.book.Access()
	o.Process = a.etcd.ObserveRoll(o)
	o.Process.Stale = a.etcd.ObservePorts(o)
	m := a.members.Observe(o, a.etcd.Quota())
	o.Probes, o.Invitations, o.Drain, o.Care.CancelTried = m.Probes, m.Invitations, m.Drain, m.CancelTried
	o.Care, o.Process.Stale = a.care.ObserveSpace(o)
	o.Process.Stale, o.Setbacks = a.members.ObserveOrder(o)
	o.Care = a.care.ObservePlacement(o)
	o.Disk = a.backups.ObserveHistory(ctx, o)
	o.Process.Unreached = a.gossip.Unreached(o)
	o.Process.Fatal = a.recovery.ObserveFatal(ctx, o)
	o.Disk.Space, o.StartOrder = a.recovery.ObserveSpace(ctx, o), a.startOrder(o)
	return o
}

func (a *Agent) settings() plan.Settings {
	a.orders.mu.Lock()
	s := a.orders.settings
	a.orders.mu.Unlock()
	s.HasCloud = a.cloud.Cloud != nil
	return s
}

func (a *Agent) self() plan.Self {
	a.orders.mu.Lock()
	defer a.orders.mu.Unlock()
	return plan.Self{Name: a.node.Name, Zone: a.node.Zone, PeerURL: a.node.PeerURL(), Scheme: a.node.Secure.Peer, Since: a.node.Since, Leaving: a.orders.leaving}
}
