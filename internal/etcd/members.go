package etcd

import (
	"context"
	"errors"
	"fmt"
	"math"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/cluster"
)

// Refusals of etcd's on which someone decides. Each is an answer, not a fault:
// the next round looks again.
var (
	ErrNotReady        = errors.New("the learner is not in sync with the leader yet")
	ErrUnhealthy       = errors.New("etcd's strict reconfiguration check failed: too few members are connected")
	ErrTooManyLearners = errors.New("the cluster already has the maximum number of learners")
	ErrMemberUnknown   = errors.New("no member has this id")
	ErrPeerURLExists   = errors.New("a member already has this peer URL")
	ErrNotLearner      = errors.New("the member is already a voter")
	ErrLearner         = errors.New("a learner does not serve this call")
	ErrNotLeader       = errors.New("only the leader serves this call")
	ErrCompacted       = errors.New("the revision has been compacted")
	ErrFutureRevision  = errors.New("the member has not reached this revision yet")
	ErrDenied          = errors.New("etcd denied access to this user")
)

var refusals = map[error]error{
	rpctypes.ErrMemberLearnerNotReady:                      ErrNotReady,
	rpctypes.ErrUnhealthy:                                  ErrUnhealthy,
	rpctypes.ErrMemberNotEnoughStarted:                     ErrUnhealthy,
	rpctypes.ErrTooManyLearners:                            ErrTooManyLearners,
	rpctypes.ErrMemberNotFound:                             ErrMemberUnknown,
	rpctypes.ErrPeerURLExist:                               ErrPeerURLExists,
	rpctypes.ErrMemberExist:                                ErrPeerURLExists, // within one second the id is the same too
	rpctypes.ErrMemberNotLearner:                           ErrNotLearner,
	rpctypes.Error(rpctypes.ErrGRPCNotSupportedForLearner): ErrLearner,
	rpctypes.ErrNotLeader:                                  ErrNotLeader,
	rpctypes.ErrAuthFailed:                                 ErrDenied,
	rpctypes.ErrUserEmpty:                                  ErrDenied,
	rpctypes.ErrUserNotFound:                               ErrDenied, // a certificate's name is no user's
	rpctypes.ErrPermissionDenied:                           ErrDenied,
	rpctypes.ErrCompacted:                                  ErrCompacted,
	rpctypes.ErrFutureRev:                                  ErrFutureRevision,
}

// refusal prints as etcd put it and is both etcd's error and ours.
type refusal struct{ ours, etcds error }

func (r refusal) Error() string   { return r.etcds.Error() }
func (r refusal) Unwrap() []error { return []error{r.ours, r.etcds} }

// FromQuorum says that a refusal proves a quorum: etcd holds a password against what
// it knows only after a linearizable read.
func FromQuorum(err error) bool { return errors.Is(err, rpctypes.ErrAuthFailed) }

// refine gives an error of etcd's the sentinel that stands for it here.
func refine(err error) error {
	err = rpctypes.Error(err)
	for theirs, ours := range refusals {
		if errors.Is(err, theirs) {
			return refusal{ours, err}
		}
	}
	return err
}

// Members is the member list as the quorum agrees on it, and the cluster's id.
func (c *Client) Members(ctx context.Context) ([]cluster.Member, cluster.ClusterID, error) {
	return c.list(ctx)
}

// LocalMembers is the endpoint's own view of the member list: it may be old,
// and it is there without a quorum.
func (c *Client) LocalMembers(ctx context.Context) ([]cluster.Member, cluster.ClusterID, error) {
	return c.list(ctx, clientv3.WithSerializable())
}

func (c *Client) list(ctx context.Context, opts ...clientv3.OpOption) ([]cluster.Member, cluster.ClusterID, error) {
	etcd, err := c.open(ctx)
	if err != nil {
		return nil, 0, fmt.Errorf("listing members: %w", err)
	}
	r, err := etcd.MemberList(ctx, opts...)
	if err != nil {
		return nil, 0, fmt.Errorf("listing members: %w", refine(err))
	}
	return members(r.Members), cluster.ClusterID(r.Header.GetClusterId()), nil
}

// AddLearner adds a member that does not vote and returns its id and the list
// with it. An error may hide a success: look at the list before trying again.
func (c *Client) AddLearner(ctx context.Context, peerURL string) (cluster.MemberID, []cluster.Member, error) {
	etcd, err := c.open(ctx)
	if err != nil {
		return 0, nil, fmt.Errorf("adding learner %s: %w", peerURL, err)
	}
	r, err := etcd.MemberAddAsLearner(ctx, []string{peerURL})
	if err != nil {
		return 0, nil, fmt.Errorf("adding learner %s: %w", peerURL, refine(err))
	}
	return cluster.MemberID(r.Member.ID), members(r.Members), nil
}

