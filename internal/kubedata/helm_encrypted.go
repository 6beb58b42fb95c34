package kubedata

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// helmStep is the most that Helm usually takes from writing a record to its next request.
const helmStep = 10 * time.Second

// sequel is the first thing that Helm did after it wrote a record.
type sequel int

const (
	noSequel sequel = iota
	deletesObject
	runsDeleteHook
	runsOtherHook
)

// inferStatuses finds the marks of an uninstall among encrypted records.
//
// Helm creates a record, writes it before each hook, and writes the outcome. An uninstall writes it
// before each pre-delete hook, before it deletes the objects, and before each post-delete hook.
func (r releaseLog) inferStatuses() {
	sequels := make([]sequel, len(r.changes))
	for i := range r.changes {
		sequels[i] = r.sequelOf(i)
	}
	for i, c := range r.changes {
		const firstAfterOutcome = 3
		if sequels[i] != deletesObject || c.version < firstAfterOutcome {
			continue
		}
		first, end := i, i+1
		for first > 0 && sequels[first-1] == runsDeleteHook {
			first--
		}
		for end < len(r.changes) && sequels[end] == runsDeleteHook {
			end++
		}
		isPurged := end < len(r.changes) && r.changes[end].version == 0
		if r.changes[first].version < firstAfterOutcome || !isPurged && r.mayBeOutcome(i, sequels) {
			continue
		}
		for j := first; j < end; j++ {
			r.changes[j].status = uninstalling
		}
		if end < len(r.changes) && r.changes[end].record == c.record && r.changes[end].isEncryptedUpdate() {
			r.changes[end].status = uninstalled
		}
	}
}

func (c recordChange) isEncryptedUpdate() bool { return c.opaque && !c.putBack && c.version > 1 }

// mayBeOutcome reports that only hooks have run since a change's record was created.
func (r releaseLog) mayBeOutcome(i int, sequels []sequel) bool {
	for j, earlier := range slices.Backward(r.changes[:i]) {
		isHook := sequels[j] == runsDeleteHook || sequels[j] == runsOtherHook
		if earlier.record == r.changes[i].record && !isHook {
			return earlier.version == 1 && !earlier.putBack && r.changes[i].at.Time.Sub(earlier.at.Time) < uninstallLasts
		}
	}
	return false
}

func (r releaseLog) sequelOf(i int) (first sequel) {
	c, end := r.changes[i], cluster.Point{}
	if !c.isEncryptedUpdate() {
		return noSequel
	}
	if i+1 < len(r.changes) {
		end = r.changes[i+1].at
	}
	consider := func(at cluster.Point, s sequel) {
		if isBetween(at, c.at, end) && at.Time.Sub(c.at.Time) < helmStep {
			first, end = s, at
		}
	}
	// A key rotation writes the record too, and an encrypted object may be of anything else.
	isPurged := i+1 < len(r.changes) && r.changes[i+1].version == 0
	for _, d := range r.members {
		if !d.Opaque || isPurged {
			consider(d.first(), deletesObject)
		}
	}
	for _, h := range r.helm.hooks {
		switch {
		case h.Namespace != "" && h.Namespace != r.release.Namespace:
		case h.onDelete:
			consider(h.at, runsDeleteHook)
		default:
			consider(h.at, runsOtherHook)
		}
	}
	return first
}
