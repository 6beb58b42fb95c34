package backups

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/backup/ship"
	"github.com/quorate/quorate/internal/cluster"
)

// TestQuietStatus: only a settled etcd with an unchanged WAL is asked less often, and a write
// shows at the very next poll.
func TestQuietStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const poll = 250 * time.Millisecond
		dir, asked := t.TempDir(), 0
		state, failure := cluster.EtcdState{Leader: 1, Index: 7, Applied: 7}, error(nil)
		q := quietStatus{walDir: dir, status: func(context.Context) (ship.Polled, error) {
			asked++
			return ship.Polled{EtcdState: state, Current: time.Now()}, failure
		}}
		write := func(name string) {
			path := filepath.Join(dir, name)
			if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, time.Now(), time.Now())); err != nil {
				t.Fatal(err)
			}
		}
		polls := func(d time.Duration) (requests int) {
			asked = 0
			for range d / poll {
				_, _ = q.ask(t.Context())
				time.Sleep(poll)
			}
			return asked
		}
		perSecond := func(what string, want int) {
			t.Helper()
			polls(2 * quietAfter)
			if got := polls(time.Second); got != want {
				t.Errorf("%s: %d requests a second, want %d", what, got, want)
			}
		}
		perSecond("no WAL", 4)
		write("0-0.wal")
		write("1-5.wal")
		write("2.tmp")
		perSecond("idle", 1)
		for phase := range time.Duration(4) {
			polls(2*quietAfter + phase*poll)
			write("1-5.wal")
			state.Index, state.Applied = state.Index+1, state.Applied+1
			if got, err := q.ask(t.Context()); err != nil || got.Applied != state.Applied {
				t.Errorf("after a write: applied %d, want %d: %v", got.Applied, state.Applied, err)
			}
			if got := polls(quietAfter); got != int(quietAfter/poll) {
				t.Errorf("after a write: %d requests, want one for each poll", got)
			}
		}
		state.Index++
		perSecond("an entry is not applied yet", 4)
		state.Applied, state.Leader = state.Index, 0
		perSecond("no leader", 4)
		state.Leader, failure = 1, errors.New("no answer")
		perSecond("etcd does not answer", 4)
	})
}
