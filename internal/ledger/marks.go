package ledger

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/format"
)

// MarkStarted says, before a founder's first start, that its disk is spent. It
// is the mark that stands: ours, or, when DiskID differs, that of a disk that
// started before and is lost, under whose identity nobody may start again.
func (l *Ledger) MarkStarted(ctx context.Context, m cluster.StartedMark) (existing cluster.StartedMark, err error) {
	m.At = stamp(m.At)
	switch {
	case m.Epoch == 0:
		err = checkEpoch(m.Epoch)
	case m.Name == "" || m.DiskID == "":
		err = errors.New("a start record needs a name and a disk ID")
	default:
		existing, err = create(ctx, l, startedKey(m.Epoch, m.Name), m)
	}
	if err == nil {
		err = checkStarted(existing, m.Epoch, m.Name)
	}
	if err != nil {
		return cluster.StartedMark{}, fmt.Errorf("marking %s started in epoch %d: %w", m.Name, m.Epoch, err)
	}
	return existing, nil
}

// Started is the mark of that founder, or ErrNone: it has never started.
func (l *Ledger) Started(ctx context.Context, epoch cluster.Epoch, name string) (cluster.StartedMark, error) {
	m, err := read[cluster.StartedMark](ctx, l, startedKey(epoch, name))
	if err == nil {
		err = checkStarted(m, epoch, name)
	}
	if err != nil {
		return cluster.StartedMark{}, fmt.Errorf("reading the start record of %s in epoch %d: %w", name, epoch, err)
	}
	return m, nil
}

func checkStarted(m cluster.StartedMark, epoch cluster.Epoch, name string) error {
	if m.Epoch != epoch || m.Name != name || m.DiskID == "" {
		return corrupt(startedKey(epoch, name), "it is for %q in epoch %d, disk %q", m.Name, m.Epoch, m.DiskID)
	}
	return nil
}

// MarkReady says that the epoch has come alive. A mark that is there already,
// another keeper's or our own, is as good: it is no error.
func (l *Ledger) MarkReady(ctx context.Context, m cluster.ReadyMark) error {
	m.At = stamp(m.At)
	err := checkEpoch(m.Epoch)
	if err == nil {
		m, err = create(ctx, l, readyKey(m.Epoch), m)
	}
	if err != nil {
		return fmt.Errorf("marking epoch %d ready: %w", m.Epoch, err)
	}
	return nil
}

// Ready is the mark of the epoch, or ErrNone: it may have died before its birth.
func (l *Ledger) Ready(ctx context.Context, epoch cluster.Epoch) (cluster.ReadyMark, error) {
	m, err := read[cluster.ReadyMark](ctx, l, readyKey(epoch))
	if err == nil && m.Epoch != epoch {
		err = corrupt(readyKey(epoch), "it says epoch %d", m.Epoch)
	}
	if err != nil {
		return cluster.ReadyMark{}, fmt.Errorf("reading the ready record of epoch %d: %w", epoch, err)
	}
	return m, nil
}

// ErrFenced means that a keeper of a later raft term has written the checkpoint.
var ErrFenced = errors.New("the leader's agent of a later term has written it")

// WriteCheckpoint replaces the epoch's copy of the member list. The keeper alone
// writes it, before the membership changes; one that has slept through an
// election gets ErrFenced. The look and the write are two requests: what comes
// between them the age of the keeper's facts must bound.
func (l *Ledger) WriteCheckpoint(ctx context.Context, c cluster.Checkpoint) error {
	_, err := l.writeCheckpointIf(ctx, c, func(cluster.Checkpoint) bool { return true })
	return err
}

// UpdateCheckpoint is WriteCheckpoint for a list that was derived from known. If the stored list says
// something else, it returns that list and ErrOutdated. A missing or damaged list is replaced.
func (l *Ledger) UpdateCheckpoint(ctx context.Context, c, known cluster.Checkpoint) (stored cluster.Checkpoint, _ error) {
	return l.writeCheckpointIf(ctx, c, func(stored cluster.Checkpoint) bool { return stored.Epoch != c.Epoch || saySame(stored, known) })
}

func (l *Ledger) writeCheckpointIf(ctx context.Context, c cluster.Checkpoint, mayReplace func(cluster.Checkpoint) bool) (stored cluster.Checkpoint, _ error) {
	err := checkEpoch(c.Epoch)
	if err == nil {
		stored, err = l.fenced(ctx, c)
	}
	if err == nil && !mayReplace(stored) {
		err = ErrOutdated
	}
	if err == nil {
		err = l.ReplaceCheckpoint(ctx, c.Following(stored))
	}
	if err != nil {
		return stored, fmt.Errorf("writing the member list of epoch %d: %w", c.Epoch, err)
	}
	return stored, nil
}

// saySame compares two lists as they are stored, apart from what each write sets anew.
func saySame(a, b cluster.Checkpoint) bool {
	a.Term, a.Index, a.By, a.At, a.Replaced = b.Term, b.Index, b.By, b.At, b.Replaced
	x, errX := encode(a)
	y, errY := encode(b)
	return errX == nil && errY == nil && bytes.Equal(x, y)
}

// ReplaceCheckpoint is WriteCheckpoint for a leader that has just read the list, and judged its term itself.
func (l *Ledger) ReplaceCheckpoint(ctx context.Context, c cluster.Checkpoint) error {
	data, err := encode(c)
	if err != nil {
		return err
	}
	return l.store.Put(ctx, checkpointKey(c.Epoch), data)
}

// fenced returns the stored list, and ErrFenced or why nobody knows. A list that is not there, or is
// damaged, fences nobody; one that is unread, or in a newer format, may.
func (l *Ledger) fenced(ctx context.Context, c cluster.Checkpoint) (there cluster.Checkpoint, _ error) {
	key := checkpointKey(c.Epoch)
	data, err := l.store.Read(ctx, key)
	if errors.Is(err, store.ErrNotFound) {
		return there, nil
	}
	if err != nil {
		return there, err
	}
	switch there, err = decode[cluster.Checkpoint](key, data); {
	case errors.Is(err, format.ErrNewer):
		return there, err
	case err == nil && there.Term > c.Term:
		return there, fmt.Errorf("%w: %s in term %d, ours is %d", ErrFenced, there.By, there.Term, c.Term)
	}
	return there, nil
}

// Checkpoint is the epoch's copy of the member list, or ErrNone.
func (l *Ledger) Checkpoint(ctx context.Context, epoch cluster.Epoch) (cluster.Checkpoint, error) {
	c, err := read[cluster.Checkpoint](ctx, l, checkpointKey(epoch))
	if err == nil && c.Epoch != epoch {
		err = corrupt(checkpointKey(epoch), "it says epoch %d", c.Epoch)
	}
	if err != nil {
		return cluster.Checkpoint{}, fmt.Errorf("reading the member list of epoch %d: %w", epoch, err)
	}
	return c, nil
}
