package cluster

import "time"

// FailingJob is a background job of an agent that keeps failing.
type FailingJob struct {
	Name  string    `json:"name"`  // such as "deleting old backups"
	Since time.Time `json:"since"` // the first of the consecutive failures
	Error string    `json:"error"` // the cause of the last one
}
