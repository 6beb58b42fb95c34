package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

var errBroken = errors.New("broken")

type taskFunc func(context.Context) error

func (f taskFunc) Run(ctx context.Context, _ *Snapshot) error { return f(ctx) }

// jobRig is a leader with one job, which polls every second.
type jobRig struct {
	*Node
	t     *testing.T
	began time.Time
	stop  func() // ends the agent, and waits for RunJobs

	mu     sync.Mutex
	log    strings.Builder
	work   taskFunc
	runs   []time.Duration // when each began
	states int
}

func withJob(t *testing.T, job Job, work taskFunc, test func(*jobRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &jobRig{t: t, began: time.Now(), work: work}
		r.Node = New(Config{Log: slog.New(slog.NewTextHandler(&r.log, nil))})
		r.leads(true)
		job.Name, job.While, job.Pause, job.New = "testing", IsLeader, time.Second, r.newTask
		ctx, cancel := context.WithCancel(t.Context())
		r.Work.Go(func() { r.RunJobs(ctx, job) })
		r.stop = func() { cancel(); r.Work.Wait() }
		defer r.stop()
		r.pass(time.Second / 2) // so that the test acts between the polls
		test(r)
	})
}

func (r *jobRig) newTask() Task {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.states++
	return taskFunc(func(ctx context.Context) error {
		r.mu.Lock()
		r.runs = append(r.runs, time.Since(r.began))
		work := r.work
		r.mu.Unlock()
		return work(ctx)
	})
}

func returns(err error) taskFunc { return func(context.Context) error { return err } }

func (r *jobRig) does(work taskFunc) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.work = work
}

func (r *jobRig) leads(yes bool) { r.Publish(&Snapshot{Report: cluster.Report{Keeper: yes}}) }

func (r *jobRig) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (r *jobRig) ran(want string, states int) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if got := fmt.Sprint(r.runs); got != want || r.states != states {
		r.t.Errorf("ran at %s with %d states, want %s with %d", got, r.states, want, states)
	}
}

func (r *jobRig) shows(story string, want bool) {
	r.t.Helper()
	if got := r.FailingJobs(); (len(got) > 0) != want {
		r.t.Errorf("%s: status shows %v", story, got)
	}
}

func TestJobGetsNewStateWithItsCondition(t *testing.T) {
	idlePolls := 0
	job := Job{Otherwise: func(context.Context, *Snapshot) { idlePolls++ }}
	withJob(t, job, returns(nil), func(r *jobRig) {
		r.pass(time.Second)
		r.leads(false)
		r.pass(3 * time.Second)
		r.leads(true)
		r.pass(2 * time.Second)
		r.ran("[0s 1s 5s 6s]", 2)
	})
	if idlePolls != 3 {
		t.Errorf("Otherwise was called %d times", idlePolls)
	}
}

func TestJobPausesAreAligned(t *testing.T) {
	slow := func(context.Context) error { time.Sleep(100 * time.Millisecond); return nil }
	withJob(t, Job{}, slow, func(r *jobRig) {
		r.pass(2 * time.Second)
		r.ran("[0s 1s 2s]", 1)
	})
}

func TestJobBacksOff(t *testing.T) {
	job := Job{Retry: Retry{First: 2 * time.Second, Longest: 5 * time.Second}, RetryRefused: RetryEvery(20 * time.Second)}
	for name, row := range map[string]struct {
		results []error // the last one repeats
		want    string
	}{
		"up to the limit":           {[]error{errBroken}, "[0s 2s 6s 11s 16s 21s]"},
		"a success starts anew":     {[]error{errBroken, errBroken, nil, errBroken}, "[0s 2s 6s 7s 9s 13s 18s]"},
		"no attempt is no success":  {[]error{errBroken, ErrNotDue, errBroken}, "[0s 2s 3s 7s 12s 17s]"},
		"a refusal has a long wait": {[]error{fs.ErrPermission}, "[0s 20s]"},
	} {
		t.Run(name, func(t *testing.T) {
			runs := 0
			next := func(context.Context) error { runs++; return row.results[min(runs, len(row.results))-1] }
			withJob(t, job, next, func(r *jobRig) {
				r.pass(21 * time.Second)
				r.ran(row.want, 1)
			})
		})
	}
}

