package node

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Job is background work in a store that is repeated while a condition holds, usually leadership.
// Name, While, Pause and New are required.
type Job struct {
	// Name is a gerund phrase. Unless LogOnly is set, it is a metric label value, and must not change once released.
	Name string
	// While is the condition. With Stops, it is also called on another goroutine during a run.
	While func(*Snapshot) bool
	// Pause is the time between two polls of the condition. It is aligned; see clock.Pause.
	Pause time.Duration
	// New makes the job's state, each time that a poll finds that the condition has started to hold.
	New func() Task
	// Otherwise is called at each poll at which the condition does not hold. It withdraws what the
	// job has published outside its Task, such as a notice.
	Otherwise func(context.Context, *Snapshot)

	// Retry is the pause after a failed run. Without it, the job runs again at the next poll.
	Retry Retry
	// RetryRefused replaces Retry, if it is set, after the store has refused a request.
	RetryRefused Retry

	// Stops cancels a run within one Pause after the condition ends. Without it, the run goes on to its end.
	Stops bool
	// LogOnly keeps failures out of status. Say why where you set it.
	LogOnly bool
}

// Task is the state of a job. Only the job's goroutine uses it.
type Task interface {
	// Run is called at each poll at which the condition holds, except during the pause after a failure.
	// A nil result ends a failure, and ErrNotDue leaves it standing.
	Run(context.Context, *Snapshot) error
}

// ErrNotDue is the result of a run that has attempted nothing.
var ErrNotDue = errors.New("the job is not due")

// IsLeader is the condition of most jobs: this node is the leader's agent.
func IsLeader(s *Snapshot) bool { return s.Report.Keeper }

// Reuse is Job.New for a task whose state stays true while another node leads.
func Reuse(t Task) func() Task { return func() Task { return t } }

// RunJobs runs each job on its own goroutine. It returns when ctx and all runs have ended.
func (n *Node) RunJobs(ctx context.Context, jobs ...Job) {
	var running sync.WaitGroup
	defer running.Wait()
	for _, job := range jobs {
		running.Go(func() {
			for r := n.NewRunner(job); ctx.Err() == nil; clock.Pause(ctx, job.Pause) {
				r.Poll(ctx)
			}
		})
	}
}

// Runner runs one job, for one goroutine.
type Runner struct {
	node    *Node
	job     Job
	task    Task // nil: the condition did not hold at the last poll
	backoff Backoff
}

// NewRunner returns a runner that has not polled yet. It panics if the job lacks a required field.
func (n *Node) NewRunner(job Job) *Runner {
	isComplete := job.Name != "" && job.While != nil && job.Pause > 0 && job.New != nil
	if !isComplete {
		panic("node: a job needs Name, While, Pause and New: " + job.Name)
	}
	return &Runner{node: n, job: job}
}

// Poll checks the condition once. If it holds, Poll runs the task and reports the result.
func (r *Runner) Poll(ctx context.Context) {
	s := r.node.Latest()
	if !r.job.While(s) {
		r.idle(ctx, s)
		return
	}
	if r.task == nil {
		r.task, r.backoff = r.job.New(), Backoff{}
	}
	if r.backoff.Waits() {
		return
	}
	cancelled, err := r.run(ctx, s)
	if cancelled || errors.Is(err, ErrNotDue) {
		return
	}
	r.report(err)
	r.backoff.Note(err, r.retryAfter(err))
}

// idle drops the task, and with it the job's failure: no run would ever end that.
func (r *Runner) idle(ctx context.Context, s *Snapshot) {
	if r.task != nil {
		r.task = nil
		r.report(nil)
	}
	if r.job.Otherwise != nil {
		r.job.Otherwise(ctx, s)
	}
}

// run also reports whether the context ended during the run. The result then says nothing about the job.
func (r *Runner) run(ctx context.Context, s *Snapshot) (cancelled bool, err error) {
	if r.job.Stops {
		var stop func()
		ctx, stop = r.whileConditionHolds(ctx)
		defer stop()
	}
	err = r.task.Run(ctx, s)
	return ctx.Err() != nil, err
}

// whileConditionHolds returns a context that ends with the condition. stop ends it too, and waits for its goroutine.
func (r *Runner) whileConditionHolds(parent context.Context) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancel(context.WithValue(parent, parentKey{}, parent))
	var watcher sync.WaitGroup
	watcher.Go(func() {
		defer cancel()
		for clock.Pause(ctx, r.job.Pause) == nil && r.job.While(r.node.Latest()) {
		}
	})
	return ctx, func() {
		cancel()
		watcher.Wait()
	}
}

type parentKey struct{}

// BeyondCondition returns, for the context of a run, one that ends only with the agent.
// A job that stops with its condition uses it to record what it has already done.
func BeyondCondition(ctx context.Context) context.Context {
	if parent, stops := ctx.Value(parentKey{}).(context.Context); stops {
		return parent
	}
	return ctx
}

func (r *Runner) report(err error) {
	if r.job.LogOnly {
		r.node.WarnOnce(jobFailed, err, "name", r.job.Name)
		return
	}
	r.node.JobResult(r.job.Name, err)
}

func (r *Runner) retryAfter(err error) Retry {
	if r.job.RetryRefused != (Retry{}) && store.IsRefusal(err) {
		return r.job.RetryRefused
	}
	return r.job.Retry
}
