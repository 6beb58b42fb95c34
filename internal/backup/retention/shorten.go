package retention

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/format"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Steps returns those of plan.WindowSteps that free more than the one before, with their sizes. regular is what
// pruning deletes anyway. It fails with the store, because a failure must not make a step look small.
func (s *Survey) Steps(ctx context.Context, regular Deletion) (steps []plan.WindowStep, _ error) {
	var last plan.Expiry
	var freed int64
	for _, step := range plan.WindowSteps(s.Inventory, s.Policy) {
		e := plan.Expire(step.Apply(s.Inventory), s.Policy)
		if len(e.Snapshots) == len(last.Snapshots) && slices.Equal(e.Chains, last.Chains) {
			continue
		}
		last = e
		d := s.Shortened(ctx, step)
		if d.Unread != nil && !chain.IsBad(d.Unread) {
			return nil, d.Unread
		}
		step.Bytes, step.Objects = d.Bytes()-regular.Bytes(), d.objects()-regular.objects()
		if step.Bytes > freed {
			steps, freed = append(steps, step), step.Bytes
		}
	}
	return steps, nil
}

// Shortened is Decide after a step.
func (s *Survey) Shortened(ctx context.Context, step plan.WindowStep) Deletion {
	return s.decide(ctx, step.Apply(s.Inventory))
}

func (d Deletion) objects() int64 {
	n := 2 * len(d.Snapshots) // with their manifests
	for _, l := range d.Log {
		n += l.Len()
		for _, pack := range l.Packs() {
			n -= int(pack.Last - pack.First)
		}
	}
	return int64(n)
}

// Size is that of the snapshots and the log.
func (s *Survey) Size() int64 {
	return slice.Sum(s.Snapshots, storedSize) + slice.Sum(s.Chains, func(c plan.StoredChain) int64 { return c.Size })
}

const shorteningKey = "retention/shortened.json"

// Shortening records that the window has given way in a store, for later leaders. It is unsigned, so
// nothing that retention keeps is deleted because of it.
type Shortening struct {
	Floor string    `json:"floor"`           // the key of plan.WindowStep.Floor
	Chain string    `json:"chain,omitempty"` // the folder of the newest chain that went whole
	Until time.Time `json:"until"`           // when the window has its full length again
	// Thinned is the key of the newest snapshot that went.
	Thinned string `json:"thinned,omitempty"`
}

// After returns the record after a further step.
func (r Shortening) After(step plan.WindowStep, d Deletion, window time.Duration) Shortening {
	if step.Floor.Key != "" && backup.CompareKeys(step.Floor.Key, r.Floor) >= 0 {
		r.Floor, r.Until = step.Floor.Key, step.Floor.At.Add(window)
	}
	for _, b := range d.Snapshots {
		if backup.CompareKeys(b.Key, r.Thinned) > 0 {
			r.Thinned = b.Key
		}
	}
	for _, l := range d.Log {
		if l.Whole {
			r.Chain = max(r.Chain, path.Dir(l.Key(1)))
		}
	}
	return r
}

// Dropped reports that a key is a segment's, in a chain that is no newer than one that went whole.
func (r Shortening) Dropped(key string) bool { return chain.IsKey(key) && path.Dir(key) <= r.Chain }

// ReadShortening returns the zero value if the store has no usable record.
func ReadShortening(ctx context.Context, st *store.Store) (r Shortening, err error) {
	data, err := st.Read(ctx, shorteningKey)
	if errors.Is(err, store.ErrNotFound) || err == nil && format.Unmarshal(data, &r) != nil {
		return Shortening{}, nil
	}
	return r, err
}

// Write replaces the store's record.
func (r Shortening) Write(ctx context.Context, st *store.Store) error {
	data, err := format.Marshal(r)
	if err != nil {
		return err
	}
	return st.Put(ctx, shorteningKey, data)
}
