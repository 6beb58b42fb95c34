package config

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/async"
)

// This file gives a member with data its name and host when discovery does not.

// memberPatience is how long a member with data waits for its discovery provider, and for a DNS lookup.
const memberPatience = 2 * time.Second

// HasData reports whether the data directory of a filled Config holds a member of this cluster.
func (c Config) HasData() bool {
	return c.EtcdDataDir != "" && etcd.HoldsMember(c.EtcdDataDir, c.Cluster)
}

// located sets name, host and zone. What is given comes first, then what discovery says, then the data directory.
func (c Config) located(ctx context.Context) Config {
	if !c.HasData() {
		return c.discovered(ctx)
	}
	own, err := c.recalled(ctx)
	if err != nil {
		c.unrecalled = err
		return c.discovered(ctx)
	}
	found, answered := c.discoveredSoon(ctx, own.Name)
	switch {
	case !answered:
		return own
	case found.identifies(own):
		return found
	}
	if own.asked = found.asked; own.asked != nil && own.asked.err == nil {
		if me, listed := own.asked.view.Peer(own.Name); listed {
			own.Host, own.Zone = cmp.Or(c.Host, me.Host), cmp.Or(c.Zone, me.Zone)
		}
	}
	return own
}

// discoveredSoon is discovered within memberPatience, even if the provider ignores its context.
func (c Config) discoveredSoon(ctx context.Context, recorded string) (found Config, answered bool) {
	ctx, cancel := context.WithTimeout(ctx, memberPatience)
	defer cancel()
	c = c.clone()
	found, _ = async.Await(ctx, func() (Config, error) {
		if c = c.discovered(ctx); c.byHostname && !c.nobody && c.Name != recorded {
			c = c.Asked(ctx, memberPatience) // which of the two names it lists
		}
		return c, nil
	})
	return found, ctx.Err() == nil
}

// identifies reports whether discovery has found this node. A changed host name counts only if the
// provider lists it in the member's place.
func (c Config) identifies(own Config) bool {
	switch {
	case c.nobody, c.Host == "":
		return false
	case !c.byHostname, c.Name == own.Name:
		return true
	case c.asked == nil || c.asked.err != nil:
		return false
	}
	me, listed := c.asked.view.Peer(c.Name)
	_, stillListed := c.asked.view.Peer(own.Name)
	return listed && (!stillListed || sameHost(me.Host, own.Host))
}

// recalled takes a missing name or host from the data directory. It fails unless the recorded
// address is this machine's: a clone must not pass for the member.
func (c Config) recalled(ctx context.Context) (Config, error) {
	if c.Name != "" && c.Host != "" {
		return c, nil
	}
	name, hosts, err := etcd.RecordedMember(c.DataDir, c.EtcdDataDir)
	if err != nil {
		return c, err
	}
	hostname, _ := os.Hostname()
	if c.Host != "" && name == hostname { // the default name
		c.Name = name
		return c, nil
	}
	for _, host := range hosts {
		if (c.Host == "" || sameHost(c.Host, host)) && c.isOwn(ctx, host, hostname) {
			c.Name, c.Host = cmp.Or(c.Name, name), cmp.Or(c.Host, host)
			return c, nil
		}
	}
	return c, fmt.Errorf("the data directory is that of member %q at %s, which is not known to be this node's address", name, strings.Join(hosts, ", "))
}

// isOwn reports whether host is an address of this machine, or a DNS name for one.
func (c Config) isOwn(ctx context.Context, host, hostname string) bool {
	if net.ParseIP(host) != nil || host == "localhost" {
		return isHere(host)
	}
	return namesMachine(host, lookUp(ctx, host), etcd.ReadAddress(c.DataDir), hostname)
}

// namesMachine judges a DNS name by what it resolves to, or else by what it last resolved to.
// The machine's host name counts only if neither is known, because a clone may have kept it.
func namesMachine(host string, resolved []string, last etcd.Address, hostname string) bool {
	switch {
	case len(resolved) > 0:
		return slices.ContainsFunc(resolved, isHere)
	case last.Host == host:
		return slices.ContainsFunc(last.IPs, isHere)
	}
	label, _, _ := strings.Cut(host, ".")
	short, _, _ := strings.Cut(hostname, ".")
	return strings.EqualFold(label, short)
}

// lookUp returns nothing if the lookup fails. It leaves out the addresses that /etc/hosts usually
// gives to a machine's own name, because a clone has that file too.
func lookUp(ctx context.Context, host string) []string {
	ctx, cancel := context.WithTimeout(ctx, memberPatience)
	defer cancel()
	all, _ := net.DefaultResolver.LookupHost(ctx, host)
	return slices.DeleteFunc(all, func(ip string) bool {
		return net.ParseIP(ip) == nil || slices.Contains([]string{"127.0.0.1", "127.0.1.1", "::1"}, ip)
	})
}

// RecordAddress saves which of this machine's addresses Host resolves to, for a start during a DNS outage.
func (c Config) RecordAddress(ctx context.Context) error {
	if net.ParseIP(c.Host) != nil {
		return nil
	}
	resolved := lookUp(ctx, c.Host)
	if len(resolved) == 0 {
		return nil
	}
	own := slices.DeleteFunc(resolved, func(ip string) bool { return !isHere(ip) })
	slices.Sort(own)
	return etcd.WriteAddress(c.DataDir, etcd.Address{Host: c.Host, IPs: own})
}
