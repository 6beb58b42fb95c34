package agent

import (
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// outsideJobIdle is several times the longest pause of a job that reports through Agent.JobResult.
const outsideJobIdle = 5 * time.Minute

// JobResult is node.Node.LocalJobResult for a job outside the agent, which may stop running without notice.
func (a *Agent) JobResult(job string, err error) {
	a.node.LocalJobResult(job, err)
	a.node.ExpireJob(job, outsideJobIdle)
}

// storeError returns plan.Observation.StoreError. With a quorum, the leader's agent reports the store.
func (a *Agent) storeError(o plan.Observation) string {
	if plan.Led(o) || o.Etcd.Value().HasQuorum() {
		return ""
	}
	why, _ := a.book.Trouble()
	return why
}
