package supervisor

import (
	"net"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
)

func TestBackoffEndsWithItsCause(t *testing.T) {
	exited, full := time.Now(), provisions{"space": 0, "port": 1}
	for name, c := range map[string]struct {
		after time.Duration
		has   provisions
		ends  bool
	}{
		"space is freed":            {2 * time.Second, provisions{"space": 1, "port": 1}, true},
		"within the shortest pause": {backoffMin / 2, provisions{"space": 1, "port": 1}, false},
		"nothing has changed":       {2 * time.Second, full, false},
		"something has got worse":   {2 * time.Second, provisions{"space": 0, "port": 0}, false},
		"it was unknown before":     {2 * time.Second, provisions{"inodes": 5}, false},
		"it is unknown now":         {2 * time.Second, nil, false},
	} {
		l, now := launchState{crashes: 9}, exited.Add(c.after)
		l.beginBackoff(exited, full)
		l.shortenBackoff(now, func() provisions { return c.has })
		if ends := !now.Before(l.notBefore); ends != c.ends {
			t.Errorf("%s: the back-off ends: %t", name, ends)
		}
	}
}

func TestProvisionsShowABusyPort(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	c := node.Config{DataDir: t.TempDir(), Host: "127.0.0.1", Secure: node.Schemes{Client: "http", Peer: "http"}}
	c.Etcd.DataDir = c.DataDir
	c.Etcd.PeerPort = ln.Addr().(*net.TCPAddr).Port
	c.Etcd.ClientPort = c.Etcd.PeerPort
	sv := New(node.New(c), Parts{})
	busy := sv.provisions(t.Context())
	if _, measured := busy["free space"]; !measured || busy["free peer port"] != 0 || busy["writable directory"] != 1 {
		t.Errorf("with a busy port: %v", busy)
	}
	ln.Close()
	if now := sv.provisions(t.Context()); now.improved(busy) == "" {
		t.Errorf("with a free port: %v", now)
	}
}
