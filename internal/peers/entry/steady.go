package entry

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// leftAfter is for how long every reading must lack a machine: one that is made of who
// answers, or that somebody writes line by line, is soon followed by a better one.
const leftAfter = 3 * time.Second

// Steady keeps a machine in the view that a reading lacks, until it has left for sure:
// what one wrong reading takes out may be a majority's epoch. The zero value is ready.
// Safe for concurrent use.
type Steady struct {
	mu    sync.Mutex
	known map[string]seen // by name
}

type seen struct {
	peer    cluster.Peer
	missing time.Time // since when readings lack it; zero: they do not
}

// Hold gives the view with the machines that may yet come back.
func (s *Steady) Hold(v cluster.View, now time.Time) cluster.View {
	s.mu.Lock()
	defer s.mu.Unlock()
	was := s.known
	s.known = map[string]seen{}
	for _, p := range v.Peers {
		s.known[p.Name] = seen{peer: p}
	}
	held := slices.Clone(v.Peers)
	for name, m := range was {
		if _, listed := s.known[name]; listed {
			continue
		}
		m.missing = cmp.Or(m.missing, now)
		if now.Sub(m.missing) < leftAfter && Unique(append(slices.Clone(held), m.peer)) == nil { // else another has its place
			s.known[name] = m
			held = append(held, m.peer)
		}
	}
	cluster.SortPeers(held)
	v.Peers = held
	return v
}
