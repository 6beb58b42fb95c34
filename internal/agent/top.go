package agent

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd/gate"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/top"
)

// How long an etcd and another agent get to tell their load. An overloaded one needs a while.
const (
	etcdLoadLimit  = 2 * time.Second
	agentLoadLimit = 3 * time.Second
)

// Top is the recent load on all members.
func (a *Agent) Top(ctx context.Context) top.View {
	members := slices.DeleteFunc(slices.Clone(a.Status().Nodes), func(n control.Node) bool { return n.Role == "spare" || n.Role == "outsider" })
	loads := async.Map(members, func(n control.Node) top.Local {
		load := a.loadOf(ctx, n)
		load.Member.Name = n.Name
		return load
	})
	return top.Merge(a.node.Cluster, time.Now(), loads)
}

func (a *Agent) loadOf(ctx context.Context, n control.Node) top.Local {
	switch n.Agent {
	case a.node.AgentURL():
		return a.LocalTop(ctx)
	case "":
		return top.Missing(top.Unreachable, "its agent is unresponsive")
	}
	ctx, cancel := context.WithTimeout(ctx, agentLoadLimit)
	defer cancel()
	load, err := a.node.Agent(n.Agent).LocalTop(ctx)
	if err != nil {
		return top.Missing(top.Unreachable, err.Error())
	}
	return load
}

// LocalTop is the recent load on this node's etcd.
func (a *Agent) LocalTop(ctx context.Context) (load top.Local) {
	ctx, cancel := context.WithTimeout(ctx, etcdLoadLimit)
	defer cancel()
	err := gate.Ask(ctx, a.node.DataDir, top.LoadQuestion, &load)
	switch {
	case err == nil:
		return load
	case errors.Is(err, gate.ErrNone) && a.etcdServes():
		return top.Missing(top.ExternalEtcd, "it runs an external etcd, and only the built-in etcd counts requests")
	case errors.Is(err, gate.ErrNone):
		return top.Missing(top.EtcdDown, "its etcd is not running, or is still starting")
	}
	return top.Missing(top.Unreachable, "its etcd did not respond: "+err.Error())
}

// etcdServes reports that etcd answered in the last round and has not exited since. The built-in one
// has opened its gate by then.
func (a *Agent) etcdServes() bool {
	etcd := a.node.Latest().Report.Etcd
	exited := etcd.PID > 0 && errors.Is(syscall.Kill(etcd.PID, 0), syscall.ESRCH)
	return etcd.Running && !exited && (etcd.Version != "" || etcd.Denied)
}
