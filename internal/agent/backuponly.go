package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/internal/agent/backups"
	"github.com/quorate/quorate/internal/agent/maintenance"
	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/supervisor"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// This file enforces --backup-only. It lists what such an agent may have and do: its parts, its
// background work, its steps, its requests to etcd and the orders that it takes. Whatever is added
// elsewhere is refused until it is listed here.

var errBackupOnly = errors.New("not allowed with --backup-only")

// backupParts leaves out DNS and the cloud. The agent gets no handle of etcd's process, so nothing can signal it.
func backupParts(opt Options, p Parts) Parts {
	if p.Probes.Fsync == nil {
		p.Probes.Fsync = maintenance.FsyncFrom(opt.DataDir)
	}
	return Parts{Log: p.Log, RecentLog: p.RecentLog, Configured: p.Configured, Doctor: p.Doctor, Source: p.Source, HTTP: p.HTTP, Secure: p.Secure, Login: p.Login,
		Store: p.Store, Copy: p.Copy, Seal: p.Seal, Take: p.Take, TakeToCopy: p.TakeToCopy, Prove: p.Prove, Reread: p.Reread, Extract: p.Extract, FindDeleted: p.FindDeleted, ReadLast: p.ReadLast,
		Offers: p.Offers, Volumes: p.Volumes, Probes: p.Probes, UnusedWAL: p.UnusedWAL,
		Launcher: supervisor.WithoutProcesses(p.Launcher),
		Dial:     func(endpoint string) *etcd.Client { return p.Dial(endpoint).Restrict(allowRequest) },
		AtPeer:   func(context.Context, string) (etcd.PeerPort, error) { return etcd.PeerPort{}, errBackupOnly },
		Nominate: func(context.Context, string, etcd.TLSFiles, etcd.Nomination) error { return errBackupOnly }}
}

// background returns the work that runs beside the loop.
func (a *Agent) background() []func(context.Context) {
	work := []func(context.Context){a.gossip.Run, a.book.Run, a.stored.Run, a.care.Run, a.backups.Run, a.fence.Run, a.stores.Run, a.volume.Stores.Run, a.losses.RunAnnouncements, a.losses.RunLastStates, a.watchStalls, a.etcd.WatchCaveats, a.keepSecret}
	if a.node.BackupOnly {
		return append(work, func(ctx context.Context) { a.members.Checker.Run(ctx, a.care.PingPeer) })
	}
	return append(work, a.etcd.Run, a.dns.Run, a.cloud.Run, a.gossip.TellFormer, a.losses.Run, a.losses.RunUploads, a.recovery.Run, a.shedClients)
}

// allows is checked before each step, whatever the planner has decided.
func (a *Agent) allows(s plan.Step) error {
	if a.node.BackupOnly && !plan.OnlyBacksUp(s) {
		return errBackupOnly
	}
	return nil
}

// readRequests change no key, member, leader or alarm.
var readRequests = []string{pb.KV_Range_FullMethodName, pb.Cluster_MemberList_FullMethodName, pb.Lease_LeaseTimeToLive_FullMethodName,
	pb.Maintenance_Status_FullMethodName, pb.Maintenance_HashKV_FullMethodName, pb.Maintenance_Snapshot_FullMethodName,
	pb.Auth_Authenticate_FullMethodName, pb.Auth_AuthStatus_FullMethodName}

type keyWrites struct{}

// withKeyWrites marks the one exception: an operator's `rewind --prefix` or `undelete`.
func withKeyWrites(ctx context.Context) context.Context {
	return context.WithValue(ctx, keyWrites{}, true)
}

func allowRequest(ctx context.Context, method string) error {
	if slices.Contains(readRequests, method) || method == pb.KV_Txn_FullMethodName && ctx.Value(keyWrites{}) != nil {
		return nil
	}
	return fmt.Errorf("%s: %w", method, errBackupOnly)
}

var (
	backupOrders = []string{"/v1/report", "/v1/backup", "/v1/backup/release", "/v1/pause", "/v1/resume", "/v1/acknowledge", "/v1/doctor", "/v1/rewind/prefix/preview", "/v1/rewind/prefix",
		"/v1/rewind/objects/preview", "/v1/undelete/preview", "/v1/undelete"}
	// The other agents of a mixed cluster also take these, by which an operator declares members lost.
	recoveryOrders = []string{"/v1/recover", "/v1/recover/claim", "/v1/takeover", "/v1/takeover/preview"}
)

// AllowsOrder implements control.Limited.
func (a *Agent) AllowsOrder(path string) error {
	switch {
	case slices.Contains(backupOrders, path):
		return nil
	case a.node.BackupOnly:
		return control.BackupOnlyRefusal(path)
	}
	if names := plan.BackupOnlyMembers(a.node.Latest().Observation); len(names) > 0 && !slices.Contains(recoveryOrders, path) {
		return fmt.Errorf("%w: someone else still runs %s; first restart those agents without --backup-only", control.ErrRefused, strings.Join(names, ", "))
	}
	return nil
}

// CheckBackupKeys says which backup keys a node lacks for its stores. It writes nothing.
func CheckBackupKeys(ctx context.Context, opt Options, p Parts) error {
	return backups.CheckKeys(ctx, opt.DataDir, node.Vault{Store: p.Store, Seal: p.Seal}, p.Copy)
}
