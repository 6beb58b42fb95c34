//go:build integration

package e2e

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

// TestOneTLSPort: the client port serves gRPC and the HTTP API, and certificates keep their meaning in both.
func TestOneTLSPort(t *testing.T) {
	t.Parallel()
	p := newPlain(t, plainWay{holds: true, ca: newAuthority(t)})
	ca, url := p.way.ca, p.endpoints()[0]
	ca.issue("root", 30)
	dial := func(name string) *clientv3.Client {
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{url}, TLS: ca.client(name), DialTimeout: time.Minute, Logger: zap.NewNop()})
		must(t, err)
		t.Cleanup(func() { c.Close() })
		return c
	}
	answers := func(path, body, want string) {
		t.Helper()
		for _, versions := range [][2]bool{{true, false}, {false, true}, {true, true}} {
			transport := &http.Transport{TLSClientConfig: ca.client("client"), Protocols: new(http.Protocols)}
			transport.Protocols.SetHTTP1(versions[0])
			transport.Protocols.SetHTTP2(versions[1])
			request, err := http.NewRequestWithContext(t.Context(), map[bool]string{true: "GET", false: "POST"}[body == ""], url+path, strings.NewReader(body))
			must(t, err)
			reply, err := transport.RoundTrip(request)
			must(t, err)
			got, err := io.ReadAll(reply.Body)
			if reply.Body.Close(); err != nil || !strings.Contains(string(got), want) || (reply.ProtoMajor == 2) != versions[1] {
				t.Errorf("%s over %s: %.200s, %v; want %q", path, reply.Proto, got, err, want)
			}
			transport.CloseIdleConnections()
		}
	}
	root := dial("root")
	_, err := root.Put(t.Context(), "k", "v")
	must(t, err)
	session, err := concurrency.NewSession(root)
	must(t, err)
	must(t, concurrency.NewMutex(session, "lock").Lock(t.Context()))
	must(t, session.Close())
	answers("/health", "", `"health":"true"`)
	answers("/version", "", "etcdserver")
	answers("/metrics", "", "grpc_server_handled_total")
	answers("/v3/kv/range", `{"key":"aw=="}`, `"value":"dg=="`)

	_, err = root.UserAdd(t.Context(), "root", "secret")
	must(t, err)
	_, err = root.UserGrantRole(t.Context(), "root", "root")
	must(t, err)
	_, err = root.AuthEnable(t.Context())
	must(t, err)
	if _, err := root.Put(t.Context(), "k", "w"); err != nil {
		t.Errorf("root's certificate: %v", err)
	}
	if _, err := dial("client").Put(t.Context(), "k", "x"); err == nil || !strings.Contains(err.Error(), "permission denied") {
		t.Errorf("another certificate: %v", err)
	}
	answers("/v3/kv/range", `{"key":"aw=="}`, "CommonName of client")

	if info, err := os.Stat(filepath.Join(p.dataDir(p.hosts[0]), "sockets")); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the directory of the socket without TLS: %v, %v", info, err)
	}
}