// Promote gives a learner its vote: ErrNotReady until it has caught up.
func (c *Client) Promote(ctx context.Context, id cluster.MemberID) error {
	return c.change(ctx, "promoting member "+id.String(), func(etcd *clientv3.Client) error {
		_, err := etcd.MemberPromote(ctx, uint64(id))
		return err
	})
}

// Remove takes a member out for good: etcd never accepts its id again.
func (c *Client) Remove(ctx context.Context, id cluster.MemberID) error {
	return c.change(ctx, "removing member "+id.String(), func(etcd *clientv3.Client) error {
		_, err := etcd.MemberRemove(ctx, uint64(id))
		return err
	})
}

// Update gives a member other peer URLs.
func (c *Client) Update(ctx context.Context, id cluster.MemberID, peerURLs []string) error {
	return c.change(ctx, "updating member "+id.String(), func(etcd *clientv3.Client) error {
		_, err := etcd.MemberUpdate(ctx, uint64(id), peerURLs)
		return err
	})
}

// MoveLeader hands the lead to another voter; only the leader's own endpoint
// takes it, another answers ErrNotLeader.
func (c *Client) MoveLeader(ctx context.Context, to cluster.MemberID) error {
	return c.change(ctx, "transferring leadership to member "+to.String(), func(etcd *clientv3.Client) error {
		_, err := etcd.MoveLeader(ctx, uint64(to))
		return err
	})
}

// MayMoveLeader is ErrDenied if this user may not: etcd is asked to move the lead to
// nobody, which it refuses to everyone, and to those who may not for that. Older patches
// let anybody, and a newer etcd would not: so it is asked for its users, too, which takes the
// same role in each.
func (c *Client) MayMoveLeader(ctx context.Context) error {
	err := c.MoveLeader(ctx, 1)
	if !errors.Is(err, ErrDenied) {
		err = c.change(ctx, "listing etcd's users", func(etcd *clientv3.Client) error {
			_, err := etcd.UserList(ctx)
			return err
		})
	}
	if errors.Is(err, ErrDenied) {
		return err
	}
	return nil
}

// ErrNotRoot says that etcd lets this login in, but not take snapshots or change members.
var ErrNotRoot = errors.New("the agent's etcd user lacks the root role, so it cannot take snapshots or change members; " +
	"run `quorate etcdctl user grant-role USER root` for --etcd-user, or without that flag, add a user with the certificate's common name")

// CheckRoot returns ErrNotRoot, or nil if the login has that role or etcd does not say. It asks for
// the hash of a future revision, which needs the role and costs etcd nothing.
func (c *Client) CheckRoot(ctx context.Context) error {
	err := c.change(ctx, "checking the role", func(etcd *clientv3.Client) error {
		_, err := maintenance(etcd).HashKV(ctx, &etcdserverpb.HashKVRequest{Revision: math.MaxInt64})
		return err
	})
	switch {
	case errors.Is(err, rpctypes.ErrUserEmpty):
		return refusal{ErrNotRoot, errors.New("etcd requires a login for snapshots and member changes; set --etcd-user and --etcd-password-file to a user with the root role")}
	case errors.Is(err, rpctypes.ErrPermissionDenied), errors.Is(err, rpctypes.ErrUserNotFound):
		return ErrNotRoot
	}
	return nil
}

// change makes the call. If etcd denies it for want of a token, it logs in and calls once more.
func (c *Client) change(ctx context.Context, act string, call func(*clientv3.Client) error) error {
	try := func() error {
		etcd, err := c.open(ctx)
		if err != nil {
			return err
		}
		return refine(call(etcd))
	}
	err := try()
	if errors.Is(err, ErrDenied) && c.worn.Load() {
		err = try()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", act, err)
	}
	return nil
}

func members(list []*etcdserverpb.Member) []cluster.Member {
	out := make([]cluster.Member, len(list))
	for i, m := range list {
		out[i] = cluster.Member{
			ID:         cluster.MemberID(m.ID),
			Name:       m.Name,
			PeerURLs:   m.PeerURLs,
			ClientURLs: m.ClientURLs,
			Learner:    m.IsLearner,
		}
	}
	return out
}
