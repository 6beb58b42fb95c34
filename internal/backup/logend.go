package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/format"
)

// The shipping agent keeps a note of the log's end. Its signature shows a deletion from that end, and
// its time how long nothing has been written since. It is not in a copy, which may lag.
//
// A versioned bucket keeps every overwritten note, and some servers take only 10,000 versions of a
// key. So the main note is renewed seldom, and updates go to one of 256 other keys:
//
//	ledger/log-end.json       the main note
//	ledger/log-end/<xx>.json  its update; xx begins the main note's SHA-256
//
// An update's signature covers that hash. So it ends with its main note, whoever replaces that.
const (
	logEndKey  = "ledger/log-end.json"
	logEndKind = "quorate end of the log v1\n"
	updateKind = "quorate update of the end of the log v1\n"
	// mainNoteLasts is how long a main note gets updates before it is renewed.
	mainNoteLasts = 10 * time.Minute
)

// LogTail is what a note says.
type LogTail struct {
	cluster.LogEnd
	// Until QuietUntil, no entry after QuietAfter changed anything. The store holds that entry.
	QuietAfter uint64    `json:"quiet_after,omitempty"`
	QuietUntil time.Time `json:"quiet_until,omitzero"`
	// Delay is how much longer than by default a write may wait before it is stored.
	Delay time.Duration `json:"delay,omitempty"`
}

// NoteEvery is how often the note is renewed.
const NoteEvery = 10 * time.Second

type logEnd struct {
	End       json.RawMessage `json:"end"` // a LogTail, as it was signed
	Signature []byte          `json:"signature"`
	Written   time.Time       `json:"written,omitzero"` // not signed; it only says when to renew
}

// endNote is the place of a note, and what its signature covers besides the end.
type endNote struct{ key, preamble string }

func mainNote(clusterName string) endNote {
	return endNote{logEndKey, logEndKind + clusterName + "\n"}
}

// updateOf takes the main note's object.
func updateOf(clusterName string, main []byte) endNote {
	hash := sha256.Sum256(main)
	return endNote{fmt.Sprintf("ledger/log-end/%x.json", hash[:1]), fmt.Sprintf("%s%s\n%x\n", updateKind, clusterName, hash)}
}

func (n endNote) message(end []byte) []byte { return append([]byte(n.preamble), end...) }

// NoteLog says how far the log in the store goes.
func NoteLog(ctx context.Context, st Store, clusterName string, end LogTail) error {
	n := mainNote(clusterName)
	// It is read each time, because a former leader may have replaced it.
	if main, err := st.Read(ctx, n.key); err == nil && n.takesUpdate(st, main, end.LogEnd) {
		n = updateOf(clusterName, main)
	}
	text, err := format.Marshal(end)
	if err != nil {
		return err
	}
	signature, err := sealerOf(st).Sign(n.message(text))
	if err != nil {
		return err
	}
	text, err = json.Marshal(logEnd{text, signature, time.Now().UTC()})
	if err == nil {
		_, err = st.Upload(ctx, n.key, bytes.NewReader(text))
	}
	return err
}

// takesUpdate reports that the main note, whose object is given, need not be renewed for that end.
func (n endNote) takesUpdate(st Store, object []byte, end cluster.LogEnd) bool {
	var noted logEnd
	var earlier cluster.LogEnd
	if json.Unmarshal(object, &noted) != nil || format.Unmarshal(noted.End, &earlier) != nil {
		return false
	}
	signature, err := sealerOf(st).Sign(n.message(noted.End)) // one key always gives the same
	hasOurKey := err == nil && bytes.Equal(signature, noted.Signature)
	isRecent := time.Since(noted.Written).Abs() < mainNoteLasts
	// Otherwise deleting the update would hide the loss of a whole chain, or show a rollback where there is none.
	continues := earlier.Epoch == end.Epoch && earlier.Chain == end.Chain && end.Stored().Covers(earlier.Stored())
	return hasOurKey && isRecent && continues
}

// NotedLog is the end that NoteLog has noted last: what is read of the store after that
// goes as far, or somebody has deleted something. It is the zero LogEnd where no
// signature is demanded, and where there is none that counts.
func NotedLog(ctx context.Context, st Store, clusterName string) (cluster.LogEnd, error) {
	if !sealerOf(st).Demands() {
		return cluster.LogEnd{}, nil
	}
	tail, err := NotedTail(ctx, st, clusterName)
	return tail.LogEnd, err
}

// NotedTail returns the last note, or the zero LogTail if there is none that counts.
func NotedTail(ctx context.Context, st Store, clusterName string) (LogTail, error) {
	end, main, err := mainNote(clusterName).read(ctx, st)
	if err != nil || main == nil {
		return end, err
	}
	later, update, err := updateOf(clusterName, main).read(ctx, st)
	if err != nil || update != nil {
		return later, err
	}
	return end, nil
}

// read returns a note's end and its object. The object is nil if there is none with a trusted signature.
func (n endNote) read(ctx context.Context, st Store) (end LogTail, object []byte, err error) {
	object, err = st.Read(ctx, n.key)
	if errors.Is(err, store.ErrNotFound) {
		return end, nil, nil
	}
	if err != nil {
		return end, nil, fmt.Errorf("reading the recorded end of the log: %w", err)
	}
	var noted logEnd
	if json.Unmarshal(object, &noted) != nil {
		return end, nil, nil
	}
	if err := trusted(sealerOf(st).Verify(n.message(noted.End), noted.Signature)); err != nil {
		if errors.Is(err, ErrUntrusted) {
			err = nil
		}
		return end, nil, err
	}
	if err := format.Unmarshal(noted.End, &end); err != nil {
		return end, nil, fmt.Errorf("reading %s: %w", n.key, err)
	}
	return end, object, nil
}
