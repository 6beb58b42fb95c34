package supervisor

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// conversionEvery is the pause between two checks of the other nodes and the plain clients.
const conversionEvery = time.Second

// conversion is this node's part in a conversion to TLS.
type conversion struct {
	found atomic.Pointer[cluster.Conversion] // by watchConversion

	// Of the loop alone.
	ports etcd.Ports // of our running etcd
	since time.Time  // since when it must restart; zero: it need not
}

// recallPorts reads how an etcd that was running already uses TLS. Unreadable settings count as
// plain text, which costs a converting node one restart.
func (sv *Supervisor) recallPorts(p node.Process) {
	running, _ := etcd.ReadRunning(p.PID())
	sv.convert.ports = etcd.PortsOf(running.Settings)
}

// startsPlain reports that a converting node's etcd must start with a plain peer port, because
// its entry in the member list has no https yet.
func (sv *Supervisor) startsPlain(s plan.StartEtcd) bool {
	if !sv.Etcd.Convert {
		return false
	}
	var members []cluster.Member
	if s.Initial == "" { // either list may be the older one
		members = append(etcd.StoredMembers(sv.Etcd.DataDir), sv.local...)
	}
	for entry := range strings.SplitSeq(s.Initial, ",") {
		_, url, _ := strings.Cut(entry, "=")
		members = append(members, cluster.Member{PeerURLs: []string{url}})
	}
	return !slices.ContainsFunc(members, func(m cluster.Member) bool {
		return m.UsesTLS() && (m.Listens(sv.PeerURL()) || m.ID != 0 && m.ID == sv.localOf)
	})
}

// ObserveConversion adds the state of the conversion to o, and with it this node's peer URL.
func (sv *Supervisor) ObserveConversion(o plan.Observation) plan.Observation {
	if !sv.Etcd.Convert {
		return o
	}
	var c cluster.Conversion
	if found := sv.convert.found.Load(); found != nil {
		c = *found
	}
	ports := sv.convert.ports
	c.Peers, c.PeerTLS = sv.Etcd.Peer.Enabled(), sv.proc != nil && ports.PeerTLS
	c.Prepared = !sv.foreign && (sv.proc == nil || ports.Both == sv.Etcd.Client.Enabled() && ports.PeerFiles == c.Peers)
	o.Process.Conversion = &c
	o.Self = plan.ConvertingSelf(o)
	return o
}

// ObservePorts returns why etcd must restart, with a change of its ports as the last reason.
// An etcd that outlived the removal of --tls-convert still serves plain clients.
func (sv *Supervisor) ObservePorts(o plan.Observation) cluster.Stale {
	c := &sv.convert
	ours := sv.proc != nil && !sv.foreign
	if due := ours && (sv.Etcd.Convert && plan.ConversionDue(o) || !sv.Etcd.Convert && c.ports.Both); !due || o.Process.Stale.Why != "" {
		c.since = time.Time{}
		return o.Process.Stale
	}
	c.since = cmp.Or(c.since, o.Now)
	return cluster.Stale{Why: plan.StaleTLS, Since: c.since}
}

// watchConversion keeps the facts current that take a connection or a signature check.
func (sv *Supervisor) watchConversion(ctx context.Context) {
	for ; sv.Etcd.Convert && ctx.Err() == nil; clock.Sleep(ctx, conversionEvery) {
		var c cluster.Conversion
		if sv.Etcd.Peer.Enabled() {
			c.Chain, _ = sv.peerFiles().Chain() // every check of an empty chain says so
			c.Checked = sv.checkPeers(ctx, c.Chain)
		}
		c.PlainClients, c.Counted = sv.plainClients(ctx)
		c.PlainClients = append(c.PlainClients, sv.PlainCallers()...)
		sv.convert.found.Store(&c)
	}
}

func (sv *Supervisor) peerFiles() tlsfiles.Files {
	return tlsfiles.Files{Cert: sv.Etcd.Peer.Cert, CA: sv.Etcd.Peer.CA}
}

// checkPeers returns cluster.Conversion.Checked, for this node too.
func (sv *Supervisor) checkPeers(ctx context.Context, own [][]byte) map[string]string {
	self := cluster.Report{Name: sv.Name, Host: sv.Host, Conversion: &cluster.Conversion{Chain: own}}
	reports := slices.DeleteFunc(append([]cluster.Report{self}, sv.Latest().Observation.Reports...), func(r cluster.Report) bool {
		return r.Conversion == nil || r.Conversion.Checked == nil && r.Name != sv.Name // it has not read its certificate yet
	})
	checked := map[string]string{}
	for i, err := range async.Map(reports, func(r cluster.Report) error { return sv.checkPeer(ctx, own, r) }) {
		checked[reports[i].Name] = failure.Text(err)
	}
	return checked
}

// checkPeer makes the checks that our etcd and that node's will make of each other's certificates.
// If that etcd uses TLS already, it also connects as ours would.
func (sv *Supervisor) checkPeer(ctx context.Context, own [][]byte, r cluster.Report) error {
	flags := sv.withAdopted(sv.flags.forNext(sv.Etcd.Extra))
	showsIt := etcd.DialsAsPeer(flags, sv.Etcd.Environ) && sv.Etcd.Peer.CA != "" // else it serves with this certificate only
	uses := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	if showsIt {
		uses = append(uses, x509.ExtKeyUsageClientAuth)
	}
	theirs, err := sv.peerFiles().Accepts(r.Conversion.Chain, r.Host, uses...)
	if err != nil || !showsIt || r.Name == sv.Name || len(own) == 0 { // our own check reports an unreadable certificate
		return err
	}
	ours, err := x509.ParseCertificate(own[0])
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook)
	defer cancel()
	address := cluster.Address(r.PeerURL)
	if err := cmp.Or(etcd.AllowsPeer(theirs, flags, sv.Etcd.Environ), etcd.NamesSource(ctx, ours, address, flags, sv.Etcd.Environ)); err != nil {
		return err
	}
	if !r.Conversion.PeerTLS || !r.Etcd.Healthy {
		return nil
	}
	strict := sv.Etcd.Peer
	strict.OrPlain = false
	if _, err := etcd.ProbePeerPort(ctx, "https://"+address, strict); err != nil {
		return fmt.Errorf("%w; etcd's log on %s says why it rejects a connection", err, r.Name)
	}
	return nil
}

// plainClients asks our etcd who connects without TLS. Only the built-in one can tell.
func (sv *Supervisor) plainClients(ctx context.Context) (clients []cluster.PlainClient, counted bool) {
	if !sv.Etcd.Client.Enabled() {
		return nil, true // they may stay
	}
	counted = sv.askBuiltIn(ctx, cluster.PlainClientsPath, &clients)
	return clients, counted
}
