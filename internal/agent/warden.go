package agent

import (
	"context"
	"crypto/x509"
	"errors"
	"net/url"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/slice"
)

var (
	_ control.Warden  = (*Agent)(nil)
	_ control.Guarded = (*Agent)(nil)
)

// Secrets implements control.Guarded.
func (a *Agent) Secrets() (string, *control.Secret) { return a.node.KeyToken, a.node.Secret }

// keepSecret reads the agents' secret whenever it is needed. Only an agent that requires it creates it.
func (a *Agent) keepSecret(ctx context.Context) {
	a.node.Secret.Run(ctx, func(ctx context.Context) string {
		if a.backups.Store == nil {
			return ""
		}
		stored := ledger.Open(a.backups.Store, a.node.Cluster)
		secret, err := stored.AgentSecret(ctx)
		if errors.Is(err, ledger.ErrNone) && a.node.BackupOnly {
			secret, err = stored.CreateAgentSecret(ctx)
		}
		a.node.WarnOnce("could not get the agents' secret from the store", err)
		return secret
	})
}

// RoleOf returns the role of a verified certificate.
func (a *Agent) RoleOf(chain []*x509.Certificate) pki.Role {
	return a.node.Policy.RoleOf(chain, a.hosts)
}

// hosts are those of this node, the discovered peers and the members.
func (a *Agent) hosts() []string {
	s := a.node.Latest()
	hosts := append([]string{a.node.Host}, slice.Pick(s.Observation.View.Value().Peers, func(p cluster.Peer) (string, bool) { return p.Host, p.Alive() })...)
	for _, m := range slices.Concat(s.Report.Members, s.Observation.Local) {
		for _, raw := range m.PeerURLs {
			if u, err := url.Parse(raw); err == nil {
				hosts = append(hosts, u.Hostname())
			}
		}
	}
	return hosts
}

// Ordered logs an operator's order, and journals it in the background.
func (a *Agent) Ordered(order control.Order) { a.record(a.acceptOrder(order)) }

// journalOrder is Ordered for an order that names keys, and must be stored before it is carried out.
func (a *Agent) journalOrder(ctx context.Context, order control.Order) error {
	epoch, entry := a.acceptOrder(order)
	entry, err := sealOrder(entry, a.backups.Seal)
	if err != nil {
		return err
	}
	return a.book.Journal(ctx, ledger.Entry{Epoch: epoch, At: time.Now(), Nonce: node.Nonce(), What: entry})
}

// acceptOrder logs an order, and returns its journal entry with what this node knew and decided at the time.
func (a *Agent) acceptOrder(order control.Order) (cluster.Epoch, JournalEntry) {
	a.node.Log.Info("accepted an order", "command", order.Command, "certificate", order.Certificate, "by", order.By, "from", order.From)
	o := onOneClock(a.node.Latest().Observation)
	o.Nonce = node.Nonce()
	return o.Ledger.Charter.Value().Epoch, JournalEntry{Node: a.node.Name, Decision: order.String(), Order: &order, Outcome: plan.Decide(o).Outcome(), Observation: o}
}
