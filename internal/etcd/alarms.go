package etcd

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/cluster"
)

// alarms finds the alarms in what a member's status lists as its errors: each
// etcd line prints them a little differently, with one blank or two.
func alarms(errs []string) []cluster.Alarm {
	var out []cluster.Alarm
	for _, e := range errs {
		var a cluster.Alarm
		for _, field := range strings.Fields(e) {
			key, value, _ := strings.Cut(field, ":")
			switch key {
			case "memberID":
				id, _ := strconv.ParseUint(value, 10, 64)
				a.Member = cluster.MemberID(id)
			case "alarm":
				a.Kind = cluster.AlarmKind(value)
			}
		}
		if a.Kind != "" {
			out = append(out, a)
		}
	}
	return out
}

// Disarm takes an alarm back, for all members.
func (c *Client) Disarm(ctx context.Context, a cluster.Alarm) error {
	return c.change(ctx, "disarming "+string(a.Kind)+" of member "+a.Member.String(), func(etcd *clientv3.Client) error {
		kind := etcdserverpb.AlarmType(etcdserverpb.AlarmType_value[string(a.Kind)])
		// The client's own AlarmDisarm dials, and without a member disarms all.
		_, err := maintenance(etcd).Alarm(ctx, &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_DEACTIVATE, MemberID: uint64(a.Member), Alarm: kind})
		return err
	})
}

// Compact forgets what was overwritten or deleted up to a revision, and returns
// when this member has done it, with the revision that the cluster has come to. Of one
// that is compacted already it returns that.
func (c *Client) Compact(ctx context.Context, rev int64) (head int64, err error) {
	head = rev
	err = c.change(ctx, "compacting to revision "+strconv.FormatInt(rev, 10), func(etcd *clientv3.Client) error {
		r, err := etcd.Compact(ctx, rev, clientv3.WithCompactPhysical())
		switch {
		case errors.Is(refine(err), ErrCompacted):
			if now, err := etcd.Get(ctx, "\x00", clientv3.WithCountOnly()); err == nil {
				head = now.Header.Revision
			}
			return nil
		case err == nil && r.Header != nil:
			head = max(rev, r.Header.Revision)
		}
		return err
	})
	return head, err
}
