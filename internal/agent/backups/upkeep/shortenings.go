package upkeep

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

const (
	// StateFile keeps the shortenings in the data directory.
	StateFile = "shortenings.json"
	// journalAgain is the pause between two attempts to journal a shortening, and the limit of one.
	journalAgain = 30 * time.Second
)

// shortenings are the recent shortenings of the window, by any leader. They outlast a restart and a change of
// leader without a write to the store, which may be full.
type shortenings struct {
	node *node.Node

	mu      sync.Mutex
	list    []cluster.Shortening
	triedAt time.Time // to journal them

	saving sync.Mutex // orders the writes of the file, so that mu never waits for the disk
}

type savedShortenings struct {
	Shortenings []cluster.Shortening `json:"shortenings"`
}

// recallShortenings reads what the last agent knew.
func recallShortenings(n *node.Node) *shortenings {
	var saved savedShortenings
	n.Recall(StateFile, &saved, "could not read the recent shortenings of the backup window")
	return &shortenings{node: n, list: saved.Shortenings}
}

func (s *shortenings) all() []cluster.Shortening {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.list)
}

// hear adds what the other agents report, and forgets what no longer counts.
func (s *shortenings) hear(reports []cluster.Report) {
	s.add(slices.Concat(slice.Map(reports, func(r cluster.Report) []cluster.Shortening { return r.Shortenings })...)...)
}

func (s *shortenings) add(more ...cluster.Shortening) {
	s.saving.Lock()
	defer s.saving.Unlock()
	s.mu.Lock()
	was := s.list
	now := cluster.MergeShortenings(time.Now(), was, more)
	s.list = now
	s.mu.Unlock()
	if !slices.Equal(was, now) {
		s.node.Wake()
		s.node.WarnOnce("could not record the recent shortenings of the backup window", node.WriteJSON(s.node.Path(StateFile), savedShortenings{now}))
	}
}

// journal writes the missing journal entries in the background. A store that refuses gets them later.
func (s *shortenings) journal(ctx context.Context, write func(context.Context, cluster.Shortening) error) {
	missing := slices.DeleteFunc(s.all(), func(made cluster.Shortening) bool { return !made.AwaitsJournal() })
	s.mu.Lock()
	defer s.mu.Unlock()
	if write == nil || len(missing) == 0 || time.Since(s.triedAt) < journalAgain {
		return
	}
	s.triedAt = time.Now()
	s.node.Work.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, journalAgain)
		defer cancel()
		for _, made := range missing {
			err := write(ctx, made)
			if s.node.WarnOnce("could not journal a shortening of the backup window; retrying", err); err != nil {
				return
			}
			made.Journalled = true
			s.add(made)
		}
	})
}
