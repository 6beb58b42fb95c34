package etcd

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// ErrOtherJoining means that another node has reserved the next addition to this member list.
var ErrOtherJoining = errors.New("another node is joining as a voter")

// reservedSeconds outlasts the time from reading a member list to adding to it.
const reservedSeconds = 30

// AddVoter adds a member that votes at once to the list that the caller has seen. An error may hide
// a success: look at the list before trying again.
//
// etcd checks the quorum before it proposes an addition, so two concurrent additions can both pass
// and end the quorum together. The caller therefore first takes a lease whose ID is a hash of the
// list. Only one caller gets it, and no key is written.
func (c *Client) AddVoter(ctx context.Context, peerURL string, seen []cluster.Member) error {
	return c.change(ctx, "adding voter "+peerURL, func(etcd *clientv3.Client) error {
		id := reservationOf(seen)
		_, err := etcdserverpb.NewLeaseClient(etcd.ActiveConnection()).LeaseGrant(ctx, &etcdserverpb.LeaseGrantRequest{ID: id, TTL: reservedSeconds})
		switch err := rpctypes.Error(err); {
		case errors.Is(err, rpctypes.ErrLeaseExist):
			return ErrOtherJoining
		case err != nil && !errors.Is(err, rpctypes.ErrNoSpace): // a full cluster grants no lease, but may need a member
			return err
		}
		_, err = etcd.MemberAdd(ctx, []string{peerURL})
		if errors.As(refine(err), new(refusal)) {
			_, _ = etcd.Revoke(ctx, clientv3.LeaseID(id)) // or else it expires
		}
		return err
	})
}

func reservationOf(members []cluster.Member) int64 {
	ids := slice.Map(members, func(m cluster.Member) cluster.MemberID { return m.ID })
	slices.Sort(ids)
	sum := fnv.New64a()
	fmt.Fprint(sum, ids)
	return int64(sum.Sum64()>>1 | 1)
}
