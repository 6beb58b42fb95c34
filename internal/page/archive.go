package page

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/slice"
)

const (
	readGap      = 15 * time.Second // the shortest pause between two reads of the store
	readLimit    = time.Minute
	journalShown = 10
	provenPrefix = "proven/" // where backup.NoteProven writes
)

// Archive is what the page shows of the store. It is not changed once it is returned.
type Archive struct {
	Snapshots  []snapshot   `json:"snapshots"`            // newest first
	Unreadable int          `json:"unreadable,omitempty"` // snapshots whose manifest is damaged or untrusted
	Test       *restoreTest `json:"test,omitempty"`

	backups []cluster.Backup
	journal []event
	entries map[string]event // of the journal, by key
}

type snapshot struct {
	At       time.Time     `json:"at"`
	Epoch    cluster.Epoch `json:"epoch"`
	Revision int64         `json:"revision"`
	Size     int64         `json:"size"`
	Tested   bool          `json:"tested,omitempty"`
}

// restoreTest is the newest snapshot that passed a restore test, and when it first did.
type restoreTest struct {
	At       time.Time `json:"at"`
	Snapshot time.Time `json:"snapshot"`
}

// ReadArchive reads the store. It does not read again the immutable objects that last has.
type ReadArchive func(ctx context.Context, last Archive) (Archive, error)

// watchArchive makes one read at a time, and only after a viewer has asked. It pauses longer
// after a slow read.
func (p *Page) watchArchive(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.viewed:
		}
		began := time.Now()
		p.mu.Lock()
		last := p.archive
		p.reading = began
		p.mu.Unlock()

		limited, cancel := context.WithTimeout(ctx, readLimit)
		next, err := p.read(limited, last)
		cancel()

		pause := readGap
		p.mu.Lock()
		if p.reading, p.readErr = (time.Time{}), ""; err != nil {
			p.readErr = err.Error()
		} else {
			p.archive, p.readAt, pause = next, began, max(pause, 10*time.Since(began))
		}
		p.mu.Unlock()
		clock.Sleep(ctx, pause)
	}
}

// FromStore reads a cluster's store, but not its log. It returns nil if st is nil.
func FromStore(st *store.Store, keys *seal.Sealer) ReadArchive {
	if st == nil {
		return nil
	}
	return func(ctx context.Context, last Archive) (a Archive, err error) {
		var problems []backup.Problem
		if a.backups, problems, err = backup.List(ctx, backup.Sealed(st, keys), last.backups...); err != nil {
			return a, err
		}
		a.Unreadable = len(problems)
		var tested string
		if tested, a.Test, err = lastTest(ctx, st); err != nil {
			return a, err
		}
		a.Snapshots = slice.Map(a.backups, func(b cluster.Backup) snapshot {
			return snapshot{b.At, b.Epoch, b.Revision, b.StoredSize, b.Key == tested}
		})
		return a, a.readJournal(ctx, st, last.entries)
	}
}

func lastTest(ctx context.Context, st *store.Store) (key string, test *restoreTest, err error) {
	marks, err := st.List(ctx, provenPrefix)
	if err != nil {
		return "", nil, fmt.Errorf("listing restore-tested backups: %w", err)
	}
	for _, m := range marks {
		k := strings.TrimPrefix(m.Key, provenPrefix)
		if b, ok := backup.Named(k); ok && (test == nil || backup.CompareKeys(k, key) > 0) {
			key, test = k, &restoreTest{At: m.ModTime, Snapshot: b.At}
		}
	}
	return key, test, nil
}

// readJournal reads the newest entries that are not known yet.
func (a *Archive) readJournal(ctx context.Context, st *store.Store, known map[string]event) error {
	all, _, err := ledger.Journalled(ctx, st)
	if err != nil {
		return err
	}
	a.entries = map[string]event{}
	for _, n := range all[max(0, len(all)-journalShown):] {
		e, ok := known[n.Key]
		if !ok {
			data, err := st.Read(ctx, n.Key)
			if errors.Is(err, store.ErrNotFound) {
				continue
			} else if err != nil && ctx.Err() != nil {
				return fmt.Errorf("reading the journal: %w", err)
			} else if err != nil { // it may be archived
				a.journal = append(a.journal, journalEvent(n, nil))
				continue
			}
			e = journalEvent(n, data)
		}
		a.entries[n.Key], a.journal = e, append(a.journal, e)
	}
	return nil
}

// namesKeys matches an order from its first key on. Viewers read the page, and keys need the operator role.
var namesKeys = regexp.MustCompile(`(?s)(--prefix)[ =].*`)

func journalEvent(n ledger.Noted, data []byte) event {
	var what struct{ Node, Decision string }
	entry, err := n.Parse(data)
	if err == nil {
		raw, _ := entry.What.(json.RawMessage)
		err = json.Unmarshal(raw, &what)
	}
	if err != nil || what.Decision == "" {
		return event{At: n.At, Tone: "warn", Text: "Journal: entry " + n.ID + " is unreadable"}
	}
	whole := namesKeys.ReplaceAllString(plan.JournalLine(what.Decision), "$1 (quorate journal shows the keys)")
	e := event{At: n.At, Tone: "info", Text: fmt.Sprintf("Journal, by %s: %s", what.Node, headline(whole))}
	if headline(whole) != whole {
		e.More = whole
	}
	return e
}

// headline is a decision without its details in parentheses, and short enough for one or two lines.
func headline(decision string) string {
	const longest = 80
	head, _, _ := strings.Cut(decision, " (")
	if letters := []rune(head); len(letters) > longest {
		head = string(letters[:longest])
		if end := strings.LastIndexByte(head, ' '); end > 0 {
			head = strings.TrimRight(head[:end], ":;,")
		}
		head += "…"
	}
	return head
}
