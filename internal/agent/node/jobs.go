package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/failure"
)

// JobGrace is how long after its first failure a job shows at the earliest, so that quick retries
// during an election or a restart do not.
const JobGrace = 10 * time.Second

// causeLimit bounds a cause in bytes, because every report carries it.
const causeLimit = 600

// jobs are the background jobs whose last run failed.
type jobs struct {
	mu     sync.Mutex
	failed map[string]*failedJob
}

type failedJob struct {
	cluster.FailingJob
	times   int
	leading bool      // it began to fail on the leader
	until   time.Time // see ExpireJob; zero: no limit
}

// JobResult takes the result of one run of a background job, which is named by a gerund phrase. It logs
// failures as WarnOnce does. Status shows a job that has failed twice in a row, from JobGrace after the
// first failure until a nil result. Pass nil also when the job is no longer needed; the loss of
// leadership does that by itself. Retry a failed job within minutes, so that status follows a repair.
//
// A cancelled run does not count. Nor does a failure during a store outage, which status shows already.
func (n *Node) JobResult(job string, err error) {
	if err != nil && !errors.Is(err, context.Canceled) && n.Latest().storeIsDown() {
		n.WarnOnce(jobFailed, err, "name", job)
		return
	}
	n.LocalJobResult(job, err)
}

const jobFailed = "a background job failed"

// LocalJobResult is JobResult for a job that does not use the store.
func (n *Node) LocalJobResult(job string, err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	n.WarnOnce(jobFailed, err, "name", job)
	n.jobs.mu.Lock()
	defer n.jobs.mu.Unlock()
	if err == nil {
		delete(n.jobs.failed, job)
		return
	}
	j := n.jobs.failed[job]
	if j == nil {
		j = &failedJob{FailingJob: cluster.FailingJob{Name: job, Since: time.Now()}, leading: n.Latest().Report.Keeper}
		n.jobs.failed[job] = j
	}
	j.times, j.until = j.times+1, time.Time{}
	if cause := firstCause(err); !failure.Same(j.Error, cause) {
		j.Error = cause
	}
}

// ExpireJob forgets a job's failures unless it runs again within idle. It follows each result of a
// job that runs on demand, and so may never run again.
func (n *Node) ExpireJob(job string, idle time.Duration) {
	n.jobs.mu.Lock()
	defer n.jobs.mu.Unlock()
	if j := n.jobs.failed[job]; j != nil {
		j.until = time.Now().Add(idle)
	}
}

// JournalResult is JobResult for a journal entry that is written in the background. The next entry may
// be months away, so only a refusal counts: an outage would show long after its end.
func (n *Node) JournalResult(err error) {
	const job = "writing to the journal"
	if err != nil && !store.IsRefusal(err) {
		n.WarnOnce(jobFailed, err, "name", job)
		return
	}
	n.JobResult(job, err)
	n.ExpireJob(job, time.Hour)
}

// FailingJobs returns the jobs that keep failing, sorted by name.
func (n *Node) FailingJobs() (all []cluster.FailingJob) {
	leads := n.Latest().Report.Keeper
	n.jobs.mu.Lock()
	defer n.jobs.mu.Unlock()
	for name, j := range n.jobs.failed {
		switch {
		case j.leading && !leads, !j.until.IsZero() && time.Now().After(j.until):
			delete(n.jobs.failed, name)
		case j.times > 1 && time.Since(j.Since) >= JobGrace:
			all = append(all, j.FailingJob)
		}
	}
	slices.SortFunc(all, func(a, b cluster.FailingJob) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// firstCause returns the first of joined errors: a job may fail for thousands of objects at once.
func firstCause(err error) string {
	cause, _, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
	if len(cause) > causeLimit {
		cause = strings.ToValidUTF8(cause[:causeLimit/2]+" ... "+cause[len(cause)-causeLimit/2:], "")
	}
	return cause
}

// storeIsDown reports whether the leader's agent says that the store fails.
func (s *Snapshot) storeIsDown() bool {
	says := func(r cluster.Report) bool {
		return r.Keeper && (r.Care.Store != "" || r.Log != nil && r.Log.Shipping && r.Log.Unable != "" && !r.Log.Failing.IsZero())
	}
	return says(s.Report) || slices.ContainsFunc(s.Observation.Reports, says)
}
