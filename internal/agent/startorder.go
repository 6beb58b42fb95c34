package agent

import (
	"fmt"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// orderStart takes an operator's order to start copied disks without the store. The verdict that it
// returns only describes the order.
func (a *Agent) orderStart(o plan.Observation, q control.RecoverRequest) (cluster.Verdict, error) {
	p := plan.PreviewStart(o, q.Lost, q.OverrideVeto)
	if p.Obstacle != "" {
		return cluster.Verdict{}, fmt.Errorf("%w: %s", control.ErrRefused, p.Obstacle)
	}
	p.Order.By = node.Who(q.By)
	a.node.Log.Warn("an operator has ordered etcd to start on copied disks without the store", "by", p.Order.By, "reason", q.Reason, "members", p.Starts)
	a.orders.start.Store(&p.Order)
	a.node.Wake()
	return cluster.Verdict{Epoch: p.Epoch, Lost: q.Lost, Reason: q.Reason, By: p.Order.By, At: p.Order.At, Via: a.node.Name, OverrideVeto: q.OverrideVeto}, nil
}

// startOrder returns the order that this agent has taken, or nil once that has ended.
func (a *Agent) startOrder(o plan.Observation) *cluster.StartOrder {
	if o.StartOrder = a.orders.start.Load(); plan.StartOrderEnds(o) {
		a.orders.start.CompareAndSwap(o.StartOrder, nil)
		return nil
	}
	return o.StartOrder
}
