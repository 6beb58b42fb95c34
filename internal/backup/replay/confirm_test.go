package replay

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/internal/backup/chain"
)

func TestChecks(t *testing.T) {
	segment := func(last uint64, least int64, ceiling chain.Bound) chain.Header {
		return chain.Header{Chain: 1, Last: last, LastRevision: least, Ceiling: ceiling}
	}
	loose, exact := segment(20, 12, chain.Bound{Index: 18, Revision: 16}), segment(20, 15, chain.Bound{Index: 20, Revision: 15})
	for name, c := range map[string]struct {
		unsure   uint64
		header   chain.Header
		index    uint64
		revision int64
		checked  int64 // 0: ErrDiverged
	}{
		"inside a segment":            {0, exact, 19, 14, 1},
		"exact":                       {0, exact, 20, 15, 15},
		"too few revisions":           {0, exact, 20, 14, 0},
		"too many":                    {0, exact, 20, 16, 0},
		"too many inside a segment":   {0, loose, 18, 17, 0},
		"loose bounds check the last": {0, loose, 20, 15, 5},
		"but settle no doubt":         {3, loose, 20, 15, 1},
		"which exact ones do":         {3, exact, 20, 15, 15},
	} {
		state := checks{checked: 1, ended: 5, unsure: c.unsure}
		err := state.compare(c.header, answer{Index: c.index, Revision: c.revision})
		if errors.Is(err, ErrDiverged) != (c.checked == 0) || err == nil && state.Checked() != c.checked {
			t.Errorf("%s: checked up to %d, want %d: %v", name, state.Checked(), c.checked, err)
		}
	}
}
