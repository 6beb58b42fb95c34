// Package static is a peers source written out in a setting:
// a=10.0.0.1,b=[2001:db8::1],c=http://host.example:2380, or hosts without names. It lists who should be there and
// proves nothing about who is gone, so it is not authoritative.
package static

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/peers/entry"
)

// Source always gives the same view. Safe for concurrent use.
type Source struct{ view cluster.View }

// Open reads a list of NAME=HOST, NAME=URL or HOST entries and reports all its
// problems at once. Only a URL can set a port, the peer port; other ports that
// differ between nodes need a peers file.
func Open(raw string, ports entry.Ports) (*Source, error) {
	var peers []cluster.Peer
	var problems []error
	for _, item := range Split(raw) {
		p, err := parse(item, strings.Contains(raw, "="), ports)
		if err == nil {
			p = ports.Fill(p)
			err = entry.Check(p)
		}
		if err != nil {
			if strings.Contains(item, "@") { // it may hold a password
				item = "…@…"
			}
			problems = append(problems, fmt.Errorf("%q: %w", item, err))
			continue
		}
		peers = append(peers, p)
	}
	if err := errors.Join(append(problems, entry.Unique(peers))...); err != nil {
		return nil, err
	}
	cluster.SortPeers(peers)
	return &Source{view: cluster.View{Peers: peers, Size: len(peers)}}, nil
}

var (
	spacedEquals = regexp.MustCompile(`\s*=\s*`)
	separator    = regexp.MustCompile(`\s*,\s*|\s+`)
	ipv6First    = regexp.MustCompile(`^\[[0-9A-Fa-f]*:[0-9A-Fa-f:.]*\]`)
)

// Split separates entries at commas or white space, also inside a YAML list's brackets.
// An empty entry stays, except the last: it may be a variable that was not set.
func Split(raw string) []string {
	raw = strings.TrimSpace(raw)
	if strings.HasPrefix(raw, "[") && strings.HasSuffix(raw, "]") && !ipv6First.MatchString(raw) {
		raw = strings.NewReplacer(`"`, "", "'", "").Replace(raw[1 : len(raw)-1])
	}
	raw = strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(raw), ","))
	return separator.Split(spacedEquals.ReplaceAllString(raw, "="), -1)
}

// NameOf is the name of a peer that is listed by its host alone.
func NameOf(host string) string {
	if strings.Contains(host, ":") {
		return "ip-" + strings.ReplaceAll(host, ":", "-")
	}
	return host
}

func parse(item string, named bool, ports entry.Ports) (p cluster.Peer, err error) {
	name, address, ok := strings.Cut(item, "=")
	switch {
	case item == "":
		return p, errors.New("empty entry; expected NAME=HOST")
	case !ok && named:
		return p, errors.New("expected NAME=HOST, like the other entries")
	case !ok:
		address = item
	}
	p.Name, p.State = name, cluster.Running
	p.Host, p.PeerPort, err = parseAddress(address, ports)
	if !ok {
		p.Name = NameOf(p.Host)
	}
	return p, err
}

// parseAddress reads a host or a peer URL. The port is 0 if it is the usual one.
func parseAddress(address string, ports entry.Ports) (host string, peerPort int, err error) {
	scheme, rest, isURL := strings.Cut(address, "://")
	if isURL {
		address = strings.TrimSuffix(rest, "/")
	}
	switch {
	case !isURL:
	case scheme != "http" && scheme != "https":
		return "", 0, errors.New("expected a host or an http:// or https:// peer URL")
	case ports.Scheme == "http" && scheme == "https": // a list with http stays valid after a conversion to TLS
		return "", 0, fmt.Errorf("the URL has %s, but this node's peer port uses %s; --peer-cert-file turns https on", scheme, ports.Scheme)
	}
	if h, port, err := net.SplitHostPort(address); err == nil && !strings.ContainsAny(address, "@/") {
		n, err := strconv.ParseUint(port, 10, 16)
		switch {
		case err != nil || n == 0:
			return "", 0, fmt.Errorf("port %q: expected 1 to 65535", port)
		case !isURL && int(n) != ports.Peer:
			return "", 0, fmt.Errorf("port %d is ambiguous: the peer port is %d; leave it out, or write a peer URL", n, ports.Peer)
		}
		address, peerPort = h, int(n)
	}
	host, err = entry.Host(address)
	return host, peerPort, err
}

// View is the list, each time a new copy of it. Only a context that is over
// makes an error.
func (s *Source) View(ctx context.Context) (cluster.View, error) {
	if err := ctx.Err(); err != nil {
		return cluster.View{}, err
	}
	view := s.view
	view.Peers = slices.Clone(view.Peers)
	return view, nil
}
