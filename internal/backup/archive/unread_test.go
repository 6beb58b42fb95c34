package archive

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// An old object that the store does not return blocks a restore only if the result would lack its writes.
func TestOldObjectCannotBeRead(t *testing.T) {
	t.Parallel()
	for _, log := range []bool{true, false} {
		st, manifests := fixture(t, log)
		sound := st.Sealed
		for _, c := range []struct {
			unread  string
			damaged []string
			blocks  bool
		}{
			{manifests[0], nil, false},
			{chain.Key(1, 1, 1), nil, false},
			{chain.Key(1, 1, 2), nil, false},
			{manifests[0], manifests[2:], false},
			{manifests[1], manifests[2:], !log},
			{manifests[0], manifests[1:], true},
		} {
			st.Sealed, st.Log.Objects = failing{sound, c.unread}, failing{sound, c.unread}
			st.ReadSnapshot = func(_ context.Context, b cluster.Backup) error {
				if slices.Contains(c.damaged, b.Key) {
					return backup.ErrDamaged
				}
				return nil
			}
			got, err := st.Choose(t.Context(), Target{}, EveryByte)
			if c.blocks && (!errors.Is(err, errStore) || NoneUsable(err)) || !c.blocks && (err != nil || log && got.Plan.End() != 73) {
				t.Errorf("log %v, %+v: ends at index %d, %v", log, c, got.Plan.End(), err)
			}
		}
	}
}

func TestTimeAfterAnArchivedSegment(t *testing.T) {
	t.Parallel()
	st, _ := fixture(t, true)
	st.Log.Objects = failing{st.Sealed, chain.Key(1, 1, 1)}
	c, err := st.Choose(t.Context(), Target{Cut: replay.Cut{Time: storefixture.Moment(29)}}, EveryByte)
	if err = errors.Join(err, c.Refusal()); err != nil || c.Plan.End() != 29+9 {
		t.Errorf("the plan ends at index %d, %v", c.Plan.End(), err)
	}
}
