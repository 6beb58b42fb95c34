package kubedata

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Routine names a kind of deletion that clusters and their tools make all the time.
type Routine string

// The values are part of the JSON.
const (
	Finished    Routine = "finished" // a Job or a Pod
	Hook        Routine = "hook"     // of Helm or Argo CD
	HelmHistory Routine = "helm_history"
)

// routineOf judges a deletion by the object's last value. findUninstalls and findReplacedHooks add more.
func routineOf(n Name, h header, value []byte) Routine {
	var pod struct{ Status struct{ Phase string } }
	switch {
	case holdsData(n):
	case h.Hook != "" && (n.Path == "jobs" || n.Path == "pods" || goesAfterItsRun(value)):
		return Hook
	case n.Path == "jobs":
		if _, is := jobOf(value).finished(); is {
			return Finished
		}
	case n.Path == "pods" && !isTerminating(value) && readInto(value, &pod) == nil: // a deletion ends any Pod
		if pod.Status.Phase == "Succeeded" || pod.Status.Phase == "Failed" {
			return Finished
		}
	}
	return ""
}

// goesAfterItsRun tells a hook from one that stays, such as a Secret with a generated key.
func goesAfterItsRun(value []byte) bool {
	o, _ := metadataOf(value) // its header was read
	policy := strings.ToLower(o.Annotations[helmHook+"-delete-policy"] + o.Annotations[argoHook+"-delete-policy"])
	return strings.Contains(policy, "succeeded")
}

// findReplacedHooks marks the hooks that were deleted to make way for their next run.
func (ds *deletions) findReplacedHooks() {
	for _, run := range ds.helm.hooks {
		for _, d := range ds.of[run.Name] {
			wentJustBefore := comparePoints(d.ended, run.at) < 0 && run.at.Time.Sub(d.ended.Time) < cascadeLasts
			if d.Hook != "" && wentJustBefore && !holdsData(d.Name) {
				d.routine = Hook
			}
		}
	}
}

// holdsData reports that deleting the object may delete a volume. That is never routine.
func holdsData(n Name) bool { return n.Path == claims || n.isContainer() }

type condition struct {
	Type, Status       string
	LastTransitionTime time.Time
}

type job struct {
	Spec   struct{ TTLSecondsAfterFinished *int32 }
	Status struct{ Conditions []condition }
}

func jobOf(value []byte) (j job) {
	_ = readInto(value, &j) // one that cannot be read counts as running
	return j
}

func (j job) finished() (at time.Time, is bool) {
	end, is := cluster.First(j.Status.Conditions, func(c condition) bool { return (c.Type == "Complete" || c.Type == "Failed") && c.Status == "True" })
	return end.LastTransitionTime, is
}

func (j job) hasFailed() bool {
	return slices.ContainsFunc(j.Status.Conditions, func(c condition) bool {
		return (c.Type == "Failed" || c.Type == "FailureTarget") && c.Status == "True"
	})
}

// hasExpired reports whether Kubernetes would delete the Job at once.
func (j job) hasExpired(now time.Time) bool {
	at, isFinished := j.finished()
	ttl := j.Spec.TTLSecondsAfterFinished
	return isFinished && ttl != nil && now.Sub(at) >= time.Duration(*ttl)*time.Second
}
