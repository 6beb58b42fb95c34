package retention

import (
	"context"
	"errors"
	"path"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/format"
)

// Step is one shortening of the window.
type Step struct {
	Deletion
	Floor cluster.Backup // where the window then begins
	Spare int64          // the bytes that this and all further steps would free; 0: there is no step
}

// Shorten returns the least of the window's oldest end that frees want bytes more than Decide, or else
// all that only the window keeps.
func (s *Survey) Shorten(ctx context.Context, want int64) Step {
	floors := plan.WindowSteps(s.Inventory, s.Policy)
	if len(floors) < 2 {
		return Step{}
	}
	upTo := func(floor cluster.Backup) Deletion {
		in := s.Inventory
		in.Floor = floor
		return s.decide(ctx, in)
	}
	anyway := s.Decide(ctx).Bytes()
	spare := upTo(floors[len(floors)-1]).Bytes() - anyway
	for i := 1; i < len(floors) && spare > 0; i++ {
		switch d := upTo(floors[i]); {
		case d.Bytes()-anyway >= min(max(want, 1), spare):
			return Step{d, floors[i], spare}
		case d.Unread != nil && !chain.IsBad(d.Unread): // a failing store must not make the step larger
			return Step{Deletion: Deletion{Unread: d.Unread}}
		}
	}
	return Step{}
}

const shorteningKey = "retention/shortened.json"

// Shortening records that the window has given way in a store, for later leaders. It is unsigned, so
// nothing that retention keeps is deleted because of it.
type Shortening struct {
	Floor string    `json:"floor"`           // the key of Step.Floor
	Chain string    `json:"chain,omitempty"` // the folder of the newest chain that went whole
	Until time.Time `json:"until"`           // when the window has its full length again
}

// After returns the record after a further step.
func (r Shortening) After(step Step, window time.Duration) Shortening {
	if backup.CompareKeys(step.Floor.Key, r.Floor) >= 0 {
		r.Floor, r.Until = step.Floor.Key, step.Floor.At.Add(window)
	}
	for _, l := range step.Log {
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
