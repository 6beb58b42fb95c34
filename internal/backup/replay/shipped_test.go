//go:build integration

package replay

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/history"
	"github.com/quorate/quorate/internal/backup/ship"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

// shipped is a source whose log goes to a store while it is written, as an agent's.
type shipped struct {
	*archive
	member *etcd.Client
	log    *ship.Shipper
	taken  atomic.Pointer[cluster.Backup]
	after  int64 // a revision that the snapshot does not reach
}

// newShipped runs the shipper until the test ends.
func newShipped(t *testing.T, n *node) *shipped {
	t.Helper()
	root := etcd.Credentials{User: "root", Password: func() (string, error) { return "secret", nil }}
	s := &shipped{archive: emptyArchive(t), member: etcd.Dial(n.client, etcd.TLSFiles{}, root)}
	s.log = ship.New(ship.Parts{Log: slog.New(slog.DiscardHandler), Cluster: "c", Node: "a", WALDir: walOf(n.dir),
		Store: s.st, Codec: s.src.Log.Codec, Now: time.Now,
		Status: func(ctx context.Context) (ship.Polled, error) {
			began := time.Now() // the only member lacks no write
			state, err := s.member.Status(ctx)
			return ship.Polled{EtcdState: state, Current: began}, err
		},
		Hash: func(ctx context.Context) (chain.HashKV, error) {
			h, err := s.member.HashKV(ctx, 0)
			return chain.HashKV(h), err
		},
		Compare: func(ctx context.Context, state cluster.EtcdState, end cluster.LogEnd) (history.Result, error) {
			tip, err := history.ReadTip(ctx, s.st, s.src.Log, end.Epoch, end)
			if err != nil {
				return history.Result{}, err
			}
			return tip.Compare(ctx, history.Member{WALDir: walOf(n.dir), State: state, Current: s.member.Status})
		},
		Look: func() ship.Scene { return ship.Scene{Epoch: 1, Backup: s.taken.Load()} }})
	ctx, end := context.WithCancel(t.Context())
	var all sync.WaitGroup
	all.Go(func() { _ = s.log.Run(ctx) })
	t.Cleanup(func() { end(); all.Wait(); s.member.Close() })
	return s
}

// full takes a snapshot of the source as it is.
func (s *shipped) full(t *testing.T) {
	t.Helper()
	b, err := new(backup.Live).Take(t.Context(), s.member, s.st, backup.Meta{Cluster: "c", Epoch: 1, By: "a", Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	now, err := s.member.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.base, s.after = b, now.Revision
	s.taken.Store(&b)
}

// holds waits until the store has an entry.
func (s *shipped) holds(t *testing.T, index uint64) {
	t.Helper()
	await(t, "the log in the store", func(context.Context) error {
		if r := s.log.Report(); r.End.Index < index {
			return fmt.Errorf("it ends before index %d: %+v", index, r)
		}
		return nil
	})
}
