package supervisor

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// This file judges whether the local etcd has quorum. It goes by progress: a linearizable read that
// completes, however late, or a commit in the local Raft log. A time limit alone decides nothing.

const (
	// promptAnswer is how long a healthy etcd needs at most. A slow one must stay below it for a while.
	promptAnswer = 500 * time.Millisecond
	// deniedFor is how long it counts that etcd has rejected the agent's user.
	deniedFor = 5 * time.Second
)

// ConfirmQuorum reports that the local etcd has shown a quorum since the call began. It keeps
// trying until ctx ends, except at a learner. It needs no login, and any goroutine may call it.
func (sv *Supervisor) ConfirmQuorum(ctx context.Context) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan bool, 2)
	go func() { results <- sv.awaitRead(ctx) }()
	go func() { results <- sv.awaitCommit(ctx) }()
	return <-results
}

func (sv *Supervisor) awaitRead(ctx context.Context) bool {
	c := sv.Connect(sv.ClientURL()).WithoutLogin()
	defer c.Close()
	for {
		err := c.Healthy(ctx)
		if err == nil || errors.Is(err, etcd.ErrLearner) || clock.Sleep(ctx, promptAnswer) != nil {
			return err == nil
		}
	}
}

// awaitCommit waits until an entry is committed that the log did not have yet. It first lets the
// messages arrive that a lost leader had already sent.
func (sv *Supervisor) awaitCommit(ctx context.Context) bool {
	var first cluster.Disk
	for clock.Sleep(ctx, promptAnswer) == nil {
		d := sv.Latest().Observation.Disk
		switch {
		case !sv.disks.Refresh(&d):
		case d.MemberID != first.MemberID || d.ClusterID != first.ClusterID:
			first = d
		case d.Commit > first.Index:
			return true
		}
	}
	return false
}

// quorumJudge turns the inquiries of one etcd process into its state. The zero value knows nothing.
type quorumJudge struct {
	status    cluster.EtcdState
	statusAt  time.Time
	confirmed time.Time // when a quorum was last seen although a request was late
	// slowSince is zero unless etcd is slow. promptSince is when its latest run of prompt answers began.
	slowSince, promptSince time.Time

	listedAt   time.Time // when the last linearizable member list was asked for
	listedTerm uint64

	deniedAt        time.Time
	deniedAsLearner bool // a voter rejected the user, which was asked because this member is a learner
}

// verdict is what a round knows of the local etcd.
type verdict struct {
	state   cluster.Fact[cluster.EtcdState]
	members []cluster.Member // nil: unknown
	// membersAsked is when a quorum was last asked to confirm the member list.
	membersAsked time.Time
}

// judge takes in what the current inquiry has found so far.
func (j *quorumJudge) judge(r reply, now time.Time) verdict {
	j.note(r, now)
	s, v := j.status, verdict{}
	within := func(t time.Time, d time.Duration) bool { return now.Sub(t) < d }
	lives := within(j.confirmed, plan.SlowPatience)
	if !lives {
		j.slowSince = time.Time{}
	}
	switch {
	case r.denied, within(j.deniedAt, deniedFor) && !lives:
		s = cluster.EtcdState{Denied: true, Learner: j.deniedAsLearner}
	case lives && within(j.deniedAt, 2*plan.SlowPatience):
		s = cluster.EtcdState{Denied: true, Learner: j.deniedAsLearner}
		j.noteLate(now)
	case r.succeeded():
		s.Healthy, v.members = s.Leader != 0, r.members
	case lives && s.Leader != 0 && within(j.statusAt, plan.SlowPatience):
		s.Healthy = true
		j.noteLate(now)
		if s.Term == j.listedTerm { // else another leader may have changed the list
			v.members = r.localMembers
		}
	case r.statusAt.IsZero() || !within(r.statusAt, 2*node.EtcdLook):
		return v
	}
	s.Slow = j.isSlow() && s.HasQuorum()
	v.state, v.membersAsked = cluster.Known(s), j.listedAt
	return v
}

func (j *quorumJudge) note(r reply, now time.Time) {
	if !r.statusAt.IsZero() {
		j.status, j.statusAt, j.deniedAt = r.status, r.statusAt, time.Time{}
	}
	if r.denied {
		j.deniedAt, j.deniedAsLearner = r.ended, errors.Is(r.err, etcd.ErrLearner)
	}
	if r.ended.IsZero() || r.err != nil && now.Sub(r.began) >= node.EtcdLook || j.isSlow() {
		if r.confirmed.After(j.confirmed) {
			j.confirmed = r.confirmed
		}
	}
	if r.members != nil {
		j.listedAt, j.listedTerm = r.listAsked, r.status.Term
	}
	switch answered := r.denied || r.succeeded() && r.status.Leader != 0; {
	case r.members != nil && r.ended.Sub(r.listAsked) > node.EtcdLook, answered && j.isSlow() && r.ended.Sub(r.began) > promptAnswer:
		j.confirmed = r.ended
		j.noteLate(r.ended)
	case answered && j.isSlow():
		j.confirmed = r.ended
		j.notePrompt(r.ended)
	}
}

func (j *quorumJudge) isSlow() bool { return !j.slowSince.IsZero() }

func (j *quorumJudge) noteLate(now time.Time) {
	if j.promptSince = (time.Time{}); !j.isSlow() {
		j.slowSince = now
	}
}

// notePrompt ends the slowness once etcd has been prompt for half as long as it was slow, or for
// plan.SlowPatience. A hiccup then passes at once, and one lucky answer on a slow disk changes nothing.
func (j *quorumJudge) notePrompt(now time.Time) {
	j.promptSince = cmp.Or(j.promptSince, now)
	if now.Sub(j.promptSince) >= min((j.promptSince.Sub(j.slowSince)-node.EtcdLook)/2, plan.SlowPatience) {
		j.slowSince = time.Time{}
	}
}

// patience is how long a round waits for an inquiry. Beside a slow etcd the rounds keep their pace,
// so that the node's reports stay fresh.
func (j *quorumJudge) patience() time.Duration {
	if j.isSlow() {
		return promptAnswer
	}
	return node.EtcdLook
}
