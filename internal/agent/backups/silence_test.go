package backups

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/agenttest"
)

func movesOn() *agenttest.Other {
	return &agenttest.Other{Answer: func(control.BackupRequest) (cluster.Backup, error) { return cluster.Backup{}, control.ErrMoved }}
}

// impatient takes backups at once, and looks often at who takes them for it.
func impatient(t *testing.T, look time.Duration) (*Backups, *atomic.Int32) {
	taken := &atomic.Int32{}
	a := askedAgent(t, func(context.Context, string, backup.Meta) (cluster.Backup, error) {
		taken.Add(1)
		return cluster.Backup{Key: "here"}, nil
	})
	a.look = look
	return a, taken
}

// TestTakerLost: a follower that is frozen, dies or ends over a backup does not
// hold up the schedule: the keeper takes it.
func TestTakerLost(t *testing.T) {
	for story, at := range map[string]func(*testing.T) string{
		"it is frozen": agenttest.Frozen,
		"it dies":      func(t *testing.T) string { return agenttest.Dies().Serve(t) },
		"it ends":      func(t *testing.T) string { return movesOn().Serve(t) },
	} {
		t.Run(story, func(t *testing.T) {
			t.Parallel()
			a, taken := impatient(t, 20*time.Millisecond)
			a.shows(true, cluster.Report{Name: "b", Agent: at(t)})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			a.StartBackup(ctx, "b")
			a.Work.Wait()
			if a.asked || taken.Load() != 1 || ctx.Err() != nil {
				t.Errorf("the next one still waits: %v; taken here %d times, want once", a.asked, taken.Load())
			}
		})
	}
}

// TestKeeperLost: a backup is asked of the next keeper when the first is frozen,
// or dies over it.
func TestKeeperLost(t *testing.T) {
	for story, at := range map[string]func(*testing.T) string{
		"it is frozen": agenttest.Frozen,
		"it dies":      func(t *testing.T) string { return agenttest.Dies().Serve(t) },
		"it ends":      func(t *testing.T) string { return movesOn().Serve(t) },
	} {
		t.Run(story, func(t *testing.T) {
			t.Parallel()
			a, _ := impatient(t, 200*time.Millisecond)
			next := (&agenttest.Other{Answer: takenAs("by next")}).Serve(t)
			a.shows(false, agenttest.KeeperAt("b", at(t)), agenttest.KeeperAt("c", next))
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			time.AfterFunc(50*time.Millisecond, func() { a.shows(false, agenttest.KeeperAt("c", next)) }) // b is heard no more
			if b, err := a.Backup(ctx, control.BackupRequest{}); err != nil || b.Key != "by next" {
				t.Errorf("%q, %v: want it by next", b.Key, err)
			}
		})
	}
}

// TestKeeperLostAgain: a backup whose keeper is lost each time fails in the end.
func TestKeeperLostAgain(t *testing.T) {
	a, _ := impatient(t, 200*time.Millisecond)
	b := agenttest.Dies()
	a.shows(false, agenttest.KeeperAt("b", b.Serve(t)))
	if _, err := a.Backup(t.Context(), control.BackupRequest{}); !node.Lost(err) || b.Asked.Load() != backupTries {
		t.Errorf("asked %d times, %v: want %d, and that it is lost", b.Asked.Load(), err, backupTries)
	}
}

// TestSlowButWell: who takes long over a backup and answers meanwhile is waited
// for, be it the keeper no more.
func TestSlowButWell(t *testing.T) {
	a, _ := impatient(t, 200*time.Millisecond)
	b := &agenttest.Other{}
	b.Answer = func(control.BackupRequest) (cluster.Backup, error) {
		for b.Looks.Load() <= looksInVain {
			time.Sleep(10 * time.Millisecond) // between two looks at the condition
		}
		return cluster.Backup{Key: "by b"}, nil
	}
	next := &agenttest.Other{Answer: takenAs("by next")}
	a.shows(false, agenttest.KeeperAt("b", b.Serve(t)), agenttest.KeeperAt("c", next.Serve(t)))
	if got, err := a.Backup(t.Context(), control.BackupRequest{}); err != nil || got.Key != "by b" || next.Asked.Load() > 0 {
		t.Errorf("%q, %v, next asked %d times: want it by b alone", got.Key, err, next.Asked.Load())
	}
}

// mute counts the requests that it does not answer.
type mute struct{ asked int }

func (m *mute) RoundTrip(*http.Request) (*http.Response, error) {
	m.asked++
	return nil, errors.New("no answer")
}

// TestLooksInVain: who is replaced already is given up sooner.
func TestLooksInVain(t *testing.T) {
	for replaced, want := range map[bool]int{false: looksInVain, true: looksReplaced} {
		a, _ := impatient(t, 20*time.Millisecond)
		var other mute
		err := a.awaitSilence(t.Context(), control.NewClient("http://10.0.0.9:2378", &http.Client{Transport: &other}), func() bool { return replaced })
		if !errors.Is(err, node.ErrSilent) || other.asked != want {
			t.Errorf("replaced: %v: %v after %d looks, want %d", replaced, err, other.asked, want)
		}
	}
}

// TestStopping: what fails in an agent that ends, whatever it is, another may do.
func TestStopping(t *testing.T) {
	for _, err := range []error{context.Canceled, control.ErrRefused} {
		a := askedAgent(t, func(context.Context, string, backup.Meta) (cluster.Backup, error) {
			return cluster.Backup{}, err
		})
		a.shows(true)
		if _, got := a.Backup(t.Context(), control.BackupRequest{Here: true}); !errors.Is(got, err) || node.Undone(got) {
			t.Errorf("before: %v, want %v", got, err)
		}
		stop := make(chan struct{})
		close(stop)
		a.Stopping = stop
		if _, got := a.Backup(t.Context(), control.BackupRequest{Here: true}); !errors.Is(got, control.ErrMoved) || errors.Is(got, control.ErrRefused) {
			t.Errorf("%v, want it passed back", got)
		}
	}
}
