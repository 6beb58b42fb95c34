package agent

import (
	"fmt"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// orElsewhere adds to the error of an order which agent to ask, if the store fails only for some.
func orElsewhere(err error, o plan.Observation) error {
	if err == nil || o.Care.Own.Ledger.FailsFor == 0 {
		return err
	}
	if r, found := cluster.First(o.Reports, cluster.Report.UsesStore); found {
		return fmt.Errorf("%w; %s reports no trouble with the store, so run the command with --agent=%s", err, r.Name, r.Agent)
	}
	return err
}
