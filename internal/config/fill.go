package config

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/peers"
	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/peers/static"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/input"
)

// Filled sets what was not given and follows from the rest: the name from the
// machine, host and zone from the peers or the data directory, the rest from these. What
// cannot be found stays empty, and Validate says so. It writes nothing.
func (c Config) Filled(ctx context.Context) Config {
	c = c.clone()
	c.pathsToURLs(func(string) bool { return true })
	c.Sealing = c.withAgentsKeyDir()
	if c.BackupOnly { // WithFound does the rest
		c.takeArgs()
		c.absolute()
		return c
	}
	c = c.withRecorded()
	if c.EtcdDataDir == "" && c.DataDir != "" {
		c.EtcdDataDir = filepath.Join(c.DataDir, "etcd")
	}
	c = c.located(ctx)
	if host, err := entry.Host(c.Host); err == nil {
		c.Host = host // as peers have it, so that URLs are equal
	}
	if c.ListenHost == "" {
		c.ListenHost = listen(c.Host, c.translated)
	}
	c.takeArgs()
	c.absolute()
	return c
}

// discovered sets the name, host and zone that the machine and the discovery provider give.
func (c Config) discovered(ctx context.Context) Config {
	given := c.Host != ""
	c.identify(ctx)
	c.translated = !given && c.Host != "" && !isHere(c.Host)
	if here, ok := c.here(ctx); ok {
		c.Name = here.Name
	}
	if c.byHostname = c.Name == ""; c.byHostname {
		c.Name, _ = os.Hostname()
	}
	if me, ok := c.me(ctx); ok {
		c.Host = cmp.Or(c.Host, me.Host)
		c.Zone = cmp.Or(c.Zone, me.Zone)
	}
	return c
}

// absolute makes paths mean the same in whatever directory a process runs.
func (c *Config) absolute() {
	if found, err := exec.LookPath(c.Etcd); err == nil && !c.BuiltIn() {
		c.Etcd = found
	}
	paths := []*string{
		&c.File, &c.DataDir, &c.EtcdDataDir, &c.EtcdPasswordFile,
		&c.KeysDir, &c.TLSDir, &c.CertFile, &c.KeyFile, &c.TrustedCAFile,
		&c.PeerCertFile, &c.PeerKeyFile, &c.PeerTrustedCAFile,
	}
	if !c.BuiltIn() && !etcd.IsURL(c.Etcd) {
		paths = append(paths, &c.Etcd)
	}
	absolutePaths(append(paths, c.paths()...))
}

// takeArgs moves the words after -- where they belong: they are the command
// line's, so they beat the file and the environment, and add to other flags.
func (c *Config) takeArgs() {
	if len(c.Args) == 0 {
		return
	}
	if !c.byFlag["etcd-flags"] {
		c.EtcdFlags = nil
	}
	c.EtcdFlags = append(c.EtcdFlags, c.Args...)
	c.Args = nil
	if c.byFlag == nil {
		c.byFlag = map[string]bool{}
	}
	c.byFlag["etcd-flags"] = true
}

// me is this node as the peers source has it, where that is to tell something.
// An unknown view is no me.
func (c *Config) me(ctx context.Context) (cluster.Peer, bool) {
	source, err := peers.Open(c.Peers, c.Ports())
	if err != nil || c.nobody || c.Host != "" && c.Zone != "" {
		return cluster.Peer{}, false
	}
	c.asked = ask(ctx, source)
	if c.asked.err != nil {
		return cluster.Peer{}, false
	}
	return c.asked.view.Peer(c.Name)
}

// identify takes name, host and zone from the machine itself, where the peers
// source names peers by what their machines know of themselves.
func (c *Config) identify(ctx context.Context) {
	source, err := peers.Open(c.Peers, c.Ports())
	if err != nil || c.Name != "" && c.Host != "" && c.Zone != "" {
		return
	}
	namer, ok := source.(peers.Namer)
	if !ok {
		return
	}
	self, err := namer.Self(ctx)
	switch {
	case err != nil && c.Name != "" && c.Host != "": // the view tells the zone too
		return
	case err != nil:
		c.nobody = true
		c.unread = append(c.unread, fmt.Errorf("peers: finding this machine's name and host, because --name and --host are not given: %w", err))
	case c.Name != "" && c.Name != self.Name:
		c.unread = append(c.unread, input.Field("name", fmt.Errorf("%q, but the discovery provider names this machine %q; remove --name", c.Name, self.Name)))
	}
	c.Name, c.Host, c.Zone = cmp.Or(c.Name, self.Name), cmp.Or(c.Host, self.Host), cmp.Or(c.Zone, self.Zone)
}

// here is this node where the source can tell it without a name.
func (c Config) here(ctx context.Context) (cluster.Peer, bool) {
	source, err := peers.Open(c.Peers, c.Ports())
	if err != nil || c.Name != "" || c.nobody {
		return cluster.Peer{}, false
	}
	switch source := source.(type) {
	case peers.Locator:
		return source.Local(ctx)
	case *static.Source:
		view, _ := source.View(ctx)
		hostname, _ := os.Hostname()
		return amongHosts(view, c.Host, hostname)
	}
	return cluster.Peer{}, false
}

// amongHosts finds this node in a list of hosts without names: by --host, else by the
// machine's host name or addresses. Exactly one must match.
func amongHosts(view cluster.View, host, hostname string) (cluster.Peer, bool) {
	if _, listed := view.Peer(hostname); listed && host == "" {
		return cluster.Peer{}, false // the default name is right
	}
	hostname = strings.ToLower(hostname)
	found := slices.DeleteFunc(view.Peers, func(p cluster.Peer) bool {
		switch {
		case p.Name != static.NameOf(p.Host):
			return true
		case host != "":
			return !sameHost(p.Host, host)
		case net.ParseIP(p.Host) != nil:
			return !isHere(p.Host)
		}
		return !strings.HasPrefix(p.Host+".", hostname+".") && !strings.HasPrefix(hostname, p.Host+".")
	})
	if len(found) != 1 {
		return cluster.Peer{}, false
	}
	return found[0], true
}

// pathsToURLs rewrites the chosen bare paths, so that other packages see only URLs.
func (c *Config) pathsToURLs(chosen func(path string) bool) {
	for _, s := range []*string{&c.Store, &c.BackupCopy} {
		if chosen(*s) {
			*s = store.Canonical(*s)
		}
	}
	if chosen(c.Peers) {
		c.Peers = peers.Canonical(c.Peers)
	}
}

func listen(host string, translated bool) string {
	switch {
	case host == "localhost":
		return "127.0.0.1"
	case translated && strings.Contains(host, ":"):
		return "::"
	case net.ParseIP(host) == nil || translated:
		return "0.0.0.0"
	}
	return host
}

// Translated reports that --host is an IP address that no interface has, and that a router leads to --listen-host.
func (c Config) Translated() bool { return c.ListenHost != c.Host && !isHere(c.Host) }

// isHere says that we can listen at an address: an interface has it.
func isHere(host string) bool {
	ip := net.ParseIP(host)
	if ip == nil || ip.IsLoopback() {
		return true
	}
	addresses, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(addresses, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(ip)
	})
}
