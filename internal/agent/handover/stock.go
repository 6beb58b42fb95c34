package handover

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/deaf"
	"github.com/quorate/quorate/internal/etcd/gate"
	"github.com/quorate/quorate/internal/plan"
)

// readyLimit bounds how long a hand-over waits for agents to get ready to hold: the
// start of a process each, where etcd has no gate.
const readyLimit = 2 * time.Second

// stock is how a stock etcd's requests are held. Safe for concurrent use.
type stock struct {
	turn   node.Turn // guards the three below: who starts the process has it
	holder *deaf.Holder
	own    *etcd.Client // heard while others are not
	of     int          // the etcd's pid

	reached atomic.Int64 // the pid of the etcd whose sockets a holder could last reach

	refused atomic.Value // a string: why clients cannot be held; "": they can, or nobody has tried
}

// Unheld says why etcd's clients cannot be held, or returns "".
func (ho *Handover) Unheld() string {
	why, _ := ho.stock.refused.Load().(string)
	return why
}

// HeedClients has an adopted etcd hear all its clients: the agent before us may have
// been killed together with the process that was to see to it.
func (ho *Handover) HeedClients(pid int) {
	if gate.Serves(ho.DataDir) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), readyLimit)
	defer cancel()
	if err := ho.startHolder(ctx, pid); err != nil && !errors.Is(err, deaf.ErrRefused) { // who may not could not hold, either
		ho.Log.Warn("some of etcd's client connections may still be paused; retrying", "error", err)
		ho.Work.Go(func() { deaf.LetGoSurely(pid, uint16(ho.Etcd.ClientPort)) })
	}
}

// GetToKnow finds out in the background, once for each etcd that has come up, whether
// its requests could be held: an operator is told before he orders a roll.
func (ho *Handover) GetToKnow(o plan.Observation, pid int) {
	if pid != 0 && pid != ho.known && o.Etcd.Value().Healthy && !ho.ReadOnly {
		ho.known = pid
		ho.Work.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), readyLimit)
			defer cancel()
			_ = ho.readyToHold(ctx) // a hand-over tries again
		})
	}
}

// hold shuts the gate of our etcd, or for want of one keeps it from hearing its
// clients. gate.ErrNone says that neither can be.
func (ho *Handover) hold(ctx context.Context, leader uint64) (release func(), err error) {
	if release, err = gate.Hold(ctx, ho.DataDir, leader); !errors.Is(err, gate.ErrNone) {
		return release, err
	}
	pid := ho.Latest().Report.Etcd.PID
	holder, own, err := ho.getReady(ctx, pid)
	if err != nil {
		return nil, err
	}
	return gate.Stock{
		Deafen: func(ctx context.Context) (func(), error) {
			return holder.Hold(ctx, pid, uint16(ho.Etcd.ClientPort), gate.HoldLimit)
		},
		Metrics: ho.MetricsAt(ho.ClientURL()),
		Leader: func(ctx context.Context) (uint64, error) {
			now, err := own.Status(ctx)
			return uint64(now.Leader), err
		},
	}.Hold(ctx, leader)
}

// readyToHold starts what a hold will need, so that clients need not wait for it. The
// process ends when it has been idle for a while: one that answers now has begun anew.
func (ho *Handover) readyToHold(ctx context.Context) error {
	if gate.Serves(ho.DataDir) {
		return nil
	}
	pid := ho.Latest().Report.Etcd.PID
	holder, _, err := ho.getReady(ctx, pid)
	if err == nil {
		_, _, err = holder.LetGo(ctx, pid, uint16(ho.Etcd.ClientPort))
	}
	if err == nil {
		ho.stock.reached.Store(int64(pid))
	}
	if holder != nil && holder.Ended() {
		_, _, err = ho.getReady(ctx, pid)
	}
	return err
}

