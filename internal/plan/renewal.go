package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// A renewal replaces a CA and its certificates in one step, as cert-manager does. etcd presents the
// new certificate at once, but trusts only the CA that it started with. Established connections
// keep working and no new one does, so takeTurn, which waits for healthy voters, would wait forever.

// Trust is the result of a TLS handshake with an etcd, made with this node's current files.
type Trust string

// The results of a handshake.
const (
	TrustUnknown Trust = ""          // etcd did not respond
	TrustMutual  Trust = "mutual"    // each side accepts the other's certificate
	TrustRefused Trust = "refused"   // etcd rejects this node's certificate
	TrustOtherCA Trust = "untrusted" // this node's CA file does not trust etcd's certificate
)

// Handshake is how a voter responds to this node's renewed files, and since when.
type Handshake struct {
	Member cluster.Member `json:"member"`
	Trust  Trust          `json:"trust,omitempty"`
	Since  time.Time      `json:"since,omitzero"`
}

// renewalPatience is how long a renewal waits for a voter that may be restarting.
const renewalPatience = 30 * time.Second

// renews reports that the local etcd is a voter that rejects its own renewed certificate.
func (o Observation) renews() bool {
	return o.Process.Stale.Renewed && slices.ContainsFunc(o.Process.Handshakes, func(h Handshake) bool { return h.Member.ID == o.Disk.MemberID })
}

// renewCA restarts such an etcd. The restart comes before d's steps, which may need a new
// connection and then fail in every round.
func renewCA(o Observation, d Decision) Decision {
	if d.Verb == VerbRefuse || d.StopsEtcd() {
		return d
	}
	why, who := renewalWaits(o)
	switch {
	case why == "":
		return do(VerbTurn, "restart_now", []any{o.staleText(), ", and so has the certificate"}, StopEtcd{})
	case len(d.Steps) > 0:
		return d
	case len(who) == 0:
		return o.later(why)
	}
	return o.later(why, join2(who))
}

// renewalWaits returns why the restart must wait, and for whom; "": it need not.
//
//  1. A quorum must have the new CA: each of its voters accepts our certificate already, or
//     reports that it will restart for the same reason. Otherwise the restart only isolates us.
//  2. A voter that still has the old files serves the old clients. It keeps its quorum for as long as it can.
//  3. The voters restart one at a time, in the order of their IDs. One that neither accepts us
//     nor reports a renewal may be restarting, but it cannot hold up a quorum forever.
//
// A pause that cannot be read does not count: until the restart, no new client can connect.
func renewalWaits(o Observation) (why Code, who []string) {
	var done, pending, old, ahead, restarting, missing []string
	for _, h := range o.Process.Handshakes {
		r, _ := o.reportOf(h.Member)
		switch name := h.Member.Label(); {
		case h.Member.ID == o.Disk.MemberID:
			pending = append(pending, name)
		case h.Trust == TrustOtherCA:
			old = append(old, name)
		case r.Restarting:
			restarting = append(restarting, name)
		case h.Trust == TrustMutual:
			done = append(done, name)
		case r.Stale.Renewed:
			if pending = append(pending, name); h.Member.ID < o.Disk.MemberID {
				ahead = append(ahead, name)
			}
		case o.Now.Sub(h.Since) < renewalPatience:
			restarting = append(restarting, name)
		default:
			missing = append(missing, name)
		}
	}
	voters := len(o.Process.Handshakes)
	quorum := cluster.Quorum(voters)
	leaderless := o.Etcd.Value().MemberID != 0 && o.Etcd.Value().Leader == 0 && sinceOrZero(o.Now, o.UnhealthySince) >= turnAfter
	switch {
	case o.Ledger.Lock.Value().Held(o.Now):
		return "restart_paused", nil
	case o.Process.CAGap != "":
		return "restart_ca_step_missing", []string{o.Process.CAGap}
	case voters == 1:
		return "", nil
	case len(old) > 0 && len(done) < quorum && !leaderless:
		return "restart_ca_awaited", old
	case o.Now.Sub(o.Process.Stale.Since) < turnAfter:
		return "restart_announcing", []string{o.Self.Name}
	case len(restarting) > 0:
		return "restart_voter_restarting", restarting
	case len(done)+len(pending) < quorum:
		return "restart_ca_awaited", append(old, missing...)
	case len(ahead) > 0:
		return "restart_queued", ahead
	}
	return "", nil
}
