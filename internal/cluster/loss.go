package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Loss describes quarantined data with writes that a later epoch or history lacks.
type Loss struct {
	Node string `json:"node"`
	Path string `json:"path"` // of the data on that node
	// InStore says that the writes are in a store. Path is its URL, or an abandoned history as --at names it.
	InStore bool `json:"in_store,omitempty"`
	// Epoch is that of the data, and MissingIn the epoch that lacks the writes.
	Epoch     Epoch `json:"epoch"`
	MissingIn Epoch `json:"missing_in"`
	// EpochNonce is that of Epoch's bootstrap record, for an abandoned history. Empty: not known.
	EpochNonce string `json:"epoch_nonce,omitempty"`
	// Every lost revision lies between these two. Both are 0 if only leases or users changed, and
	// LastRevision is 0 if the database cannot be read.
	FirstRevision int64 `json:"first_revision"`
	LastRevision  int64 `json:"last_revision"`
	// ByOwner says that whoever runs etcd has replaced its data, as seen by an agent with --backup-only.
	ByOwner bool `json:"by_owner,omitempty"`
	// Cause is set with ByOwner, except by 0.3.0.
	Cause LossCause `json:"cause,omitempty"`
	// EmptyAt is when etcd started empty, if that is the cause. Last is the state before the loss, once
	// an agent has read it. Releases up to 0.4.0 record neither.
	EmptyAt time.Time `json:"empty_at,omitzero"`
	Last    LastState `json:"last_state,omitzero"`
	// RestoredAt is when a restore by etcd's owner was seen. A loss of etcd's data gets it too, if the
	// restore came before the first snapshot of the empty etcd, and so has no loss of its own.
	RestoredAt time.Time `json:"restored_at,omitzero"`
	// Uncertain says that the point where the two diverged is unknown, so nothing may be lost.
	Uncertain      bool      `json:"uncertain,omitempty"`
	At             time.Time `json:"at"`
	AcknowledgedBy string    `json:"acknowledged_by,omitempty"`
	AcknowledgedAt time.Time `json:"acknowledged_at,omitzero"`
	Salvage        Salvage   `json:"salvage,omitzero"`
}

// LastState describes the end of a stored history.
type LastState struct {
	Keys     int64     `json:"keys"`
	Revision int64     `json:"revision"`
	At       time.Time `json:"at"`
}

// LossCause says how an etcd that someone else runs came to have other data.
type LossCause string

// The causes.
const (
	CauseRestore  LossCause = "restore"   // its owner has restored a snapshot, or brought back the whole of an earlier history
	CauseDataLost LossCause = "data_lost" // it has started empty, or from a reverted disk
)

// LostData returns the unacknowledged loss of etcd's data that names the last good backup. That is the
// oldest, unless the owner has restored etcd since, and it has then lost its data again. all is oldest first.
func LostData(all []Loss) (lost Loss, found bool) {
	restored := false
	for _, l := range OpenLosses(all) {
		switch {
		case l.Cause == CauseRestore:
			restored = true
		case l.Cause == CauseDataLost && (!found || restored):
			lost, found, restored = l, true, !l.RestoredAt.IsZero()
		}
	}
	return lost, found
}

// RestoredSince reports that etcd's owner has restored it after that loss.
func RestoredSince(all []Loss, lost Loss) bool {
	isLaterRestore := func(l Loss) bool { return l.Cause == CauseRestore && l.At.After(lost.At) }
	return !lost.RestoredAt.IsZero() || slices.ContainsFunc(all, isLaterRestore)
}

// Salvage says what has become of the upload of a loss. It is zero without a store, and from earlier releases.
type Salvage struct {
	// History holds the writes, and At is that history as --at takes it. Both are zero during the upload.
	History History `json:"history,omitempty"`
	At      string  `json:"at,omitempty"`
	// Logged says that the history has a log of the writes, and not only the state after them.
	Logged bool `json:"logged,omitempty"`
	// Failed is why the data cannot be uploaded.
	Failed string `json:"failed,omitempty"`
	// Since orders the versions of this value.
	Since time.Time `json:"since"`
}

// Salvaged returns the Salvage for a finished upload.
func Salvaged(e Epoch, h History, logged bool) Salvage {
	return Salvage{History: h, At: fmt.Sprint(historyPrefix, e, "/", h), Logged: logged}
}

// WithNextStep describes the loss, and how an operator gets at the writes.
func (l Loss) WithNextStep() string {
	switch s := l.Salvage; {
	case s.Logged:
		return fmt.Sprintf("%s; they are stored as %s, and `quorate data log --to %[2]s` lists them", l, s.At)
	case s.At != "":
		return fmt.Sprintf("%s; they are stored as %s, and `quorate data diff --from %[2]s` shows what differs", l, s.At)
	case s.Failed != "":
		return fmt.Sprintf("%s; they cannot be uploaded: %s", l, s.Failed)
	case !s.Since.IsZero():
		return l.String() + "; its agent is uploading them"
	}
	return l.String()
}

// Updates reports that l tells more about the same loss than old does.
func (l Loss) Updates(old Loss) bool {
	acknowledged := l.AcknowledgedBy != "" && old.AcknowledgedBy == ""
	worseCause := l.Cause == CauseDataLost && old.Cause != CauseDataLost
	restored := !l.RestoredAt.IsZero() && old.RestoredAt.IsZero() && old.Cause == CauseDataLost
	knowsMore := l.Salvage.Since.After(old.Salvage.Since) || l.Last.At.After(old.Last.At)
	return acknowledged || worseCause || restored || knowsMore
}

const historyPrefix = "history="