// getReady gives the process that holds the clients of a stock etcd, or says with
// gate.ErrNone that there can be none.
func (ho *Handover) getReady(ctx context.Context, pid int) (*deaf.Holder, *etcd.Client, error) {
	s := &ho.stock
	if pid == 0 {
		return nil, nil, gate.ErrNone
	}
	if err := s.turn.LockContext(ctx); err != nil {
		return nil, nil, err
	}
	defer s.turn.Unlock()
	if s.own != nil && s.of != pid {
		s.own.Close()
		s.own = nil
	}
	if s.own == nil {
		s.own, s.of = ho.Dial(ho.ClientURL()), pid
	}
	if s.holder == nil || s.holder.Ended() {
		if err := ho.startHolder(ctx, pid); errors.Is(err, deaf.ErrRefused) {
			return nil, nil, errors.Join(gate.ErrNone, err)
		} else if err != nil {
			return nil, nil, err
		}
	}
	return s.holder, s.own, nil
}

// startHolder starts the process, which ends by itself when nobody needs it any
// more. It begins with what an earlier one may have left deaf, and so learns
// whether it has the right to hold; if not, that is said once. The caller has the turn,
// or the agent does not run yet.
func (ho *Handover) startHolder(ctx context.Context, pid int) error {
	holder, err := ho.start()
	if err != nil {
		return fmt.Errorf("starting the process that pauses client connections: %w", err)
	}
	left, _, err := holder.LetGo(ctx, pid, uint16(ho.Etcd.ClientPort))
	if left > 0 {
		ho.Log.Warn("resumed client connections that a killed agent had left paused", "connections", left)
	}
	why := ""
	if errors.Is(err, deaf.ErrRefused) {
		why = err.Error()
	}
	if was := ho.stock.refused.Swap(why); why != "" && was != why {
		ho.Log.Warn("requests may fail during a leadership transfer: this external etcd's client connections cannot be paused", "error", why)
	}
	if err != nil {
		holder.Close()
		return err
	}
	ho.stock.holder = holder
	ho.stock.reached.Store(int64(pid))
	return nil
}

// ReadyToSeeOff gives what is to run while our etcd stops: a stock one waits seven
// seconds for its clients' watches, which never end, so their connections are closed
// as soon as nothing else is under way. Where that cannot be it does nothing, and etcd
// takes its time.
func (ho *Handover) ReadyToSeeOff(ctx context.Context, pid int) func(context.Context) {
	nothing := func(context.Context) {}
	if gate.Serves(ho.DataDir) {
		return nothing
	}
	ctx, cancel := context.WithTimeout(ctx, readyLimit)
	defer cancel()
	port := uint16(ho.Etcd.ClientPort)
	holder, own, err := ho.getReady(ctx, pid)
	if err != nil {
		return nothing
	}
	_, others, err := holder.LetGo(ctx, pid, port)
	if err != nil {
		return nothing
	}
	for _, p := range others {
		at := gate.Stock{Metrics: ho.MetricsAt(fmt.Sprintf("http://127.0.0.1:%d", p))}
		if int(p) == ho.Etcd.PeerPort || !at.TellsTraffic(ctx) {
			continue
		}
		if _, err := own.Status(ctx); err != nil { // there is a connection
			return nothing
		}
		told, end, err := holder.SeeOff(ctx, pid, port, ho.Etcd.Client.Enabled(), gate.HoldLimit)
		if err != nil {
			return nothing
		}
		return func(ctx context.Context) {
			left, err := told()
			if err == nil {
				err = own.SentAway(ctx)
			}
			if err == nil {
				err = at.SeeOff(ctx)
			}
			end(err == nil)
			if err != nil {
				ho.Log.Info("could not close the client connections; etcd may take longer to stop", "error", err)
				return
			}
			ho.Log.Info("etcd is stopping: no request is in flight, and its client connections are closed", "but_for", left)
		}
	}
	return nothing
}

// Disconnect closes the client connections of our etcd. Any goroutine may call it. It reaches into
// an external etcd only if a holder could: systemd kills a process for a system call that it forbids.
func (ho *Handover) Disconnect(ctx context.Context) error {
	pid, port := ho.Latest().Report.Etcd.PID, uint16(ho.Etcd.ClientPort)
	if pid != 0 && ho.stock.reached.Load() == int64(pid) {
		return deaf.Disconnect(pid, port)
	}
	return gate.Disconnect(ctx, ho.DataDir, port)
}
