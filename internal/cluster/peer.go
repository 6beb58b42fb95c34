package cluster

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// PeerState is what the environment says of a machine's life.
type PeerState string

// The states of a peer. A source that knows none says Running.
const (
	Pending     PeerState = "pending"
	Running     PeerState = "running"
	Terminating PeerState = "terminating"
	Terminated  PeerState = "terminated"
)

// Peer is a machine that the environment says belongs to the group.
type Peer struct {
	ID       string    `json:"id,omitempty"`   // the machine's own id; the name when the source has none
	Name     string    `json:"name"`           // unique in the group; etcd's member name
	Host     string    `json:"host"`           // IP address or DNS name, no port
	Zone     string    `json:"zone,omitempty"` // failure domain
	Region   string    `json:"region,omitempty"`
	State    PeerState `json:"state"`
	Launched time.Time `json:"launched,omitzero"` // zero when unknown
	// Group is the Auto Scaling group, or its like, that the machine belongs to.
	Group string `json:"group,omitempty"`
	// Held says that the machine's coming up or going away waits for our word:
	// it is pending or terminating under a lifecycle hook.
	Held bool `json:"held,omitempty"`
	// Draining says that a terminating machine has not reached its hook yet: its load
	// balancer is still closing its connections.
	Draining bool `json:"draining,omitempty"`
	// Unhealthy says that its group gives the machine up and will replace it.
	Unhealthy bool `json:"unhealthy,omitempty"`
	// Grace is how long the machine lets its agent run after the signal to stop; 0: not known.
	Grace time.Duration `json:"grace,omitempty"`
	// Claim identifies a pod's volume claims. One that is deleted and made again has another value.
	Claim string `json:"claim,omitempty"`
	// Outdated says that a rolling update has yet to restart the machine.
	Outdated   bool `json:"outdated,omitempty"`
	ClientPort int  `json:"client_port"`
	PeerPort   int  `json:"peer_port"`
	AgentPort  int  `json:"agent_port"`
}

// Alive says that the machine exists and is not going away.
func (p Peer) Alive() bool { return p.State == Running || p.State == Pending }

// PeerURL is where the peer's etcd talks to other members: http or https.
func (p Peer) PeerURL(scheme string) string { return url(scheme, p.Host, p.PeerPort) }

// ClientURL is where the peer's etcd serves clients.
func (p Peer) ClientURL(scheme string) string { return url(scheme, p.Host, p.ClientPort) }

// AgentURL is where the peer's agent answers.
func (p Peer) AgentURL(scheme string) string { return url(scheme, p.Host, p.AgentPort) }

func url(scheme, host string, port int) string {
	return scheme + "://" + net.JoinHostPort(host, strconv.Itoa(port))
}

// SortPeers orders peers by age: launch time where known, then name. Every
// node sorts alike, so "the oldest three" means the same three everywhere.
func SortPeers(peers []Peer) {
	slices.SortFunc(peers, func(a, b Peer) int {
		return cmp.Or(a.Launched.Compare(b.Launched), strings.Compare(a.Name, b.Name))
	})
}

// NoticeKind is what a message about a machine is about.
type NoticeKind string

// The kinds of notices. Of the first two the truth is the view: they say only
// that now is the time to look. The others no view shows.
const (
	NoticeLaunching   NoticeKind = "launching"
	NoticeTerminating NoticeKind = "terminating"
	NoticeSpot        NoticeKind = "spot"      // it will be terminated: never taken back
	NoticeRebalance   NoticeKind = "rebalance" // it may be interrupted, or will be for a while
)

// Notice is a message about a machine, from wherever it came. It may be late,
// repeated, or about a machine that is not ours.
type Notice struct {
	Kind   NoticeKind `json:"kind"`
	PeerID string     `json:"peer_id"`
	Group  string     `json:"group,omitempty"` // empty: not told
}

// ErrGroupStops marks a discovery error that means that every machine of the group is being stopped.
var ErrGroupStops = errors.New("all its machines are stopping")

// Duty is what a machine that announces itself does for the cluster.
type Duty int

// The duties.
const (
	Serves   Duty = iota // a voter
	StandsBy             // a spare
)

// ErrNotBalanced marks an announcement that waits for the load balancer. It is no failure.
var ErrNotBalanced = errors.New("the load balancer does not use this machine yet")

// View is one reading of a peers source.
type View struct {
	Peers []Peer `json:"peers"` // sorted by SortPeers, names unique
	// Left are machines that do not belong here, or not any more, and that exist:
	// others may take their places, and their disks are not lost.
	Left []Peer `json:"left,omitempty"`
	// Terminated names last members that the provider says it has destroyed, and that are in
	// neither list. Only a provider that never reuses a name may fill it.
	Terminated []string `json:"terminated,omitempty"`
	// Site is the group that the provider lists. Where it names none, the members' CA stands for it.
	Site Site `json:"site,omitempty"`
	// Authoritative says that a machine missing from both lists is gone. Only a
	// source that can prove it (a group's API, a file) may say so.
	Authoritative bool `json:"authoritative"`
	// Gathers says that machines get into the source one by one (records,
	// registrations): while it holds fewer than are wanted, some are yet to come.
	Gathers bool `json:"gathers,omitempty"`
	// Size is the wanted number of voters where the source knows it; else 0.
	Size int `json:"size,omitempty"`
	// Hint names settings of the group that can keep its machines from forming a quorum.
	Hint string `json:"hint,omitempty"`
}

// Peer is the peer of that name.
func (v View) Peer(name string) (Peer, bool) {
	return First(v.Peers, func(p Peer) bool { return p.Name == name })
}

// PeerAt is the peer whose etcd talks to other members at that URL.
func (v View) PeerAt(scheme, peerURL string) (Peer, bool) {
	return First(v.Peers, func(p Peer) bool { return SameURL(p.PeerURL(scheme), peerURL) })
}

// IsLocalhost reports that a URL names no particular machine.
func IsLocalhost(url string) bool {
	host, _, _ := net.SplitHostPort(Address(url))
	return host == "localhost" || host == "127.0.0.1" || host == "::1"
}
