package state

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/store"
)

// TestFailing: the book tells its store's trouble from the second failure on, with
// the moment of the first, and no more once the store has answered.
func TestFailing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st, err := store.Open(t.Context(), "mem://failing-"+node.Nonce(), "test")
		if err != nil {
			t.Fatal(err)
		}
		defer st.Close()
		b := remote(st)
		told := func(want string, since time.Time) {
			t.Helper()
			if why, at := b.Trouble(); why != want || !at.Equal(since) {
				t.Errorf("got %q since %s, want %q since %s", why, at, want, since)
			}
		}
		first := time.Now()
		b.fail(errors.New("not a directory"))
		told("", time.Time{})
		time.Sleep(retryPace)
		b.fail(errors.New("gone"))
		told("gone", first)
		b.fail(nil)
		told("", time.Time{})
		b.fail(errors.New("gone"))
		told("", time.Time{})
	})
}

// TestFailingReaders: one reader's success does not hide another's failure.
func TestFailingReaders(t *testing.T) {
	b := remote(nil)
	for _, readers := range [][2]string{{ledgerReader, "log"}, {"log", ledgerReader}} {
		for range 2 {
			b.NoteResult(readers[0], errors.New("denied"))
			b.NoteResult(readers[1], nil)
		}
		if why, _ := b.Trouble(); why != "denied" {
			t.Errorf("%s fails, and the trouble is %q", readers[0], why)
		}
		b.NoteResult(readers[0], nil)
		if why, _ := b.Trouble(); why != "" {
			t.Errorf("%s has recovered, and the trouble is %q", readers[0], why)
		}
	}
}

// TestFailingAtOnce: of two readers that fail at the same instant, the first is reported.
func TestFailingAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, readers := range [][]string{{ledgerReader, "backups"}, {"backups", ledgerReader}} {
			b := remote(nil)
			for range 2 {
				for _, reader := range readers {
					b.NoteResult(reader, errors.New(reader))
				}
			}
			if why, _ := b.Trouble(); why != readers[0] {
				t.Errorf("%s failed first, and the trouble is %q", readers[0], why)
			}
		}
	})
}

// TestOneWarningBesideSuccesses: each outage of one reader is logged once, however its failures
// interleave with another reader's successes.
func TestOneWarningBesideSuccesses(t *testing.T) {
	var log bytes.Buffer
	b := remote(nil)
	b.Log = slog.New(slog.NewTextHandler(&log, nil))
	var done atomic.Bool
	var other sync.WaitGroup
	other.Go(func() {
		for !done.Load() {
			b.NoteResult("backups", nil)
		}
	})
	const outages = 20000
	for range outages {
		b.fail(errors.New("denied"))
		b.fail(errors.New("denied"))
		b.fail(nil)
	}
	done.Store(true)
	other.Wait()
	if got := strings.Count(log.String(), "level=WARN"); got != outages {
		t.Errorf("%d warnings for %d outages", got, outages)
	}
}
