package plan

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// Binaries are the etcd binaries on this node.
type Binaries struct {
	Named []cluster.Version `json:"named,omitempty"` // by --etcd
	// All adds those that earlier URLs have fetched.
	All []cluster.Version `json:"all,omitempty"`
	// Silent is the path of a binary that did not report its version in time.
	Silent string `json:"silent,omitempty"`
}

// Equal reports that both lead to the same choice.
func (b Binaries) Equal(c Binaries) bool {
	return slices.Equal(b.Named, c.Named) && slices.Equal(b.All, c.All) && b.Silent == c.Silent
}

// EtcdChoice is which etcd runs on this node's data. It holds while the binaries stay the same.
type EtcdChoice struct {
	Version cluster.Version // zero: none may
	Why     string          // that one, or none; for people
	Among   Binaries
	// AskAgain says that the silent binary may be the better one, and gets another try first.
	AskAgain bool
}

// ChooseEtcd decides which etcd a step starts.
func ChooseEtcd(o Observation, s StartEtcd) EtcdChoice {
	b, ran := o.Process.Binaries, o.Process.LastRun
	o.Process.Offers = Offered(o, s, ran)
	v, why := StartAs(o, s, ran)
	requested := !v.Zero() && v == s.Version
	c := EtcdChoice{Version: v, Why: why, Among: b}
	c.AskAgain = s.State == "resume" && b.Silent != "" && !requested && v != ran.Version
	switch {
	case c.AskAgain && !ran.Version.Zero() && !v.SameMinor(ran.Version):
		return c.refused("cannot start etcd: %s does not report its version, and may be the binary that last ran on this data", b.Silent)
	case v.Zero():
		return c.refused("cannot start etcd: %s", why)
	}
	return c
}

func (c EtcdChoice) refused(format string, args ...any) EtcdChoice {
	c.Version, c.Why = cluster.Version{}, fmt.Sprintf(format, args...)
	return c
}

// Offered returns the versions that a start may take: those that --etcd names. If they cannot
// continue the data, or have failed in a roll, it adds those that earlier URLs have fetched.
func Offered(o Observation, s StartEtcd, ran LastRun) []cluster.Version {
	o.Process.Offers = o.Process.Binaries.Named
	if v, _ := StartAs(o, s, ran); v.Zero() || o.Process.Rolled.Failed != nil {
		return o.Process.Binaries.All
	}
	return o.Process.Binaries.Named
}

// etcdAfterTurn is the etcd that would start after a planned stop. It is none if that is not the
// version that the roll wants, because the roll would wait for it.
func (o Observation) etcdAfterTurn() *EtcdChoice {
	s := StartEtcd{State: "resume"}
	if o.Process.Stale.Roll > 0 {
		s.Version = o.Ledger.Roll.Value().Hop
	}
	c := ChooseEtcd(o, s)
	if !c.Version.Zero() && !s.Version.Zero() && c.Version != s.Version {
		c = c.refused("etcd %s would start, but the roll requires %s", c.Version, s.Version)
	}
	return &c
}
