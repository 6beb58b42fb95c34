package page

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Setup is how the agent is configured. It must hold no secret.
type Setup struct {
	Version   string `json:"version"`
	ClientTLS bool   `json:"client_tls"`
	PeerTLS   bool   `json:"peer_tls"`
	Encrypts  bool   `json:"encrypts"` // backups
	Signs     bool   `json:"signs"`
}

// details are the cluster's figures. Those of etcd come from the member that has applied most.
type details struct {
	Setup
	ClusterID     cluster.ClusterID `json:"cluster_id,omitempty"`
	Revision      int64             `json:"revision,omitempty"`
	Term          uint64            `json:"term,omitempty"`
	Keys          *int64            `json:"keys,omitempty"`
	LeaderChanges int               `json:"leader_changes"`
	Auth          *bool             `json:"auth,omitempty"`
	Unshipped     *time.Duration    `json:"unshipped,omitempty"`
}

// figures are one member's, from its agent's report.
type figures struct {
	Quota   int64          `json:"quota"` // bytes; negative: no limit; 0: unknown
	InUse   int64          `json:"in_use,omitempty"`
	Free    int64          `json:"free,omitempty"` // on its disk
	Index   uint64         `json:"index,omitempty"`
	Usage   *cluster.Usage `json:"usage,omitempty"`
	Expires time.Time      `json:"expires,omitzero"` // the first of its certificates
}

// details needs p.mu.
func (p *Page) details(f Facts) details {
	d := details{Setup: f.Setup, Unshipped: f.Unshipped, LeaderChanges: len(p.history.changes), Auth: p.auth}
	var applied uint64
	for _, n := range f.Status.Nodes {
		if r := f.reportOf(n); n.MemberID != 0 && r.Etcd.MemberID == n.MemberID && r.Etcd.Applied > applied {
			applied, d.ClusterID, d.Revision, d.Term = r.Etcd.Applied, r.Etcd.ClusterID, r.Etcd.Revision, r.Etcd.Term
			if r.Usage != nil {
				d.Keys = &r.Usage.Keys
			}
		}
	}
	return d
}

// watchAuth asks whether etcd's authentication is on, but only while the page has viewers:
// each question is a Raft entry. Without an answer, the last one stands.
func (p *Page) watchAuth(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.viewedAuth:
		}
		limited, cancel := context.WithTimeout(ctx, 5*time.Second)
		on, err := p.AuthEnabled(limited)
		cancel()
		pause := readGap
		if err == nil {
			p.mu.Lock()
			p.auth, pause = &on, 5*time.Minute
			p.mu.Unlock()
		}
		clock.Sleep(ctx, pause)
	}
}
