package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Where something is signed, each backup leaves a note of how far it goes, apart
// from the backups, so that a bucket's policy can keep even who may delete
// backups from deleting it. A store whose best backup is older than the newest
// note has lost backups, by accident or not.
//
//	ledger/backups/<epoch>-<revision>[-h<history>].sig    the signature of its own name
const (
	notePrefix = "ledger/backups/"
	noteKind   = "quorate newest backup v1\n"
)

var noteName = regexp.MustCompile(`^ledger/backups/(\d{10,})-(\d{20})(?:-h([1-9]\d{0,8}))?\.sig$`)

// reach is how far a backup goes.
type reach struct {
	epoch    cluster.Epoch
	history  cluster.History
	revision int64
}

func (r reach) compare(other reach) int {
	return cmp.Or(cmp.Compare(r.epoch, other.epoch), cmp.Compare(r.history, other.history), cmp.Compare(r.revision, other.revision))
}

// reachOf is a backup's, with the log behind it if it names one.
func reachOf(b cluster.Backup) reach {
	return reach{b.Epoch, b.History, max(b.Revision, b.Log.Revision)}
}

func (r reach) key() string {
	return fmt.Sprintf("%s%010d-%020d%s.sig", notePrefix, r.epoch, r.revision, historySuffix(r.history))
}

func parseNote(key string) (reach, bool) {
	m := noteName.FindStringSubmatch(key)
	if m == nil {
		return reach{}, false
	}
	epoch, err := strconv.ParseUint(m[1], 10, 64)
	revision, err2 := strconv.ParseInt(m[2], 10, 64)
	return reach{cluster.Epoch(epoch), parseHistory(m[3]), revision}, err == nil && err2 == nil
}

func noteMessage(clusterName, key string) []byte {
	return []byte(noteKind + clusterName + "\n" + key)
}

// note says that a backup exists, if the store signs. One that is there is as
// good.
func note(ctx context.Context, st Store, b cluster.Backup) error {
	key := reachOf(b).key()
	signature, err := sealerOf(st).Sign(noteMessage(b.Cluster, key))
	if err == nil && signature != nil {
		err = st.Create(ctx, key, signature)
	}
	if err != nil && !errors.Is(err, store.ErrExists) {
		return fmt.Errorf("recording %s as the newest backup: %w", b.Key, err)
	}
	return nil
}

// NotOlder refuses, for a restore of all that is stored, a backup that, with the log
// behind it, does not go as far as the newest that a trusted key has noted: it is
// ErrUntrusted. Where no signature is demanded nothing is refused. A restore to an
// earlier moment need not ask.
func NotOlder(ctx context.Context, st Store, b cluster.Backup) error {
	keys := sealerOf(st)
	if !keys.Demands() {
		return nil
	}
	notes, err := notesOf(ctx, st)
	if err != nil {
		return err
	}
	for _, r := range notes {
		if r.compare(reachOf(b)) <= 0 {
			return nil
		}
		signature, err := st.Read(ctx, r.key())
		if errors.Is(err, store.ErrNotFound) {
			continue
		}
		if err == nil {
			err = trusted(keys.Verify(noteMessage(b.Cluster, r.key()), signature))
		}
		held := false
		if err == nil {
			held, err = logHolds(ctx, st, b, r)
		}
		switch {
		case held:
			return nil
		case err == nil:
			return fmt.Errorf("%w: the newest usable backup is at epoch %d, revision %d, but a signed record shows a newer one at epoch %d, revision %d",
				ErrUntrusted, b.Epoch, reachOf(b).revision, r.epoch, r.revision)
		case !errors.Is(err, ErrUntrusted): // a forged note counts for nothing
			return err
		}
	}
	return nil
}

// logHolds says that the log behind a backup goes past one that was noted, though it
// claims less: the revision that a segment says is a lower bound, its index is none.
func logHolds(ctx context.Context, st Store, b cluster.Backup, noted reach) (bool, error) {
	if b.Log.Index == 0 {
		return false, nil
	}
	all, _, err := List(ctx, st)
	return slices.ContainsFunc(all, func(n cluster.Backup) bool {
		return n.Cluster == b.Cluster && n.Epoch == b.Log.Epoch && n.History == b.History && n.Index <= b.Log.Index && reachOf(n).compare(noted) >= 0
	}), err
}

// notesOf are all notes, the farthest first.
func notesOf(ctx context.Context, st Store) ([]reach, error) {
	objects, err := st.List(ctx, notePrefix)
	if err != nil {
		return nil, fmt.Errorf("listing the signed records of backups: %w", err)
	}
	notes := slice.Pick(objects, func(o store.Object) (reach, bool) { return parseNote(o.Key) })
	slices.SortFunc(notes, func(a, b reach) int { return b.compare(a) })
	return notes, nil
}

// forget deletes the notes that newer ones outdo. A store may refuse: notes are
// small, and older ones say nothing.
func forget(ctx context.Context, st Store) {
	notes, err := notesOf(ctx, st)
	for i, r := range notes {
		if i >= keptNotes && err == nil {
			err = st.Delete(ctx, r.key())
		}
	}
}

// keptNotes are more than one, because the newest may be forged.
const keptNotes = 50
