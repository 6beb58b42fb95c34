//go:build integration

package rig

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"syscall"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/netns"
)

// Machine is a host with an agent and its etcd.
type Machine struct {
	*netns.Host
	Name    string
	DataDir string
	Client  *clientv3.Client // of this machine's etcd alone

	c     *Cluster
	agent *exec.Cmd
}

// NewMachine returns a machine that is powered off, and no member.
func (c *Cluster) NewMachine() *Machine {
	name := fmt.Sprint("n", len(c.All)+1)
	m := &Machine{Host: c.Net.Add(), Name: name, DataDir: c.path(name), c: c}
	config := c.ClientConfig(m.Endpoint())
	config.TLS = c.operator // faults move the leader and defragment
	client, err := clientv3.New(config)
	require.NoError(c.T, err)
	m.Client = client
	c.All = append(c.All, m)
	return m
}

// Endpoint returns etcd's client URL.
func (m *Machine) Endpoint() string { return m.url(2379) }

// Endpoints returns the machines' client URLs.
func Endpoints(machines []*Machine) (urls []string) {
	for _, m := range machines {
		urls = append(urls, m.Endpoint())
	}
	return urls
}

func (m *Machine) url(port int) string {
	if m.c.TLS {
		return fmt.Sprintf("https://%s:%d", m.IP, port)
	}
	return fmt.Sprintf("http://%s:%d", m.IP, port)
}

// Boot starts the agent with the cluster's current options.
func (m *Machine) Boot() {
	c := m.c
	args := []string{"run", "--cluster", "conformance", "--name", m.Name, "--host", m.IP, "--size", "3", "--data-dir", m.DataDir,
		"--peers", "file://" + c.path("peers.yaml"), "--store", "file://" + c.path("store")}
	if c.TLS {
		args = append(args, "--keys", c.path("keys"))
	} else {
		args = append(args, "--insecure")
	}
	if c.Etcd != "" {
		args = append(args, "--etcd", etcdbin.Etcd(c.T, c.Etcd))
	}
	m.agent = m.Command(Program(), append(append(args, "--"), c.EtcdFlags...)...)
	m.agent.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // the same share of the CPU as its etcd
	c.start(m.Name, m.agent)
}

// StopAgent stops the agent and its etcd, as a service manager does.
func (m *Machine) StopAgent() {
	require.NoError(m.c.T, m.agent.Process.Signal(syscall.SIGTERM))
	require.NoError(m.c.T, m.agent.Wait())
}

// PowerOff kills the machine's processes. They are frozen first, so that none reacts to the others.
func (m *Machine) PowerOff() {
	m.Freeze()
	m.Kill()
}

// Status returns etcd's status.
func (m *Machine) Status() (s *clientv3.StatusResponse) {
	m.c.Await("the status of "+m.Name, func(ctx context.Context) (err error) {
		s, err = m.Client.Status(ctx, m.Endpoint())
		return err
	})
	return s
}

func (m *Machine) healthy(ctx context.Context) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, m.url(2378)+"/v1/status", nil)
	if err != nil {
		return err
	}
	reply, err := (&http.Transport{TLSClientConfig: m.c.operator, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	var status struct{ State, Reason string }
	if err := json.NewDecoder(reply.Body).Decode(&status); err != nil {
		return err
	}
	if status.State != "healthy" {
		return fmt.Errorf("%s: %s", status.State, status.Reason)
	}
	m.Client.ActiveConnection().ResetConnectBackoff()
	_, err = m.Client.Get(ctx, "key")
	return err
}
