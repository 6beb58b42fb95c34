package config

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/peers"
	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// Target is which cluster a command talks to, and how: through any node's
// agent.
type Target struct {
	Agent   string        `env:"QUORATE_AGENT" group:"Which cluster" placeholder:"HOST:PORT" help:"The agent to ask, on any node. Default: the agents of --peers or of the configuration file, else the local one."`
	Peers   string        `key:"-" env:"QUORATE_PEERS" group:"Which cluster" placeholder:"SOURCE" help:"Ask the agents of these nodes, written as for quorate run. --agent overrides it."`
	Timeout time.Duration `env:"QUORATE_TIMEOUT" group:"Which cluster" default:"5s" placeholder:"TIME" help:"Timeout for each request (default ${default})."`

	AgentPort int `env:"QUORATE_AGENT_PORT" group:"Which cluster" default:"2378" placeholder:"PORT" help:"The agent's port, if an address has none (default ${default})."`

	TLSDir        string `key:"-" name:"tls-dir" env:"QUORATE_AGENT_TLS_DIR" group:"TLS" placeholder:"DIR" help:"The agents' own --tls-dir, or a directory written by quorate tls issue. It overrides the three file flags."`
	CertFile      string `key:"agent-cert-file" env:"QUORATE_CERT_FILE" group:"TLS" placeholder:"FILE" help:"PEM client certificate for the agent."`
	KeyFile       string `key:"agent-key-file" env:"QUORATE_KEY_FILE" group:"TLS" placeholder:"FILE" help:"PEM key of --cert-file."`
	TrustedCAFile string `key:"agent-trusted-ca-file" name:"trusted-ca-file" env:"QUORATE_TRUSTED_CA_FILE" group:"TLS" placeholder:"FILE" help:"PEM file of the CAs that sign the agents' certificates. It or --cert-file turns TLS on."`
	ServerName    string `env:"QUORATE_SERVER_NAME" group:"TLS" placeholder:"NAME" help:"Name or IP address to expect in the agent's certificate, for example if it lacks 127.0.0.1. Default: the address dialled."`

	// node is the configuration that names the agents if Agent and Peers do not.
	node *Config
}

// Files are the TLS files to connect with.
func (t Target) Files() tlsfiles.Files {
	if t.TLSDir != "" {
		files := pki.Issued(t.TLSDir)
		files.ServerName = t.ServerName
		return files
	}
	return tlsfiles.Files{Cert: t.CertFile, Key: t.KeyFile, CA: t.TrustedCAFile, ServerName: t.ServerName}
}

// Validate says everything that is wrong, each problem beginning with its key.
func (t Target) Validate() []error {
	var p problems
	switch {
	case t.Agent != "":
		_, err := t.agentURL(t.Agent)
		p.add("agent", err)
	case t.Peers != "":
		p.add("peers", peers.Validate(t.Peers))
	}
	if t.Timeout <= 0 {
		p.say("timeout", "%s: want a positive duration", t.Timeout)
	}
	if t.AgentPort < 1 || t.AgentPort > 65535 {
		p.say("agent-port", "%d: want 1 to 65535", t.AgentPort)
	}
	if err := pki.CheckIssued(t.TLSDir); t.TLSDir != "" && err != nil {
		p.add("tls-dir", err)
		return p
	}
	return append(p, t.Files().Validate("")...)
}

// Agents are the base URLs of the agents to ask: the one named, else those of
// the peers that are alive, else the local one. Never empty without an error.
func (t Target) Agents(ctx context.Context) ([]string, error) {
	switch {
	case t.Agent != "":
		u, err := t.agentURL(t.Agent)
		if err != nil {
			return nil, fmt.Errorf("agent: %w", err)
		}
		return []string{u}, nil
	case t.Peers == "" && t.node != nil:
		return t.agentsOfNode(ctx)
	case t.Peers == "":
		return []string{t.Files().Scheme() + "://" + localAgent(ctx, t.AgentPort, ownAddresses())}, nil
	}
	return t.agentsAt(ctx, t.Peers, peers.Ports{Client: 2379, Peer: 2380, Agent: t.AgentPort})
}

// agentsAt returns the URLs of the agents that a discovery provider lists as alive.
func (t Target) agentsAt(ctx context.Context, provider string, ports peers.Ports) ([]string, error) {
	source, err := peers.Open(provider, ports)
	if err != nil {
		return nil, fmt.Errorf("peers: %w", err)
	}
	view, err := source.View(ctx)
	if err != nil {
		return nil, fmt.Errorf("peers: %w", err)
	}
	urls := slice.Map(slice.Where(view.Peers, cluster.Peer.Alive), func(p cluster.Peer) string { return p.AgentURL(t.Files().Scheme()) })
	if len(urls) == 0 {
		return nil, fmt.Errorf("peers: none of %d is alive", len(view.Peers))
	}
	return urls, nil
}

// localAgent is the first address at which something listens on the port; where
// nothing does, the first. An agent listens on its --host alone, if that is an IP address.
func localAgent(ctx context.Context, port int, hosts []string) string {
	for _, host := range hosts {
		address := net.JoinHostPort(host, strconv.Itoa(port))
		if conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address); err == nil {
			conn.Close()
			return address
		}
	}
	return net.JoinHostPort(hosts[0], strconv.Itoa(port))
}

// ownAddresses are 127.0.0.1 and those of this machine that others reach.
func ownAddresses() []string {
	hosts := []string{"127.0.0.1"}
	addresses, _ := net.InterfaceAddrs() // without them the first is left
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			hosts = append(hosts, n.IP.String())
		}
	}
	return hosts
}

// agentURL takes HOST, HOST:PORT or a URL, as people paste them.
func (t Target) agentURL(raw string) (string, error) {
	scheme, address := t.Files().Scheme(), raw
	if strings.Contains(raw, "@") {
		return "", errors.New("want HOST:PORT, without a user or a password")
	}
	if u, err := url.Parse(raw); err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" {
		if u.User != nil || u.RawQuery != "" || u.Fragment != "" || (u.Path != "" && u.Path != "/") {
			return "", fmt.Errorf("%q: want HOST:PORT", u.Redacted())
		}
		scheme, address = u.Scheme, u.Host
	}
	address, err := entry.HostPort(address, t.AgentPort)
	if err != nil {
		return "", err
	}
	return scheme + "://" + address, nil
}
