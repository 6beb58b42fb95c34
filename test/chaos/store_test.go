//go:build integration

package chaos

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// setStore sets how the store treats these machines.
func (r *rig) setStore(mode faultys3.Mode, machines ...*machine) {
	for _, m := range machines {
		r.store.Set(m.IP, mode)
	}
	r.note("the store %s for %v", cmp.Or(mode, "works"), machines)
}

// bootstrapRecords returns the ledger's record of each epoch.
func (r *rig) bootstrapRecords() (records []cluster.Charter) {
	for {
		data, ok := r.store.Get(fmt.Sprintf("%s/ledger/%010d/charter.json", clusterName, len(records)+1))
		if !ok {
			return records
		}
		var record cluster.Charter
		must(r.t, json.Unmarshal(data, &record))
		records = append(records, record)
	}
}

func (r *rig) epoch() int { return len(r.bootstrapRecords()) }

// inEpoch returns a check that the ledger's newest epoch is this one.
func (r *rig) inEpoch(want int) func() error {
	return func() error {
		records := r.bootstrapRecords()
		if last := records[len(records)-1]; len(records) != want {
			return fmt.Errorf("want epoch %d, but %s began epoch %d: %s", want, last.By, last.Epoch, last.Reason)
		}
		return nil
	}
}
