package builtin

import (
	"cmp"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/pki"
)

const (
	// clientWithAuth stands for a client while etcd's authentication is on and asks for root, and else for an operator.
	clientWithAuth pki.Role = "client with authentication"
	// listAlarms is the RPC Alarm, if it changes nothing.
	listAlarms = "list alarms"
)

// rights is the least role for each RPC, and for its paths in the HTTP/JSON API. Anything else needs an operator.
var rights = map[string]pki.Role{
	"/metrics": pki.Viewer, "/version": pki.Viewer,
	"/health": pki.Viewer, "/livez": pki.Viewer, "/readyz": pki.Viewer,
	"/grpc.health.v1.Health/Check": pki.Viewer,
	"/grpc.health.v1.Health/List":  pki.Viewer,
	"/grpc.health.v1.Health/Watch": pki.Viewer,

	"/etcdserverpb.KV/Range": pki.Client, "/v3/kv/range": pki.Client,
	"/etcdserverpb.KV/RangeStream": pki.Client,
	"/etcdserverpb.KV/Put":         pki.Client, "/v3/kv/put": pki.Client,
	"/etcdserverpb.KV/DeleteRange": pki.Client, "/v3/kv/deleterange": pki.Client,
	"/etcdserverpb.KV/Txn": pki.Client, "/v3/kv/txn": pki.Client,
	"/etcdserverpb.KV/Compact": pki.Client, "/v3/kv/compaction": pki.Client, // kube-apiserver compacts
	"/etcdserverpb.Watch/Watch": pki.Client, "/v3/watch": pki.Client,
	"/etcdserverpb.Lease/LeaseGrant": pki.Client, "/v3/lease/grant": pki.Client,
	"/etcdserverpb.Lease/LeaseKeepAlive": pki.Client, "/v3/lease/keepalive": pki.Client,
	"/etcdserverpb.Lease/LeaseRevoke": pki.Client, "/v3/lease/revoke": pki.Client, "/v3/kv/lease/revoke": pki.Client,
	"/etcdserverpb.Lease/LeaseTimeToLive": pki.Client, "/v3/lease/timetolive": pki.Client, "/v3/kv/lease/timetolive": pki.Client,
	"/etcdserverpb.Lease/LeaseLeases": pki.Client, "/v3/lease/leases": pki.Client, "/v3/kv/lease/leases": pki.Client,
	"/v3lockpb.Lock/Lock": pki.Client, "/v3/lock/lock": pki.Client,
	"/v3lockpb.Lock/Unlock": pki.Client, "/v3/lock/unlock": pki.Client,
	"/v3electionpb.Election/Campaign": pki.Client, "/v3/election/campaign": pki.Client,
	"/v3electionpb.Election/Proclaim": pki.Client, "/v3/election/proclaim": pki.Client,
	"/v3electionpb.Election/Leader": pki.Client, "/v3/election/leader": pki.Client,
	"/v3electionpb.Election/Observe": pki.Client, "/v3/election/observe": pki.Client,
	"/v3electionpb.Election/Resign": pki.Client, "/v3/election/resign": pki.Client,

	cluster.LineagePath:                pki.Client,
	listAlarms:                         pki.Client, // for `etcdctl endpoint health`
	"/etcdserverpb.Cluster/MemberList": pki.Client, "/v3/cluster/member/list": pki.Client,
	"/etcdserverpb.Maintenance/Status": pki.Client, "/v3/maintenance/status": pki.Client,
	"/etcdserverpb.Maintenance/Hash": pki.Client, "/v3/maintenance/hash": pki.Client,
	"/etcdserverpb.Maintenance/HashKV": pki.Client, "/v3/maintenance/hashkv": pki.Client,
	"/etcdserverpb.Maintenance/Snapshot": pki.Client, "/v3/maintenance/snapshot": pki.Client, // it reads every key anyway
	"/etcdserverpb.Auth/Authenticate": pki.Client, "/v3/auth/authenticate": pki.Client,
	"/etcdserverpb.Auth/AuthStatus": pki.Client, "/v3/auth/status": pki.Client,
	"/etcdserverpb.Auth/UserGet": pki.Client, "/v3/auth/user/get": pki.Client,
	"/etcdserverpb.Auth/UserList": pki.Client, "/v3/auth/user/list": pki.Client,
	"/etcdserverpb.Auth/RoleGet": pki.Client, "/v3/auth/role/get": pki.Client,
	"/etcdserverpb.Auth/RoleList": pki.Client, "/v3/auth/role/list": pki.Client,

	"/etcdserverpb.Auth/AuthEnable": clientWithAuth, "/v3/auth/enable": clientWithAuth,
	"/etcdserverpb.Auth/AuthDisable": clientWithAuth, "/v3/auth/disable": clientWithAuth,
	"/etcdserverpb.Auth/UserAdd": clientWithAuth, "/v3/auth/user/add": clientWithAuth,
	"/etcdserverpb.Auth/UserDelete": clientWithAuth, "/v3/auth/user/delete": clientWithAuth,
	"/etcdserverpb.Auth/UserChangePassword": clientWithAuth, "/v3/auth/user/changepw": clientWithAuth,
	"/etcdserverpb.Auth/UserGrantRole": clientWithAuth, "/v3/auth/user/grant": clientWithAuth,
	"/etcdserverpb.Auth/UserRevokeRole": clientWithAuth, "/v3/auth/user/revoke": clientWithAuth,
	"/etcdserverpb.Auth/RoleAdd": clientWithAuth, "/v3/auth/role/add": clientWithAuth,
	"/etcdserverpb.Auth/RoleDelete": clientWithAuth, "/v3/auth/role/delete": clientWithAuth,
	"/etcdserverpb.Auth/RoleGrantPermission": clientWithAuth, "/v3/auth/role/grant": clientWithAuth,
	"/etcdserverpb.Auth/RoleRevokePermission": clientWithAuth, "/v3/auth/role/revoke": clientWithAuth,
}

// leastRole takes an RPC's full name or a path. It does not clean a path, so another spelling needs an operator.
func leastRole(name string) pki.Role {
	if rest, old := strings.CutPrefix(name, "/v3beta/"); old {
		name = "/v3/" + rest
	} else if strings.HasPrefix(name, "/livez/") || strings.HasPrefix(name, "/readyz/") { // one check of several
		return pki.Viewer
	}
	return cmp.Or(rights[name], pki.Operator)
}
