package node

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestStoreOwner(t *testing.T) {
	epoch := func(e cluster.Epoch, takeovers uint64) cluster.Charter {
		return cluster.Charter{Epoch: e, Takeovers: takeovers, Lineage: "production", Nonce: fmt.Sprint(e, takeovers)}
	}
	for name, row := range map[string]struct {
		path []cluster.Charter
		void bool
	}{
		"a recovery":                        {[]cluster.Charter{epoch(3, 0)}, false},
		"a takeover that continues it":      {[]cluster.Charter{epoch(3, 1)}, false},
		"an old copy of the store":          {[]cluster.Charter{epoch(1, 0)}, false},
		"the ledger is unread":              {[]cluster.Charter{{}}, false},
		"a takeover with the same number":   {[]cluster.Charter{epoch(2, 1)}, true},
		"the ledger was unread in between":  {[]cluster.Charter{{}, epoch(2, 1)}, true},
		"the takeover was seen already":     {[]cluster.Charter{epoch(2, 1), epoch(2, 1)}, false},
		"overtaken, one epoch back":         {[]cluster.Charter{{Epoch: 3, Takeovers: 1, Previous: "other"}}, true},
		"a takeover that names it":          {[]cluster.Charter{{Epoch: 3, Takeovers: 1, Previous: epoch(2, 0).Nonce}}, false},
		"it was a drill's epoch":            {[]cluster.Charter{{Epoch: 2, Nonce: "other"}}, true},
		"it was a drill's, one epoch back":  {[]cluster.Charter{{Epoch: 3, Previous: "other"}}, true},
		"another cluster's store was given": {[]cluster.Charter{{Epoch: 2, Lineage: "staging"}}, true},
	} {
		var o StoreOwner
		void := o.Becomes(epoch(2, 0))
		for _, c := range row.path {
			void = o.Becomes(c)
		}
		if void != row.void {
			t.Errorf("%s: void is %t, want %t", name, void, row.void)
		}
	}
}
