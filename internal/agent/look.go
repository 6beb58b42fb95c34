package agent

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Look observes as an agent with these options would, for at most the time
// given, and says what it would do. It writes nothing, takes no lock, and tells
// the other agents nothing. Where an agent runs for this node, it is asked.
func Look(ctx context.Context, opt Options, parts Parts, limit time.Duration) (control.Explanation, error) {
	return look(ctx, opt, parts, limit, (*Agent).askRunning)
}

// LookAfresh is Look without asking a running agent, whose settings may differ.
func LookAfresh(ctx context.Context, opt Options, parts Parts, limit time.Duration) (control.Explanation, error) {
	return look(ctx, opt, parts, limit, func(*Agent, context.Context) (plan.Observation, bool) { return plan.Observation{}, false })
}

// askRunning returns the observation of the agent that runs for this node, if there is one.
func (a *Agent) askRunning(ctx context.Context) (plan.Observation, bool) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	e, err := control.NewClient(a.node.AgentURL(), a.node.HTTP).Explain(ctx)
	return e.Observation, err == nil && e.Observation.Self.Name == a.node.Name
}

func look(ctx context.Context, opt Options, parts Parts, limit time.Duration, ask func(*Agent, context.Context) (plan.Observation, bool)) (control.Explanation, error) {
	if err := checkFormats(opt); err != nil {
		return control.Explanation{}, err
	}
	opt.lookOnly = true
	a := newAgent(opt, parts)
	if o, answered := ask(a, ctx); answered {
		return Explain(o), nil // decided again here: the answer's steps are only their names
	}
	if err := a.etcd.Find(); err != nil {
		return control.Explanation{}, err
	}
	work, stop := context.WithTimeout(ctx, limit)
	defer a.node.Work.Wait()
	defer stop()
	a.node.Go(work, a.gossip.Run, a.book.Run, a.stored.Run, a.fence.Run, a.stores.Run)
	var o plan.Observation
	for first := true; ; first = false {
		a.round(work, false)
		if first || work.Err() == nil { // a round that the limit cuts short takes a running etcd for a stopped one
			o = a.node.Latest().Observation
		}
		if a.sees() || work.Err() != nil {
			break
		}
		clock.Sleep(work, 100*time.Millisecond)
	}
	return Explain(o), nil
}

// sees says that nothing more is likely to be learned: the source and the
// ledger have answered all that a decision asks of them, and so has every peer.
func (a *Agent) sees() bool {
	o := a.node.Latest().Observation
	if !o.View.Known() || o.Ledger.Charter.Unknown() || o.Process.Running && !o.Etcd.Value().Healthy {
		return false
	}
	if o.Disk.State == cluster.DiskEmpty && o.Ledger.Charter.Known() && o.Ledger.Mark.Unknown() {
		return false
	}
	if o.Settings.HasStore && o.Ledger.Charter.Absent() && o.Ledger.Backup.Unknown() {
		return false
	}
	return len(o.Reports)+len(o.Others)+1 >= len(o.View.Value().Peers) || plan.Decide(o).Verb == plan.VerbKeep
}
