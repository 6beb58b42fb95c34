package supervisor

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/clock"
)

// inquiry asks the local etcd for its status and for the linearizable member list. A round waits
// for it only briefly. It then goes on in the background, and a later round gets the result.
type inquiry struct {
	cancel context.CancelFunc
	done   chan struct{}

	mu    sync.Mutex
	found reply
}

// reply is what an inquiry has found so far. A zero time means that the event has not happened.
type reply struct {
	began, ended time.Time
	err          error
	denied       bool // etcd has quorum, and rejects the agent's user

	status   cluster.EtcdState // the newest
	statusAt time.Time

	members      []cluster.Member // linearizable
	listAsked    time.Time
	localMembers []cluster.Member // read only beside a slow etcd

	confirmed time.Time // when ConfirmQuorum last succeeded
}

func (r reply) succeeded() bool { return !r.ended.IsZero() && r.err == nil }

// update changes the reply, unless the inquiry has ended, and returns it.
func (q *inquiry) update(change func(*reply)) reply {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.found.ended.IsZero() {
		change(&q.found)
	}
	return q.found
}

func (q *inquiry) reply() reply { return q.update(func(*reply) {}) }

// askOwn returns what the current inquiry has found within this round's patience.
func (sv *Supervisor) askOwn(ctx context.Context) reply {
	if q := sv.inquiry; q != nil {
		if r := q.reply(); !r.ended.IsZero() && time.Since(r.ended) > node.EtcdLook { // a step has held up the loop
			sv.quorum.note(r, r.ended)
			sv.inquiry = nil
		}
	}
	if sv.inquiry == nil {
		sv.inquiry = sv.inquire(ctx)
	}
	async.Within(sv.inquiry.done, sv.quorum.patience())
	r := sv.inquiry.reply()
	if !r.ended.IsZero() {
		sv.inquiry = nil
	}
	return r
}

// AskAgain drops the inquiry that is under way. Its member list may lack a change that this agent
// has just made, and the next round would then repeat or undo that change.
func (sv *Supervisor) AskAgain() {
	if q := sv.inquiry; q != nil {
		sv.quorum.note(q.reply(), time.Now())
		q.cancel()
		sv.inquiry = nil
	}
}

func (sv *Supervisor) inquire(ctx context.Context) *inquiry {
	if sv.own == nil {
		sv.own = sv.Dial(sv.ClientURL())
	}
	limited, release := context.WithTimeout(ctx, node.EtcdPatience)
	ctx, cancel := untilExit(limited, sv.Done())
	q := &inquiry{cancel: cancel, done: make(chan struct{}), found: reply{began: time.Now()}}
	own, isSlow := sv.own, sv.quorum.isSlow()
	sv.Work.Go(func() {
		defer close(q.done)
		defer release()
		members, err := q.ask(ctx, own, isSlow)
		denied := errors.Is(err, etcd.ErrDenied) && q.reply().statusAt.IsZero() && (etcd.FromQuorum(err) || sv.confirmsSoon(ctx))
		q.update(func(r *reply) { r.members, r.err, r.denied, r.ended = members, err, denied, time.Now() })
	})
	sv.Work.Go(func() {
		for clock.Sleep(ctx, promptAnswer) == nil && sv.ConfirmQuorum(ctx) {
			q.update(func(r *reply) { r.confirmed = time.Now() })
		}
	})
	return q
}

func (sv *Supervisor) confirmsSoon(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook)
	defer cancel()
	return sv.ConfirmQuorum(ctx)
}

// listsLinearizably is the first etcd whose member list a quorum confirms. With an older one, a
// linearizable read comes first.
var listsLinearizably = cluster.Version{Major: 3, Minor: 5}

// ask returns no list and no error from a learner, and from a member without a leader.
func (q *inquiry) ask(ctx context.Context, own *etcd.Client, isSlow bool) ([]cluster.Member, error) {
	status := func(ctx context.Context) (cluster.EtcdState, error) {
		s, err := own.Status(ctx)
		if err == nil {
			q.update(func(r *reply) { r.status, r.statusAt = s, time.Now() })
		}
		return s, err
	}
	if isSlow { // this needs neither the disk nor the quorum, and has the agent's own changes
		local, _, _ := own.LocalMembers(ctx)
		q.update(func(r *reply) { r.localMembers = local })
	}
	s, err := status(ctx)
	if err != nil || s.Leader == 0 || s.Learner {
		return nil, err
	}
	q.update(func(r *reply) { r.listAsked = time.Now() })
	ctx, stop := whileLed(ctx, status)
	defer stop()
	if v, err := cluster.ParseVersion(s.Version); err == nil && v.Less(listsLinearizably) {
		if err := own.Healthy(ctx); err != nil {
			return nil, err
		}
	}
	members, _, err := own.Members(ctx)
	return members, err
}

// closeOwn ends the inquiry and the connection, and forgets what they have shown.
func (sv *Supervisor) closeOwn() {
	if sv.inquiry != nil {
		sv.inquiry.cancel()
	}
	if sv.own != nil {
		sv.own.Close()
	}
	sv.own, sv.inquiry, sv.quorum = nil, nil, quorumJudge{}
}
