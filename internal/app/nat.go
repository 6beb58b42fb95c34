package app

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

const rejectionsEvery = 5 * time.Second

// rejection says why the etcd beside another agent rejects this node's peer connections, or returns nil.
// etcd compares a certificate with the address that it comes from, which only the other side knows behind NAT.
func (w *Wiring) rejection(ctx context.Context, r cluster.Report) error {
	c := w.Options.Etcd
	if r.Caller == "" || c.Peer.CA == "" || !etcd.DialsAsPeer(c.Extra, c.Environ) {
		return nil
	}
	pair, err := tlsfiles.LoadPair(c.Peer.Cert, c.Peer.Key) // other checks report a bad file
	if err != nil || etcd.NamesAddress(ctx, pair.Leaf, r.Caller, slices.Concat(c.Extra, r.AdoptedFlags), c.Environ) == nil {
		return nil
	}
	if _, err := w.Parts.AtPeer(ctx, r.PeerURL); err == nil || ctx.Err() != nil { // the peer port may have another route
		return nil
	}
	remedy := "add that address to the certificate of --peer-cert-file"
	if w.Config.TLSDir != "" {
		remedy = "restart the agent of " + w.Config.Name + " with --tls-names " + strings.Join(slices.Concat(w.Config.TLSNames, []string{r.Caller}), ",")
	}
	return fmt.Errorf("etcd on %s rejects connections from %s: they arrive from %s, which its peer certificate does not name; %s", r.Name, w.Config.Name, r.Caller, remedy)
}

// watchRejections has status name a rejection while this node's etcd has no quorum.
func (w *Wiring) watchRejections(ctx context.Context, a *agent.Agent) {
	for w.Options.Etcd.Peer.CA != "" && clock.Pause(ctx, rejectionsEvery) == nil {
		var found error
		if !a.Report().Etcd.HasQuorum() {
			for _, r := range a.Explain().Observation.Reports {
				if found == nil && r.Etcd.Running {
					found = w.askRejection(ctx, r.Agent)
				}
			}
		}
		a.Notice(agent.PeerRejects, found)
	}
}

func (w *Wiring) askRejection(ctx context.Context, agentURL string) error {
	ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	r, _ := control.NewClient(agentURL, w.Parts.HTTP).Report(ctx) // without an answer, nothing is known
	return w.rejection(ctx, r)
}
