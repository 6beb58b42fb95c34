package deploy

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

const (
	// refusalPatience covers an agent's first rounds, in which it has not heard everything.
	refusalPatience = 2 * time.Second
	// storePatience is how long a store may fail to answer a node that needs the ledger.
	storePatience = 30 * time.Second
)

// refusals remembers, by host, since when its agent has given the same reason.
type refusals map[string]refusal

type refusal struct {
	code  plan.Code
	since time.Time
}

// lasting names the nodes whose agents will not start etcd with their settings. It leaves out
// refusals that `quorate recover` ends, because undoing the deployment would stop the agents.
func (r refusals) lasting(s control.Status, nodes []*Node, now time.Time) error {
	var all []error
	for _, n := range nodes {
		me, _ := nodeIn(s, n.Name)
		if r[n.Name].code != me.Code {
			r[n.Name] = refusal{me.Code, now}
		}
		switch lasted := now.Sub(r[n.Name].since); {
		case me.Code.Misconfigured() && lasted >= refusalPatience:
			all = append(all, fmt.Errorf("%s: %s; see `quorate manual codes#%s`", n.Name, me.Doing, me.Code))
		case me.Code == "ledger_unread" && me.Error != "" && lasted >= storePatience:
			all = append(all, fmt.Errorf("%s: its agent cannot read the store: %s", n.Name, me.Error))
		}
	}
	return errors.Join(all...)
}
