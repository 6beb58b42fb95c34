package recovery

import (
	"context"
	"sync"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/durable"
)

// spooled is the log that the last search verified, kept like the unpacked backup so that
// the restore does not download it again.
type spooled struct {
	mu    sync.Mutex
	spool *chain.Spool // nil: none
	end   cluster.LogEnd
}

// swap replaces what is kept. The caller closes the old spool.
func (s *spooled) swap(spool *chain.Spool, end cluster.LogEnd) (*chain.Spool, cluster.LogEnd) {
	s.mu.Lock()
	defer s.mu.Unlock()
	spool, s.spool = s.spool, spool
	end, s.end = s.end, end
	return spool, end
}

func (s *spooled) keep(spool *chain.Spool, end cluster.LogEnd) {
	old, _ := s.swap(spool, end)
	old.Close()
}

func (s *spooled) discard() { s.keep(nil, cluster.LogEnd{}) }

// take hands over the spool of the log with exactly that end, or nil. Any other is discarded.
func (s *spooled) take(want cluster.LogEnd) *chain.Spool {
	spool, end := s.swap(nil, cluster.LogEnd{})
	if end.SHA256 == "" || end.SHA256 != want.SHA256 {
		spool.Close()
		return nil
	}
	return spool
}

// choose reads every byte of the snapshot and the log, and keeps both if this node may restore them.
func (b *search) choose(ctx context.Context, st archive.Archive, t archive.Target) (c archive.Choice, err error) {
	b.spooled.discard()
	st.ReadSnapshot = b.verify
	if b.keeps {
		st.ReadSnapshot = b.unpack
		if err := durable.MkdirAll(b.Beside(), 0o700); err != nil {
			return c, err
		}
		if spool, err := chain.NewSpool(st.Log.Objects, b.Beside()); err == nil { // else the restore reads the store
			st.Log.Objects = spool.Filling()
			defer func() { b.spooled.keep(spool, c.Plan.Backup().Log) }()
		}
	}
	return st.Choose(ctx, t, archive.EveryByte)
}