// AbandonedHistory returns the loss of a stored history that the epoch's members no longer continue.
// Where the two diverge is not known.
func AbandonedHistory(e Epoch, h History, now time.Time) Loss {
	return Loss{InStore: true, Path: fmt.Sprint(historyPrefix, e, "/", h), Epoch: e, MissingIn: e, FirstRevision: 1, Uncertain: true, At: now.UTC()}
}

// IsAbandonedHistory reports that the writes are in the cluster's store, and that --at takes Path.
func (l Loss) IsAbandonedHistory() bool { return l.InStore && strings.HasPrefix(l.Path, historyPrefix) }

// IsAbandoned reports that the losses, acknowledged or not, name that history. Nothing may continue it.
func IsAbandoned(losses []Loss, e Epoch, h History) bool {
	return len(losses) > 0 && slices.ContainsFunc(losses, AbandonedHistory(e, h, time.Time{}).Same)
}

// IsOfAnotherEpoch reports that the loss is of another epoch with the number of p or its
// predecessor, as after a takeover. Its name for the history would mean one of their own.
func (l Loss) IsOfAnotherEpoch(p Place) bool {
	return l.Epoch == p.Epoch && differ(l.EpochNonce, p.Nonce) || l.Epoch+1 == p.Epoch && differ(l.EpochNonce, p.Previous)
}

// Same reports that both describe the same quarantined data.
func (l Loss) Same(other Loss) bool {
	return l.Node == other.Node && l.Path == other.Path && (!l.InStore || l.Epoch == other.Epoch)
}

// Writes says which writes are lost, such as "revisions 8 to 14".
func (l Loss) Writes() string {
	switch {
	case l.FirstRevision == 0:
		return "changes to leases or users"
	case l.LastRevision == 0:
		return fmt.Sprint("revisions from ", l.FirstRevision)
	}
	return fmt.Sprintf("revisions %d to %d", l.FirstRevision, l.LastRevision)
}

func (l Loss) String() string {
	holds, what := "holds", l.Writes()
	if l.Uncertain {
		holds = "may hold"
	}
	if l.ByOwner {
		return l.ownersEvent() + ". " + l.lastBackup()
	}
	if l.IsAbandonedHistory() {
		return fmt.Sprintf("the cluster continues from reverted disks, and the store %s writes that it lacks; `quorate rewind --at %s` returns to them", holds, l.Path)
	}
	if l.InStore {
		return fmt.Sprintf("the second store %s writes that epoch %d lacks: %s of epoch %d, in %s until they are pruned", holds, l.MissingIn, what, l.Epoch, l.Path)
	}
	return fmt.Sprintf("quarantined data on %s %s writes that epoch %d lacks: %s of epoch %d, in %s", l.Node, holds, l.MissingIn, what, l.Epoch, l.Path)
}

func (l Loss) ownersEvent() string {
	switch {
	case l.Cause != CauseDataLost:
		return "etcd's data was restored or replaced before " + l.At.UTC().Format(time.RFC3339)
	case l.EmptyAt.IsZero():
		return "etcd lost its data before " + l.At.UTC().Format(time.RFC3339)
	}
	return "etcd started empty at " + l.EmptyAt.UTC().Format(time.RFC3339)
}

func (l Loss) lastBackup() string {
	switch {
	case l.Cause != CauseDataLost:
		return fmt.Sprintf("The store keeps the data from before that as --at %s", l.Path)
	case l.Last.At.IsZero():
		return fmt.Sprintf("The last backup before that is --at %s", l.Path)
	}
	keys := fmt.Sprint(l.Last.Keys, " keys")
	if l.Last.Keys == 1 {
		keys = "1 key"
	}
	return fmt.Sprintf("The last backup before that, --at %s, has %s and is from %s", l.Path, keys, l.Last.At.UTC().Format(time.RFC3339))
}

// keptAcknowledged bounds the acknowledged losses that agents pass on.
const keptAcknowledged = 32

// MergeLosses returns the union of the lists, oldest first. An acknowledgement is never taken
// back, so every order of merging gives the same open losses.
func MergeLosses(lists ...[]Loss) (all []Loss) {
	for _, l := range slices.Concat(lists...) {
		i := slices.IndexFunc(all, l.Same)
		if i < 0 {
			all = append(all, l)
			continue
		}
		if all[i].AcknowledgedBy == "" {
			all[i].AcknowledgedBy, all[i].AcknowledgedAt = l.AcknowledgedBy, l.AcknowledgedAt
		}
		if l.Salvage.Since.After(all[i].Salvage.Since) {
			all[i].Salvage = l.Salvage
		}
		if l.Last.At.After(all[i].Last.At) {
			all[i].Last = l.Last
		}
		all[i].RestoredAt = cmp.Or(all[i].RestoredAt, l.RestoredAt)
		all[i].EmptyAt = cmp.Or(all[i].EmptyAt, l.EmptyAt)
		if all[i].Cause == "" || l.Cause == CauseDataLost {
			all[i].Cause = l.Cause
		}
	}
	slices.SortFunc(all, func(a, b Loss) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Path, b.Path))
	})
	surplus := len(all) - len(OpenLosses(all)) - keptAcknowledged
	return slices.DeleteFunc(all, func(l Loss) bool {
		if l.AcknowledgedBy == "" {
			return false
		}
		surplus--
		return surplus >= 0
	})
}

// OpenLosses returns the losses that no operator has acknowledged.
func OpenLosses(all []Loss) (open []Loss) {
	for _, l := range all {
		if l.AcknowledgedBy == "" {
			open = append(open, l)
		}
	}
	return open
}
