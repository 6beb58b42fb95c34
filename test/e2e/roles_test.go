//go:build integration

package e2e

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/big"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	md "google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// holder is a certificate, with the roles that it must have.
type holder struct {
	name            string
	tls             *tls.Config // nil: plain text, through a proxy
	atAgent, atEtcd string
}

// TestRoles tries the tables of roles_table_test.go with every kind of certificate, on a real agent and its etcd.
func TestRoles(t *testing.T) {
	t.Parallel()
	if routes := agentRoutes(t); !slices.Equal(slices.Sorted(slices.Values(routes)), slices.Sorted(maps.Keys(agentRights))) {
		t.Errorf("the agent serves %q: give each route a row", routes)
	}
	t.Run("keys", testRolesWithKeys)
	t.Run("own CA", func(t *testing.T) { testRolesWithOwnCA(t, "root", "ann") })
	t.Run("operators and an HTTP port", func(t *testing.T) { testRolesWithOwnCA(t, "ann", "root") })
}

func testRolesWithKeys(t *testing.T) {
	r := newRig(t, "--size", "1")
	a, keys := r.machine("a", 11), filepath.Join(r.dir, "keys")
	r.does("keygen", keys)
	r.list("a")
	a.start("--keys", keys, "--etcd-flags=--enable-pprof")
	ca := authorityOf(t, keys)
	var holders []holder
	for _, role := range []string{"viewer", "client", "operator"} {
		holders = append(holders, holder{role, clientWith(t, pki.Issued(r.issued(keys, role, role))), role, role})
	}
	r.secureVoters(filepath.Join(r.dir, "viewer"), a)
	member := holder{"the node's", clientWith(t, pki.Node{Dir: keys, Out: pki.NodeDir(a.dataDir())}.Files()), "member", "member"}
	holders = append(holders, member,
		holder{"an unknown role", ca.holding("ann", "quorate:admin"), "none", "none"},
		holder{"no role, as from the chart", ca.holding("root", "", a.addr), "client", "client"})
	p := rolePorts{t: t, agent: a.addr + ":2378", grpc: a.addr + ":2379", http: a.addr + ":2379"}
	root := p.prepare(member)
	for _, h := range holders {
		p.tryAgent(h)
		p.tryEtcd(h)
	}
	for _, role := range []string{"viewer", "client", "operator"} {
		said := strings.TrimSpace(r.does("tls", "issue", "--keys", keys, "--role", role, "--out", filepath.Join(r.dir, "tried"), "--endpoints", p.grpc, "ann"))
		line := strings.Replace(said[strings.LastIndex(said, "\n"):], "quorate etcdctl", program+" etcdctl", 1)
		if out, err := exec.Command("sh", "-c", line).CombinedOutput(); err != nil || !strings.Contains(string(out), "started") && !strings.Contains(string(out), `"health":"true"`) {
			t.Errorf("the command for a %s, %s: %v: %s", role, line, err, out)
		}
	}
	r.does("etcdctl", "--keys", keys, "--endpoints", p.grpc, "defrag")

	proxied := p
	proxied.grpc = r.startProxy("--endpoints", p.grpc, "--tls-dir", filepath.Join(r.dir, "operator"))
	proxied.http = proxied.grpc
	r.put(r.dial(proxied.grpc), "k", "v")
	proxied.tryEtcd(holder{name: "a proxy with an operator's", atEtcd: "client"})

	_, err := root.UserAdd(t.Context(), "root", "secret")
	must(t, err)
	_, err = root.UserGrantRole(t.Context(), "root", "root")
	must(t, err)
	_, err = root.AuthEnable(t.Context())
	must(t, err)
	p.authOn = true
	p.tryEtcd(holders[0])
	p.tryEtcd(holder{"a client's without a name", ca.holding("", "quorate:client"), "client", "client"})
}

