package cli

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/sys/pki"
)

// nodeServer serves TLS on a host with a node's certificate, and counts the client certificates that it is shown.
func nodeServer(t *testing.T, ca, host, answer string) (address string, shown *atomic.Int32) {
	node := pki.Node{Dir: ca, Out: t.TempDir(), Name: "n", Hosts: []string{host, "localhost", "127.0.0.1"}}
	_, err := node.Renew(time.Now(), nil)
	must(t, err)
	pair, err := tls.LoadX509KeyPair(node.Files().Cert, node.Files().Key)
	must(t, err)
	shown = new(atomic.Int32)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) }))
	s.Listener.Close()
	s.Listener, err = net.Listen("tcp", host+":0")
	must(t, err)
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert, MaxVersion: tls.VersionTLS12, // it sees the client's before that goes on
		VerifyConnection: func(tls.ConnectionState) error { shown.Add(1); return nil }}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String(), shown
}

func TestEtcdctlLendsOnlyToMembers(t *testing.T) {
	ca, otherCA, data := t.TempDir(), t.TempDir(), t.TempDir()
	must(t, pki.Init(ca))
	must(t, pki.Init(otherCA))
	own := pki.Node{Dir: ca, Out: pki.NodeDir(data), Name: "a"}
	_, err := own.Renew(time.Now(), nil)
	must(t, err)
	agent, _ := nodeServer(t, ca, "127.0.0.77", `{"nodes": [{"host": "127.0.0.75"}]}`)
	listed, _ := nodeServer(t, ca, "127.0.0.76", "")
	unlisted, _ := nodeServer(t, ca, "127.0.0.75", "")
	staging, shownToStaging := nodeServer(t, ca, "127.0.0.74", "")
	foreign, shownToForeign := nodeServer(t, otherCA, "127.0.0.76", "")
	plain := "127.0.0.76:" + stubAgent(t, "127.0.0.76", "")
	closed := httptest.NewServer(nil)
	closed.Close()
	down := closed.Listener.Addr().String()
	_, agentPort, _ := net.SplitHostPort(agent)
	useSystemFile(t, fmt.Sprintf("name: a\nhost: 127.0.0.77\npeers: a=127.0.0.77,b=127.0.0.76\nagent-port: %s\nkeys: %s\ndata-dir: %s\netcd-user: root\netcd-password-file: %s\n",
		agentPort, ca, data, writeFile(t, filepath.Join(t.TempDir(), "password"), "secret\n")))

	const login, refusal = " --user=root --password=secret", "warning: not using this node's certificate"
	trust, pair := "--cacert="+own.Files().CA, " --cert="+own.Files().Cert+" --key="+own.Files().Key
	for _, c := range []struct{ line, want, says string }{
		{"--endpoints " + listed, trust + pair + login, ""},
		{"ETCDCTL_ENDPOINTS=https://" + listed, trust + pair + login, ""},
		{"ETCDCTL_ENDPOINTS=" + unlisted, trust + pair + login, ""},
		{"ETCDCTL_ENDPOINTS=" + down + "," + listed, trust + pair + login, ""},
		{"ETCDCTL_ENDPOINTS=127.0.0.76:2379", trust + pair + login, ""}, // a member that has yet to start
		{"QUORATE_KEYS=" + ca + " --endpoints " + listed, trust + pair + login, ""},
		// A variable that repeats the default changes nothing.
		{"ETCDCTL_ENDPOINTS=" + listed + " ETCDCTL_INSECURE_SKIP_TLS_VERIFY=false", trust + pair + login, ""},
		{"ETCDCTL_ENDPOINTS=" + listed + " ETCDCTL_CACERT=" + own.Files().CA, pair + login, ""},
		// The password needs etcdctl's own check against the node's CA.
		{"--endpoints " + listed + " --insecure-skip-tls-verify", trust + pair, ""},
		{"ETCDCTL_INSECURE_SKIP_TLS_VERIFY=1 --endpoints " + listed, trust + pair, ""},
		{"--endpoints " + listed + " --cacert other", pair, ""},
		// These are not members.
		{"--endpoints " + staging, trust, "names none of the cluster's nodes"},
		{"--endpoints " + listed + " --endpoints " + staging, trust, refusal},
		{"--endpoints " + staging + " --cert c --key k", trust, ""},
		{"--endpoints " + foreign, "", "unknown authority"},
		{"--endpoints " + foreign + " --insecure-skip-tls-verify", "", refusal},
		{"ETCDCTL_CACERT=" + otherCA + "/ca.crt --endpoints " + listed + "," + foreign, "", refusal},
		{"--endpoints " + down, "", "connection refused"},
		{"--endpoints " + plain, "", ""},
		{"--endpoints http://" + listed + "," + listed, "", ""},
		{"-d no..name", "--endpoints=", ""},
		{"ETCDCTL_DISCOVERY_SRV=no..name", "--endpoints=", ""},
		// --keys takes the place of all that is the node's.
		{"--endpoints " + listed + " --keys k", "--keys=k", ""},
		{"--keys=k", "--keys=k --endpoints=https://127.0.0.77:2379", ""},
		{"QUORATE_KEYS=" + ca + " --endpoints " + staging, "--keys=" + ca, ""},
		{"QUORATE_KEYS=" + ca + " --config= --endpoints " + staging, "--keys=" + ca, ""},
		{"lease timetolive 1 --keys", trust + pair + login + " --endpoints=https://127.0.0.77:2379", ""},
	} {
		t.Run("", func(t *testing.T) {
			args := strings.Fields(c.line)
			environ := slices.DeleteFunc(slices.Clone(args), func(a string) bool { return !strings.HasPrefix(a, "ETCDCTL_") && !strings.HasPrefix(a, "QUORATE_") })
			if dir, ok := strings.CutPrefix(args[0], "QUORATE_KEYS="); ok {
				t.Setenv("QUORATE_KEYS", dir)
			}
			flags, args := ownFlags(args[len(environ):])
			g, said := gathered{inputs: inputs{needs: needAgent | needEtcd, flags: flags}}, new(strings.Builder)
			got, _, err := g.prepareEtcdctl(t.Context(), args, environ, said)
			saysRight := strings.Contains(said.String(), c.says) && (said.Len() == 0) == (c.says == "")
			if err != nil || !saysRight || !slices.Equal(got, strings.Fields(c.want)) {
				t.Errorf("%s:\ngot %q, %v %s\nwant %s %s", c.line, got, err, said, c.want, c.says)
			}
		})
	}
	if n := shownToStaging.Load() + shownToForeign.Load(); n > 0 {
		t.Errorf("servers that are not members were shown a certificate %d times", n)
	}
}
