package etcd

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// Ports says how an etcd uses TLS. The zero value is plain text.
type Ports struct {
	Both      bool // the client port serves clients with and without TLS
	PeerFiles bool // it has a peer certificate, so it can connect to members that use TLS
	PeerTLS   bool // its own peer port uses TLS
}

// PortsOf reads an etcd's settings.
func PortsOf(all []Setting) Ports {
	clients := strings.Split(settingOf(all, "advertise-client-urls"), ",")
	return Ports{
		Both:      slices.ContainsFunc(clients, cluster.IsTLS) && slices.ContainsFunc(clients, func(u string) bool { return !cluster.IsTLS(u) }),
		PeerFiles: settingOf(all, "peer-cert-file") != "",
		PeerTLS:   cluster.IsTLS(settingOf(all, "initial-advertise-peer-urls")),
	}
}

// ServesBoth reports that an etcd can serve one client address with and without TLS. Earlier
// ones give plain gRPC connections to the server for TLS.
func ServesBoth(v Version) bool { return !v.Less(Version{Major: 3, Minor: 5, Patch: 8}) }

func (c Config) peerScheme() string {
	if c.PlainPeers {
		return "http"
	}
	return c.Peer.scheme()
}

// withPlainClients adds a plain twin for each https client address. etcd serves both on one socket.
func withPlainClients(all []Setting) []Setting {
	for i, s := range all {
		if s.Flag != "listen-client-urls" && s.Flag != "advertise-client-urls" {
			continue
		}
		for u := range strings.SplitSeq(s.Value, ",") {
			if cluster.IsTLS(u) {
				all[i].Value += ",http://" + cluster.Address(u)
			}
		}
	}
	return all
}