// testRolesWithOwnCA: root is an operator, unless --operators names others.
func testRolesWithOwnCA(t *testing.T, operator, other string) {
	r, ca := newRig(t, "--size", "1"), newAuthority(t)
	a := r.machine("a", 11)
	member := holder{"the node's", ca.holding("node", "", a.addr), "member", "member"}
	own := []string{"--cert-file", ca.file("node"), "--key-file", ca.file("node-key"), "--trusted-ca-file", ca.file("ca")}
	flags := slices.Concat(own, []string{"--client-cert-auth"})
	p := rolePorts{t: t, agent: a.addr + ":2378", grpc: a.addr + ":2379", http: a.addr + ":2379"}
	if operator != "root" {
		p.http = a.addr + ":2383"
		flags = append(flags, "--operators", operator, "--etcd-flags=--listen-client-http-urls=https://"+p.http)
	}
	r.list("a")
	a.start(flags...)
	r.eventually(time.Minute, "a healthy node", func() error {
		if out, errOut, code := r.quorate(append([]string{"status", a.agentFlag()}, own...)...); code != 0 {
			return errors.New(out + errOut)
		}
		return nil
	})
	p.prepare(member)
	for _, h := range []holder{
		member,
		{"one that names the node's host", ca.holding("", "", a.addr), "member", "member"},
		{"one with the node's common name", ca.holding("node", ""), "member", "member"},
		{operator, ca.holding(operator, ""), "operator", "operator"},
		{other, ca.holding(other, "", "127.0.0.1"), "viewer", "client"},
		{"one without a name", ca.holding("", ""), "viewer", "client"},
		{"a viewer's with an operator's name", ca.holding(operator, "quorate:viewer", a.addr), "viewer", "viewer"},
	} {
		p.tryAgent(h)
		p.tryEtcd(h)
	}
}

func clientWith(t *testing.T, f tlsfiles.Files) *tls.Config {
	config, err := transport.TLSInfo{CertFile: f.Cert, KeyFile: f.Key, TrustedCAFile: f.CA}.ClientConfig()
	must(t, err)
	return config
}

// authorityOf signs with the CA of a directory of keys.
func authorityOf(t *testing.T, keys string) *authority {
	pair, err := tls.LoadX509KeyPair(filepath.Join(keys, "ca.crt"), filepath.Join(keys, "ca.key"))
	must(t, err)
	return &authority{t: t, dir: t.TempDir(), cert: pair.Leaf, key: pair.PrivateKey.(*ecdsa.PrivateKey)}
}

// holding returns a client with a new certificate. Only the first of a name is kept in that name's files.
func (a *authority) holding(name, unit string, hosts ...string) *tls.Config {
	c := &x509.Certificate{SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: name, Organization: []string{"test"}, OrganizationalUnit: strings.Fields(unit)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), KeyUsage: x509.KeyUsageDigitalSignature}
	for _, h := range hosts {
		c.IPAddresses = append(c.IPAddresses, net.ParseIP(h))
	}
	if taken, _ := filepath.Glob(a.file(name)); taken != nil {
		name += "-again"
	}
	a.sign(c, name)
	return a.client(name)
}

// rolePorts are the addresses at which certificates are tried.
type rolePorts struct {
	t                 *testing.T
	agent, grpc, http string
	authOn            bool
}

// prepare writes the key that Observe waits for, and checks that every RPC which etcd serves has a row.
func (p rolePorts) prepare(member holder) *clientv3.Client {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{"https://" + p.grpc}, TLS: member.tls, Logger: zap.NewNop()})
	must(p.t, err)
	p.t.Cleanup(func() { c.Close() })
	_, err = c.Put(p.t.Context(), "e/1", "leader")
	must(p.t, err)
	rows, paths := 0, 0
	for _, m := range linkedRPCs() {
		if rpcRights[string(m.FullName())] != nil {
			rows, paths = rows+1, paths+len(gatewayPaths(m))
		} else if err := p.call(p.t.Context(), c.ActiveConnection(), m, "{}"); status.Code(err) != codes.Unimplemented {
			p.t.Errorf("etcd serves %s (%v): give it a row", m.FullName(), err)
		}
	}
	if rows != len(rpcRights) || paths < 50 {
		p.t.Errorf("found %d of the table's %d RPCs, and %d paths", rows, len(rpcRights), paths)
	}
	return c
}

func (p rolePorts) may(role, who string) bool {
	return slices.Contains(strings.Fields(strings.ReplaceAll(who, ",", "")), role) || who == etcdDecides && p.authOn && role == "client"
}

// judge takes the text of a denial, or "". A denial must name the role that is needed.
func (p rolePorts) judge(h holder, what string, may bool, denial string) {
	if may != (denial == "") || denial != "" && !strings.Contains(denial, "needs the role ") {
		p.t.Errorf("%s, with %s certificate: allowed is %t, and the denial is %q", what, h.name, may, denial)
	}
}

func (p rolePorts) tryAgent(h holder) {
	web := &http.Transport{TLSClientConfig: h.tls.Clone()}
	defer web.CloseIdleConnections()
	for route, who := range agentRights {
		method, path, _ := strings.Cut(strings.TrimSuffix(route, "{$}"), " ")
		body := map[string]string{"POST": "no order"}[method]
		_, denial := p.ask(web, method, "https://"+p.agent+path, body, nil)
		p.judge(h, "the agent's "+route, p.may(h.atAgent, who), denial)
	}
}

