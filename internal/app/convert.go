package app

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/either"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// schemes are those of the node's own URLs. A converting node says http, which nodes without
// TLS can use. Its own connections use TLS wherever they can, whatever a URL says.
func schemes(c config.Config) agent.Schemes {
	if c.TLSConvert {
		return agent.Schemes{Client: "http", Peer: "http", Agent: "http"}
	}
	return agent.Schemes{Client: c.Files().Scheme(), Peer: c.PeerFiles().Scheme(), Agent: c.AgentFiles().Scheme()}
}

// eitherListener serves the agent's port with and without TLS.
func (w *Wiring) eitherListener(ln net.Listener, files tlsfiles.Files) net.Listener {
	clients, config := new(either.Clients), files.Server()
	w.Parts.PlainCallers = clients.List
	return clients.Listen(ln, func(c net.Conn, isTLS bool) net.Conn {
		if isTLS {
			return tls.Server(c, config)
		}
		return c
	})
}

// cannotConvert refuses a conversion with an etcd that would cut off plain clients.
func (s *start) cannotConvert(ctx context.Context) error {
	if !s.Config.TLSConvert || s.Config.Files().Empty() {
		return nil
	}
	versions := s.Parts.Offers.Versions() // oldest first
	if len(versions) == 0 {
		return nil
	}
	runs := versions[0] // `quorate run` cannot ask the planner yet, so it assumes the worst
	if last := agent.LastRun(s.Config.EtcdDataDir); slices.Contains(versions, last) {
		runs = last
	}
	if next := s.nextEtcd(ctx).Version; etcd.ServesBoth(runs) && !next.Zero() {
		runs = next
	}
	if etcd.ServesBoth(runs) {
		return nil
	}
	return fmt.Errorf("tls-convert: etcd %s cannot serve plain and TLS clients on one port; "+
		"start without the TLS settings, and upgrade the cluster to 3.5.8 or later first", runs)
}

func (s *start) lowersTLS(context.Context) error { return s.Config.LowersTLS() }

// cutOff refuses TLS settings under which this member could not talk to the others. A member
// that is alone may change them, if its owner has asked for that.
func (s *start) cutOff(ctx context.Context) error {
	c := s.Config
	self := cluster.Peer{Host: c.Host, PeerPort: c.PeerPort}.PeerURL("http")
	hasTLS := !c.PeerFiles().Empty()
	if c.TLSConvert && hasTLS {
		return nil
	}
	members := s.seen().Observation.Local
	if members == nil {
		members = etcd.StoredMembers(c.EtcdDataDir)
	}
	if members == nil && hasTLS { // a running etcd holds the database
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		plain, _ := etcd.ProbePeerPortFrom(ctx, s.Here(), self, etcd.TLSFiles{})
		members = plain.Members
	}
	i := slices.IndexFunc(members, func(m cluster.Member) bool { return m.Listens(self) })
	keptFromBackupOnly := c.Found().Agent != "" && c.TLSDir != "" && c.TLSDir == c.KeysDir // there, --keys left etcd alone
	asked := hasTLS && !keptFromBackupOnly || c.DeclinesTLS()
	switch {
	case i < 0 || len(members) == 1 && asked || members[i].UsesTLS() == hasTLS:
		return nil
	case !hasTLS && c.LowersTLS() != nil: // that check has said it
		return nil
	case hasTLS:
		return fmt.Errorf("tls-convert: this member's peer URL is %s, so with TLS alone the other members could not reach it; "+
			"add --tls-convert, and keep it on every node until `quorate status` shows the stage clients; or add --tls-dir none to use --keys only for backups", members[i].PeerURLs[0])
	}
	return fmt.Errorf("peer-cert-file: this member's peer URL is %s, but the node has no peer certificate; "+
		"set --keys, --tls-dir or --peer-cert-file again: a cluster cannot go back to plain text", members[i].PeerURLs[0])
}
