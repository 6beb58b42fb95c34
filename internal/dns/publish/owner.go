package publish

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Owner is who has claimed a name. The claim is a TXT record below that name,
// not at it, so that it can stand beside any type.
type Owner struct {
	Cluster string            `json:"cluster"`
	Epoch   cluster.Epoch     `json:"epoch"`
	ID      cluster.ClusterID `json:"id"` // etcd's, which tells clusters of one name and epoch apart
	// Identity is the same in all epochs of a cluster, and differs between clusters. Empty: not known.
	Identity string `json:"identity,omitempty"`
}

const ownerLabel = "quorate-owner."

// ownerName is where the claim to a name is.
func ownerName(name string) string { return ownerLabel + name }

// ownedName is the name that a claim is to.
func ownedName(owner string) (string, bool) { return strings.CutPrefix(owner, ownerLabel) }

// text is a value of the claim.
func (o Owner) text() string {
	fields := fmt.Sprintf("heritage=quorate,cluster=%s,epoch=%d,id=%s", o.Cluster, o.Epoch, o.ID)
	if o.Identity != "" {
		fields += ",identity=" + o.Identity
	}
	return `"` + fields + `"`
}

// values are the claim's, sorted. Every release can read the one without the identity.
func (o Owner) values() []string {
	return slices.Compact([]string{Owner{Cluster: o.Cluster, Epoch: o.Epoch, ID: o.ID}.text(), o.text()})
}

// readOwners reads a claim: whose every value is that text has written. Any
// other value beside these, a hand's, claims nothing.
func readOwners(s Set) []Owner {
	if s.Type != "TXT" {
		return nil
	}
	return slice.Pick(s.Values, readOwner)
}

func readOwner(value string) (Owner, bool) {
	var o Owner
	for field := range strings.SplitSeq(strings.Trim(value, `"`), ",") {
		key, value, _ := strings.Cut(field, "=")
		switch key {
		case "cluster":
			o.Cluster = value
		case "identity":
			o.Identity = value
		case "epoch":
			n, _ := strconv.ParseUint(value, 10, 64) // text() must agree, below
			o.Epoch = cluster.Epoch(n)
		case "id":
			_ = o.ID.UnmarshalText([]byte(value)) // likewise
		}
	}
	return o, o.Cluster != "" && o.text() == value
}

// mayTakeAll says whether w may write to a name that all of these have claimed,
// or why not.
func (w Wish) mayTakeAll(claims []Owner) (why string) { return cmp.Or(slice.Map(claims, w.mayTake)...) }

// mayTake says whether w may write to a name that c has claimed, or why not. Each epoch has
// its own etcd cluster ID, so only the identity tells an earlier epoch from another cluster.
func (w Wish) mayTake(c Owner) (why string) {
	isNamesake := c.Identity != "" && w.Owner.Identity != "" && c.Identity != w.Owner.Identity
	switch {
	case c.Cluster != w.Owner.Cluster:
		return fmt.Sprintf("it belongs to cluster %s (epoch %d)", c.Cluster, c.Epoch)
	case c.ID != w.Owner.ID && w.apart[c.ID]:
		return fmt.Sprintf("it belongs to another cluster also named %s, with a different domain or service (etcd cluster id %s, ours is %s)", c.Cluster, c.ID, w.Owner.ID)
	case w.AnyEpoch || c.Epoch < w.Owner.Epoch && !isNamesake:
		return ""
	case c.Epoch > w.Owner.Epoch:
		return fmt.Sprintf("it belongs to epoch %d of this cluster (ours is %d), or to another cluster also named %s (etcd cluster id %s, ours is %s)",
			c.Epoch, w.Owner.Epoch, c.Cluster, c.ID, w.Owner.ID)
	case c.ID != w.Owner.ID:
		return fmt.Sprintf("it belongs to another cluster also named %s (etcd cluster id %s, ours is %s)", c.Cluster, c.ID, w.Owner.ID)
	}
	return ""
}

// place is where a cluster has its SRV records, by which etcd's discovery finds it.
type place struct{ domain, service string }

// isDiscovery says that a name is one of such records.
func isDiscovery(name string) bool {
	return strings.HasPrefix(name, "_etcd") && strings.Contains(name, "._tcp.")
}

// has says that an SRV name is of that place, in whatever style and with TLS or not.
func (p place) has(name string) bool {
	if p.service != "" {
		p.service = "-" + p.service
	}
	record, ok := strings.CutSuffix(name, p.service+"._tcp."+p.domain)
	return ok && slices.Contains([]string{"_etcd", "_etcd-server", "_etcd-client"}, strings.TrimSuffix(record, "-ssl"))
}