func (p rolePorts) tryEtcd(h holder) {
	base, creds := "http://"+p.http, insecure.NewCredentials()
	if h.tls != nil {
		base, creds = "https://"+p.http, credentials.NewTLS(h.tls)
	}
	// A connection that begins like a proxy's is served by Go's HTTP server instead of gRPC's own.
	for server, header := range map[string]md.MD{"gRPC": nil, "gRPC in the HTTP server": md.Pairs("via", "test")} {
		conn, err := grpc.NewClient(p.grpc, grpc.WithTransportCredentials(creds))
		must(p.t, err)
		defer conn.Close()
		for _, m := range linkedRPCs() {
			for _, row := range rpcRights[string(m.FullName())] {
				may := p.may(h.atEtcd, row.who)
				if may && p.authOn && m.IsStreamingServer() { // it would wait for a login
					continue
				}
				denial, err := "", p.call(md.NewOutgoingContext(p.t.Context(), header), conn, m, cmp.Or(row.request, "{}"))
				switch s := status.Convert(err); {
				case s.Code() == codes.PermissionDenied && !strings.HasPrefix(s.Message(), "etcdserver:"):
					denial = s.Message()
				case s.Code() == codes.DeadlineExceeded, s.Code() == codes.Unimplemented, s.Code() == codes.Unavailable:
					p.t.Errorf("%s over %s, with %s certificate: %v", m.FullName(), server, h.name, err)
				}
				p.judge(h, fmt.Sprint(m.FullName(), row.request, " over ", server), may, denial)
			}
		}
	}
	http1, http2 := &http.Transport{TLSClientConfig: h.tls.Clone()}, &http.Transport{TLSClientConfig: h.tls.Clone(), ForceAttemptHTTP2: true}
	defer http1.CloseIdleConnections()
	defer http2.CloseIdleConnections()
	webSocket := http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"MDEyMzQ1Njc4OWFiY2RlZg=="}}
	for _, m := range linkedRPCs() {
		for _, row := range rpcRights[string(m.FullName())] {
			may := p.may(h.atEtcd, cmp.Or(row.overHTTP, row.who))
			if may && p.authOn && m.IsStreamingServer() {
				continue
			}
			for _, path := range gatewayPaths(m) {
				for path, web := range map[string]*http.Transport{path: http1, strings.Replace(path, "/v3/", "/v3beta/", 1): http2} {
					_, denial := p.ask(web, "POST", base+path, cmp.Or(row.request, "{}"), nil)
					p.judge(h, path+row.request, may, denial)
				}
				if !may || m.Name() == "Watch" {
					_, denial := p.ask(http1, "GET", base+path, "", webSocket)
					p.judge(h, "a WebSocket at "+path, may, denial)
				}
			}
		}
	}
	for path, who := range pathRights {
		code, denial := p.ask(http1, "GET", base+path, "", nil)
		p.judge(h, path, p.may(h.atEtcd, who), denial)
		if denial == "" && who != forOperators && code != http.StatusOK {
			p.t.Errorf("%s, with %s certificate: status %d", path, h.name, code)
		}
	}
}

// call sends one request, and waits for the first response.
func (p rolePorts) call(ctx context.Context, conn *grpc.ClientConn, m protoreflect.MethodDescriptor, request string) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	q := dynamicpb.NewMessage(m.Input())
	must(p.t, protojson.Unmarshal([]byte(request), q))
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: m.IsStreamingServer(), ClientStreams: m.IsStreamingClient()}, fmt.Sprintf("/%s/%s", m.Parent().FullName(), m.Name()))
	if err != nil {
		return err
	}
	_ = stream.SendMsg(q) // the response says why it failed
	return stream.RecvMsg(dynamicpb.NewMessage(m.Output()))
}

// ask returns the status, and the text of a denial that is not from etcd's own authentication.
func (p rolePorts) ask(web *http.Transport, method, url, body string, header http.Header) (code int, denial string) {
	ctx, cancel := context.WithTimeout(p.t.Context(), 20*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	must(p.t, err)
	maps.Copy(request.Header, header)
	reply, err := web.RoundTrip(request)
	must(p.t, err)
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusForbidden {
		return reply.StatusCode, ""
	}
	text, err := io.ReadAll(reply.Body)
	must(p.t, err)
	if strings.Contains(string(text), "etcdserver:") {
		return reply.StatusCode, ""
	}
	return reply.StatusCode, cmp.Or(string(text), reply.Status)
}
