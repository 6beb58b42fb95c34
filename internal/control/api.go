package control

import (
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/status"
)

// The answer to GET /v1/status.
type (
	Status = status.Status
	Node   = status.Node
)

// The states of a Status.
const (
	Healthy  = status.Healthy
	Degraded = status.Degraded
	NoQuorum = status.NoQuorum
)

// Explanation is what a node would do now, and why not something else
// (GET /v1/explain).
type Explanation struct {
	Decision     plan.Decision      `json:"decision"`
	Line         string             `json:"line"` // the decision as people read it
	Alternatives []plan.Alternative `json:"alternatives"`
	Observation  plan.Observation   `json:"observation"`
}

// Restorable is what a recovery would find in the store (GET /v1/restorable). See archive.Ranges.
type Restorable struct {
	Snapshots []cluster.Backup `json:"snapshots"`
	Gaps      []cluster.LogGap `json:"log_gaps,omitempty"`
}

// PauseRequest asks for the maintenance lock (POST /v1/pause).
type PauseRequest struct {
	For    time.Duration `json:"for"` // nanoseconds
	Reason string        `json:"reason"`
	Holder string        `json:"holder"`
}

// ResumeRequest releases the maintenance lock (POST /v1/resume): its holder's, or by
// force anybody's.
type ResumeRequest struct {
	Holder string `json:"holder"`
	Force  bool   `json:"force,omitempty"`
}

// longestPause bounds a pause: one that is forgotten must end by itself.
const longestPause = 7 * 24 * time.Hour

// CheckPause says all that is wrong with a pause that somebody asks for.
func CheckPause(length time.Duration, reason string) error {
	var errs []error
	if length < time.Second || length > longestPause {
		errs = append(errs, fmt.Errorf("for: %s: want a time between 1s and %s", length, longestPause))
	}
	if strings.TrimSpace(reason) == "" {
		errs = append(errs, errors.New("reason: not given: other operators see it while maintenance is paused"))
	}
	return errors.Join(append(errs, CheckReason(reason))...)
}

// longestReason is in bytes: a reason is shown with every decision.
const longestReason = 500

// CheckReason says what keeps a reason from being shown: it is one line on many
// terminals, and must not look like more, nor command them.
func CheckReason(reason string) error { return checkLines("reason", reason) }

func checkLines(key string, texts ...string) error {
	for _, text := range texts {
		switch {
		case len(text) > longestReason:
			return fmt.Errorf("%s: %d bytes: want %d at most", key, len(text), longestReason)
		case !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }):
			return fmt.Errorf("%s: want one line of text, without control characters", key)
		}
	}
	return nil
}

// checkNames applies the same rule to the names in a request: they are stored and shown too.
func checkNames(q any) error {
	switch q := q.(type) {
	case PauseRequest:
		return checkLines("holder", q.Holder)
	case ResumeRequest:
		return checkLines("holder", q.Holder)
	case RecoverRequest:
		return errors.Join(checkLines("by", q.By), checkLines("lost", q.Lost...), checkLines("give_up", q.GiveUp...))
	case TakeoverRequest:
		return checkNames(q.RecoverRequest)
	case ReleaseRequest:
		return checkLines("by", q.By)
	case SwapRequest:
		return checkLines("by", q.By)
	case ClaimRequest:
		return checkLines("lost", q.Lost...)
	case AcknowledgeRequest:
		return checkLines("by", q.By)
	case LeaveRequest:
		return checkLines("by", q.By)
	case RollRequest:
		return checkLines("by", q.By)
	case RewindRequest:
		return checkLines("by", q.By)
	case PrefixRequest:
		return checkLines("by", q.By)
	}
	return nil
}

// RecoverRequest is the operator's word (POST /v1/recover).
type RecoverRequest struct {
	Lost   []string `json:"lost,omitempty"` // members whose disks never come back: names, or the peer URL of one without a name
	Empty  bool     `json:"empty,omitempty"`
	GiveUp []string `json:"give_up,omitempty"` // nodes whose disks hold data that an empty cluster passes over
	Backup string   `json:"backup,omitempty"`  // key of the one to restore, if no disk survives; else the newest good one
	NoLog  bool     `json:"no_log,omitempty"`  // restore it as it is, without the log behind it
	Reason string   `json:"reason,omitempty"`
	By     string   `json:"by,omitempty"`
	// OverrideVeto ends the epoch even if its members answer through the store.
	OverrideVeto bool `json:"override_veto,omitempty"`
	// StartCopies starts etcd on copied disks that wait for the store, and ends no epoch. Lost names every voter.
	StartCopies bool `json:"start_copies,omitempty"`
	// BeforeEntry is the index of an entry on which etcd crashes. The cluster continues from before it.
	BeforeEntry uint64 `json:"before_entry,omitempty"`
}

// HoldRequest is the leader's agent asking another to hold back what clients
// propose to its etcd (POST /v1/hold), while Leader leads and about to hand over.
// It is answered once nothing is under way there; the hold ends by itself.
type HoldRequest struct {
	Leader cluster.MemberID `json:"leader"`
	// Ready only asks to get ready for it, which takes a stock etcd's agent longer
	// than clients are to wait.
	Ready bool `json:"ready,omitempty"`
	// Attempt is one that the leader's agent makes to hand over; Open ends what was held
	// for it, before the lead has moved: it does not, for now.
	Attempt string `json:"attempt,omitempty"`
	Open    bool   `json:"open,omitempty"`
}

// LeaveRequest asks this node to leave the cluster for good, or to come back.
type LeaveRequest struct {
	Undo bool   `json:"undo,omitempty"`
	By   string `json:"by,omitempty"`
}

// BackupRequest asks for a backup (POST /v1/backup). Here says that this very
// node takes it; otherwise the keeper chooses who. PassedOn says that an agent
// takes the asked one for the keeper: it passes the request on no more (ErrMoved).
type BackupRequest struct {
	Here     bool `json:"here,omitempty"`
	PassedOn bool `json:"passed_on,omitempty"`
	// Keep names the snapshot.
	Keep string `json:"keep,omitempty"`
}

// Error is the body of every answer that is not 2xx.
type Error struct {
	Message string              `json:"message"`
	Kind    cluster.FailureKind `json:"kind"`
}
