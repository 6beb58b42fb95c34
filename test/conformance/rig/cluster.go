//go:build integration

package rig

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/etcd/gate"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/netns"
)

// patience only detects a hang.
const patience = 3 * time.Minute

// Options describe a cluster.
type Options struct {
	TLS       bool   // --keys; otherwise --insecure
	Etcd      string // the version of an external etcd; "": the built-in one
	EtcdFlags []string
}

// Cluster is three machines with a store. Use it from the test's goroutine only.
type Cluster struct {
	Options
	T       *testing.T
	Net     *netns.Network
	Dir     string
	Members []*Machine
	All     []*Machine // with those that were terminated, or have not started

	operator, client *tls.Config
}

// Run runs test on a healthy new cluster, in another process.
func Run(t *testing.T, o Options, test func(*Cluster)) {
	if Plain() && o.Etcd == "" {
		o.Etcd = etcdbin.V37
	}
	if o.Etcd != "" {
		etcdbin.Etcd(t, o.Etcd) // it cannot be downloaded from the isolated network
	}
	netns.Isolate(t, func(n *netns.Network, dir string) {
		c := &Cluster{Options: o, T: t, Net: n, Dir: dir}
		t.Cleanup(c.showLogs)
		require.NoError(t, os.Mkdir(c.path("store"), 0o700))
		if o.TLS {
			c.makeCertificates()
		}
		c.Members = []*Machine{c.NewMachine(), c.NewMachine(), c.NewMachine()}
		c.writePeers()
		for _, m := range c.Members {
			m.Boot()
		}
		c.Settle()
		c.RequireGates()
		test(c)
	})
}

// RequireGates checks that each built-in etcd serves behind its gate. With flags that quorate cannot
// parse, it would run as plain etcd, and the suites would pass without judging it.
func (c *Cluster) RequireGates() {
	for _, m := range c.Members {
		require.Equal(c.T, c.Etcd == "", gate.Serves(m.DataDir), "whether the etcd of %s has a gate", m.Name)
	}
}

func (c *Cluster) path(name string) string { return filepath.Join(c.Dir, name) }

func (c *Cluster) makeCertificates() {
	require.NoError(c.T, c.quorate("keygen", c.path("keys")))
	c.operator, c.client = c.issue("operator"), c.issue("client")
}

func (c *Cluster) issue(role string) *tls.Config {
	require.NoError(c.T, c.quorate("tls", "issue", "--keys", c.path("keys"), "--role", role, "--out", c.path(role), role))
	config, err := transport.TLSInfo{TrustedCAFile: c.path(role + "/ca.crt"), CertFile: c.path(role + "/tls.crt"), KeyFile: c.path(role + "/tls.key")}.ClientConfig()
	require.NoError(c.T, err)
	return config
}

// writePeers tells discovery which of the machines that have run are still members.
func (c *Cluster) writePeers() {
	var file []byte
	for _, m := range c.All {
		if slices.Contains(c.Members, m) {
			file = fmt.Appendf(file, "- {id: i-%s, name: %[1]s, host: %s, state: running}\n", m.Name, m.IP)
		} else if m.agent != nil {
			file = fmt.Appendf(file, "- {id: i-%s, name: %[1]s, host: %s, state: terminated}\n", m.Name, m.IP)
		}
	}
	require.NoError(c.T, os.WriteFile(c.path("peers.tmp"), file, 0o600))
	require.NoError(c.T, os.Rename(c.path("peers.tmp"), c.path("peers.yaml")))
}

// Replace terminates a member, and boots another machine. The old disk stays readable.
func (c *Cluster) Replace(old, fresh *Machine) {
	old.PowerOff()
	old.Unplug()
	c.Members = append(c.Others(old), fresh)
	c.writePeers()
	fresh.Boot()
}

// Others returns the members without m.
func (c *Cluster) Others(m *Machine) []*Machine {
	return slices.DeleteFunc(slices.Clone(c.Members), func(o *Machine) bool { return o == m })
}

// Await repeats check until it succeeds.
func (c *Cluster) Await(what string, check func(context.Context) error) {
	c.T.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(200 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(c.T.Context(), 5*time.Second)
		err := check(ctx)
		if cancel(); err == nil {
			return
		}
		if time.Now().After(deadline) {
			c.T.Fatalf("gave up waiting for %s: %v", what, err)
		}
	}
}

// Settle waits until every member serves, and its agent reports a healthy cluster.
func (c *Cluster) Settle() {
	c.T.Helper()
	for _, m := range c.Members {
		c.Await("a healthy "+m.Name, m.healthy)
	}
}

// Leader returns the member whose etcd leads.
func (c *Cluster) Leader() (leader *Machine) {
	c.T.Helper()
	c.Await("a leader", func(ctx context.Context) error {
		for _, leader = range c.Members {
			if s, err := leader.Client.Status(ctx, leader.Endpoint()); err == nil && s.Leader == s.Header.MemberId {
				return nil
			}
		}
		return errors.New("no member leads")
	})
	return leader
}

// ClientConfig is that of etcd's client for these URLs. With https, it has a client's certificate.
func (c *Cluster) ClientConfig(endpoints ...string) clientv3.Config {
	return clientv3.Config{Endpoints: endpoints, TLS: c.client, Logger: zap.NewNop(), DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: 2 * time.Second}
}

// Dial returns a client, which lasts as long as the isolated process.
func (c *Cluster) Dial(endpoints ...string) *clientv3.Client {
	client, err := clientv3.New(c.ClientConfig(endpoints...))
	require.NoError(c.T, err)
	return client
}

// Order runs a quorate command against the first member's agent.
func (c *Cluster) Order(args ...string) {
	c.T.Helper()
	require.NoError(c.T, c.quorate(c.asOperator(append(args, "--agent", c.Members[0].url(2378))...)...))
}

// StartProxy starts `quorate proxy`, and returns its URL.
func (c *Cluster) StartProxy() string {
	c.start("proxy", exec.Command(Program(), c.asOperator("proxy", "--endpoints", c.Members[0].Endpoint())...))
	return "http://127.0.0.1:23790"
}

func (c *Cluster) asOperator(args ...string) []string {
	if c.TLS {
		return append(args, "--tls-dir", c.path("operator"))
	}
	return args
}

func (c *Cluster) quorate(args ...string) error {
	ctx, cancel := context.WithTimeout(c.T.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, Program(), args...)
	cmd.Env = Environment(c.Dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("quorate %s: %w\n%s", args[0], err, out)
	}
	return nil
}

// start runs cmd until it is killed or the isolated process ends.
func (c *Cluster) start(name string, cmd *exec.Cmd) {
	log, err := os.OpenFile(c.path(name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	require.NoError(c.T, err)
	defer log.Close()
	cmd.Env, cmd.Stdout, cmd.Stderr = Environment(c.Dir), log, log
	require.NoError(c.T, cmd.Start())
}

func (c *Cluster) showLogs() {
	if !c.T.Failed() {
		return
	}
	logs, _ := filepath.Glob(c.path("*.log"))
	for _, name := range logs {
		log, _ := os.ReadFile(name)
		c.T.Logf("%s:\n%s", filepath.Base(name), Tail(log))
	}
}
