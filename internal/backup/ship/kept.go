package ship

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/format"
)

const (
	keptEvery = 10 * time.Second // between two writes, and how old what is unshipped is at the least while the agent runs
	keptMarks = 512
)

// kept is what outlives an agent: since when what is unshipped waits, and the times that the
// stored log lacks. Those include how long the cluster has been idle.
type kept struct {
	ClusterID cluster.ClusterID `json:"cluster_id"` // etcd's
	Waiting   []mark            `json:"waiting"`
	Times     chain.Sightings   `json:"times,omitempty"`
}

// recall reads it, once the member has said of which cluster it is and what it has
// applied. What makes no sense says nothing.
func (s *Shipper) recall(member cluster.EtcdState) {
	if s.parts.Kept == "" {
		return
	}
	var k kept
	raw, err := os.ReadFile(s.parts.Kept)
	if err == nil {
		s.keptAt = s.at.Add(-keptEvery)
		err = format.Unmarshal(raw, &k)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("could not read the saved age of unshipped writes; the reported backup lag may be too low", "error", err)
	}
	if err == nil && k.ClusterID == member.ClusterID { // one that has just started may not have applied all again
		s.marks.recall(slices.DeleteFunc(k.Waiting, func(m mark) bool { return m.Index > member.Applied }))
		s.sightings = k.Times
	}
}

// keep writes it while the stored log is older than that, and else removes it.
func (s *Shipper) keep(least time.Duration) {
	if s.parts.Kept == "" || s.member.ClusterID == 0 {
		return
	}
	var err error
	switch {
	case len(s.sightings) == 0 || s.now.Sub(s.sightings[0].At).Abs() < least: // a clock may have gone back
		if !s.keptAt.IsZero() {
			s.keptAt = time.Time{}
			err = os.Remove(s.parts.Kept)
		}
	case least == 0 || s.at.Sub(s.keptAt) >= keptEvery:
		s.keptAt = s.at
		err = format.WriteFile(s.parts.Kept, kept{s.member.ClusterID, s.marks.waiting(keptMarks), s.sightings}, 0o600)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("could not save the age of unshipped writes; after a restart the reported backup lag may be too low", "error", err)
	}
}