func TestNewLeadershipEndsTheBackoff(t *testing.T) {
	withJob(t, Job{Retry: RetryEvery(time.Hour)}, returns(errBroken), func(r *jobRig) {
		r.leads(false)
		r.pass(time.Second)
		r.leads(true)
		r.pass(time.Minute)
		r.ran("[0s 2s]", 2)
	})
}

func TestStatusShowsAFailingJob(t *testing.T) {
	withJob(t, Job{}, returns(errBroken), func(r *jobRig) {
		r.shows("at once", false)
		r.pass(JobGrace)
		r.shows("after the grace", true)
		r.does(returns(ErrNotDue))
		r.pass(time.Minute)
		r.shows("without another attempt", true)
		r.does(returns(nil))
		r.pass(time.Second)
		r.shows("after a success", false)
	})
}

func TestLogOnlyJob(t *testing.T) {
	withJob(t, Job{LogOnly: true}, returns(errBroken), func(r *jobRig) {
		r.pass(time.Minute)
		r.shows("after a minute", false)
		r.stop()
		if got := r.log.String(); strings.Count(got, "name=testing error=broken") != 1 {
			r.t.Errorf("the log has:\n%s", got)
		}
	})
}

// FailingJobs forgets only those failures that began on the leader.
func TestFailureEndsWithTheCondition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, holds := New(Config{}), true
		r := n.NewRunner(Job{Name: "testing", While: func(*Snapshot) bool { return holds }, Pause: time.Second,
			New: Reuse(returns(errBroken)), Retry: RetryEvery(time.Minute)})
		r.Poll(t.Context())
		time.Sleep(time.Minute)
		r.Poll(t.Context())
		before := n.FailingJobs()
		holds = false
		r.Poll(t.Context())
		if after := n.FailingJobs(); len(before) != 1 || len(after) != 0 {
			t.Errorf("status shows %v, and then %v", before, after)
		}
	})
}

func TestJobStopsWithItsConditionOrOutlastsIt(t *testing.T) {
	for stops, want := range map[bool]time.Duration{true: time.Second, false: time.Hour} {
		var took time.Duration
		var beyond error
		long := func(ctx context.Context) error {
			began := time.Now()
			select {
			case <-ctx.Done():
			case <-time.After(time.Hour):
			}
			took, beyond = time.Since(began), BeyondCondition(ctx).Err()
			return errBroken
		}
		withJob(t, Job{Stops: stops}, long, func(r *jobRig) {
			r.leads(false)
			r.pass(2 * time.Hour)
			r.stop()
			if logged := r.log.Len() > 0; took != want || beyond != nil || logged == stops {
				r.t.Errorf("stops %t: ran for %s, the outer context has %v, and the log has %q", stops, took, beyond, &r.log)
			}
		})
	}
}

func TestRunJobsWaitsForARun(t *testing.T) {
	for _, stops := range []bool{false, true} {
		ended := false
		slowToEnd := func(ctx context.Context) error {
			<-BeyondCondition(ctx).Done()
			time.Sleep(time.Minute)
			ended = true
			return errBroken
		}
		withJob(t, Job{Stops: stops}, slowToEnd, func(r *jobRig) {
			r.stop()
			if !ended || r.log.Len() > 0 {
				r.t.Errorf("stops %t: ended %t, and the log has %q", stops, ended, &r.log)
			}
		})
	}
}

func TestIncompleteJobPanics(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a job without a pause would spin")
		}
	}()
	New(Config{}).NewRunner(Job{Name: "testing", While: IsLeader, New: Reuse(returns(nil))})
}

func TestBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Backoff
		is := func(story string, waits, due bool) {
			t.Helper()
			if b.Waits() != waits || b.IsDue() != due || b.Until().IsZero() != (!waits && !due) {
				t.Errorf("%s: waits %t, due %t, until %s", story, b.Waits(), b.IsDue(), b.Until())
			}
		}
		is("at first", false, false)
		b.Note(errBroken, RetryEvery(time.Minute))
		is("after a failure", true, false)
		time.Sleep(time.Minute)
		is("after the pause", false, true)
		b.Note(nil, RetryEvery(time.Minute))
		is("after a success", false, false)
	})
}
