package supervisor

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// gapLook limits the handshakes of one round.
const gapLook = time.Second

// caGap says which step of a CA replacement is missing, so that an etcd started with the present
// files would be cut off; "": none. It connects to each member as that etcd would. While a
// member does not answer, the last finding stands.
func (sv *Supervisor) caGap(ctx context.Context, self cluster.MemberID) string {
	client := tlsfiles.Files{Cert: sv.Etcd.Client.Cert, CA: sv.Etcd.Client.CA}
	if errors.As(client.Refused(sv.Host), new(x509.UnknownAuthorityError)) {
		return untrusted("this node")
	}
	if sv.Etcd.Peer.CA == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, gapLook)
	defer cancel()
	members := sv.lastMembers()
	gaps, unknown := make([]string, len(members)), make([]bool, len(members))
	var all sync.WaitGroup
	for i, m := range members {
		if m.ID == self || m.Learner || len(m.PeerURLs) == 0 {
			continue
		}
		all.Go(func() {
			switch trust := sv.peerTrust(ctx, m.PeerURLs[0]); {
			case trust == plan.TrustOtherCA:
				gaps[i] = untrusted(m.Label())
			case trust != plan.TrustRefused:
				unknown[i] = trust == plan.TrustUnknown
			case etcd.DialsAsPeer(sv.Etcd.Extra, sv.Etcd.Environ): // else etcd connects with another certificate
				gaps[i] = m.Label() + " rejects this node's new certificate: put the old certificate back until every member has restarted with both CAs trusted"
			}
		})
	}
	all.Wait()
	if slices.Contains(unknown, true) {
		gaps = append(gaps, sv.ca.gap)
	}
	return cmp.Or(gaps...)
}

func untrusted(whose string) string {
	return "the CA file does not trust the certificate of " + whose + ": list both the old and the new CA in it until every node has a new certificate"
}
