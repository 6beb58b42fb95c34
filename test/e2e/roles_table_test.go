//go:build integration

package e2e

import (
	"fmt"
	"os"
	"regexp"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// The roles that may make a request.
const (
	forAll       = "viewer client operator member"
	forViewers   = "viewer operator member"
	forClients   = "client operator member"
	forOperators = "operator member"
	forMembers   = "member"
	// etcdDecides is for operators while etcd's authentication is off, and for clients too while it is on.
	etcdDecides = "operator member, or a login"
)

// agentRights has every route of the agent.
var agentRights = map[string]string{
	"GET /{$}": forViewers, "GET /page/": forViewers, "GET /healthz": forViewers, "GET /livez": forViewers, "GET /readyz": forViewers, "GET /metrics": forViewers,
	"GET /v1/report": forViewers, "GET /v1/status": forViewers, "GET /v1/explain": forViewers, "GET /v1/roll": forViewers, "GET /v1/backups": forViewers, "GET /v1/restorable": forViewers, "GET /v1/top": forViewers,

	"POST /v1/pause": forOperators, "POST /v1/resume": forOperators, "POST /v1/leave": forOperators, "POST /v1/roll": forOperators,
	"POST /v1/recover": forOperators, "POST /v1/recover/claim": forOperators, "POST /v1/acknowledge": forOperators,
	"POST /v1/backup": forOperators, "POST /v1/backup/release": forOperators,
	"POST /v1/rewind": forOperators, "POST /v1/rewind/preview": forOperators, "POST /v1/rewind/prefix": forOperators, "POST /v1/rewind/prefix/preview": forOperators,
	"POST /v1/rewind/objects/preview": forOperators, "POST /v1/undelete": forOperators, "POST /v1/undelete/preview": forOperators,
	"POST /v1/takeover": forOperators, "POST /v1/takeover/preview": forOperators, "POST /v1/stores/swap": forOperators,
	"GET /v1/diagnostics": forOperators, "POST /v1/doctor": forOperators,

	"POST /v1/report": forMembers, "POST /v1/hold": forMembers, "POST /v1/rewind/prepare": forMembers, "GET /v1/top/local": forMembers,
}

// rpcRight says who may send a request, in JSON, that changes nothing and does not wait.
type rpcRight struct {
	who, request string
	overHTTP     string // if it differs from who
}

// rpcRights has every RPC of etcd.
var rpcRights = map[string][]rpcRight{
	"grpc.health.v1.Health.Check": {{who: forAll}},
	"grpc.health.v1.Health.List":  {{who: forAll}},
	"grpc.health.v1.Health.Watch": {{who: forAll}},

	"etcdserverpb.KV.Range":              {{who: forClients}},
	"etcdserverpb.KV.RangeStream":        {{who: forClients}},
	"etcdserverpb.KV.Put":                {{who: forClients}},
	"etcdserverpb.KV.DeleteRange":        {{who: forClients}},
	"etcdserverpb.KV.Txn":                {{who: forClients}},
	"etcdserverpb.KV.Compact":            {{who: forClients, request: `{"revision":1000000}`}},
	"etcdserverpb.Watch.Watch":           {{who: forClients, request: `{"create_request":{"key":"ZQ=="}}`}},
	"etcdserverpb.Lease.LeaseGrant":      {{who: forClients}},
	"etcdserverpb.Lease.LeaseRevoke":     {{who: forClients}},
	"etcdserverpb.Lease.LeaseKeepAlive":  {{who: forClients}},
	"etcdserverpb.Lease.LeaseTimeToLive": {{who: forClients}},
	"etcdserverpb.Lease.LeaseLeases":     {{who: forClients}},
	"v3lockpb.Lock.Lock":                 {{who: forClients, request: `{"lease":1}`}},
	"v3lockpb.Lock.Unlock":               {{who: forClients}},
	"v3electionpb.Election.Campaign":     {{who: forClients, request: `{"lease":1}`}},
	"v3electionpb.Election.Proclaim":     {{who: forClients}},
	"v3electionpb.Election.Leader":       {{who: forClients}},
	"v3electionpb.Election.Observe":      {{who: forClients, request: `{"name":"ZQ=="}`}}, // the key e/1 is its leader
	"v3electionpb.Election.Resign":       {{who: forClients}},

	"etcdserverpb.Cluster.MemberList":    {{who: forClients}},
	"etcdserverpb.Cluster.MemberAdd":     {{who: forOperators}},
	"etcdserverpb.Cluster.MemberRemove":  {{who: forOperators}},
	"etcdserverpb.Cluster.MemberUpdate":  {{who: forOperators}},
	"etcdserverpb.Cluster.MemberPromote": {{who: forOperators}},

	"etcdserverpb.Maintenance.Status":     {{who: forClients}},
	"etcdserverpb.Maintenance.Hash":       {{who: forClients}},
	"etcdserverpb.Maintenance.HashKV":     {{who: forClients}},
	"etcdserverpb.Maintenance.Snapshot":   {{who: forClients}},
	"etcdserverpb.Maintenance.Defragment": {{who: forOperators}},
	"etcdserverpb.Maintenance.MoveLeader": {{who: forOperators}},
	"etcdserverpb.Maintenance.Downgrade":  {{who: forOperators}},
	"etcdserverpb.Maintenance.Alarm": {
		{who: forClients, overHTTP: forOperators, request: `{"action":"GET"}`},
		{who: forOperators, request: `{"action":"ACTIVATE"}`},
		{who: forOperators, request: `{"action":"DEACTIVATE"}`},
	},

	"etcdserverpb.Auth.Authenticate":         {{who: forClients}},
	"etcdserverpb.Auth.AuthStatus":           {{who: forClients}},
	"etcdserverpb.Auth.UserGet":              {{who: forClients}},
	"etcdserverpb.Auth.UserList":             {{who: forClients}},
	"etcdserverpb.Auth.RoleGet":              {{who: forClients}},
	"etcdserverpb.Auth.RoleList":             {{who: forClients}},
	"etcdserverpb.Auth.AuthEnable":           {{who: etcdDecides}},
	"etcdserverpb.Auth.AuthDisable":          {{who: etcdDecides}},
	"etcdserverpb.Auth.UserAdd":              {{who: etcdDecides, request: `{"options":{"no_password":true}}`}},
	"etcdserverpb.Auth.UserDelete":           {{who: etcdDecides}},
	"etcdserverpb.Auth.UserChangePassword":   {{who: etcdDecides}},
	"etcdserverpb.Auth.UserGrantRole":        {{who: etcdDecides}},
	"etcdserverpb.Auth.UserRevokeRole":       {{who: etcdDecides}},
	"etcdserverpb.Auth.RoleAdd":              {{who: etcdDecides}},
	"etcdserverpb.Auth.RoleDelete":           {{who: etcdDecides}},
	"etcdserverpb.Auth.RoleGrantPermission":  {{who: etcdDecides}},
	"etcdserverpb.Auth.RoleRevokePermission": {{who: etcdDecides}},
}

// pathRights has the client port's other paths, and odd spellings of those that need a higher role.
var pathRights = map[string]string{
	"/metrics": forAll, "/health": forAll, "/version": forAll, "/livez": forAll, "/readyz": forAll,
	"/health?serializable=true": forAll, "/livez/serializable_read": forAll, "/readyz/data_corruption": forAll,

	"/quorate/lineage": forClients,

	"/quorate/expiring-clients": forOperators, "/quorate/plain-clients": forOperators, "/quorate/handler": forOperators,
	"/debug/vars": forOperators, "/debug/pprof/": forOperators, "/debug/pprof/cmdline": forOperators, "/debug/requests": forOperators,
	"/v3/new": forOperators, "/new": forOperators,

	"/v3/cluster/member/remove/": forOperators, "//v3/cluster/member/remove": forOperators, "/v3/cluster%2Fmember/remove": forOperators,
	"/%763/cluster/member/remove": forOperators, "/v3/kv/range/../../cluster/member/remove": forOperators, "/v3beta/v3beta/kv/range": forOperators,
	"/metrics/../v3/cluster/member/remove": forOperators, "/debug/pprof/%2e%2e/%2e%2e/readyz/x": forOperators, "/v3/cluster/member/remove?/metrics": forOperators,
}

// agentRoutes reads the patterns from the source, because a ServeMux does not list them.
func agentRoutes(t *testing.T) (routes []string) {
	source, err := os.ReadFile("../../internal/control/routes.go")
	must(t, err)
	for _, m := range regexp.MustCompile(`"([A-Z]+ /[^"]*)": +\{pki\.`).FindAllSubmatch(source, -1) {
		routes = append(routes, string(m[1]))
	}
	return routes
}

// linkedRPCs are those of every service in this program, which includes the built-in etcd.
func linkedRPCs() (all []protoreflect.MethodDescriptor) {
	for file := range protoregistry.GlobalFiles.RangeFiles {
		for i := range file.Services().Len() {
			for methods, j := file.Services().Get(i).Methods(), 0; j < methods.Len(); j++ {
				all = append(all, methods.Get(j))
			}
		}
	}
	return all
}

var gatewayPath = regexp.MustCompile(`/v3/[^"]+`)

// gatewayPaths are an RPC's paths in etcd's HTTP/JSON API.
func gatewayPaths(m protoreflect.MethodDescriptor) []string {
	return gatewayPath.FindAllString(fmt.Sprint(m.Options()), -1)
}
