package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/sys/clock"
)

// KeeperWait is how long a request waits for the leader's agent to be known: after a leader's
// loss the next is elected in 1-2 s, and is heard of a round later.
const KeeperWait = 15 * time.Second

// Errand is what the keeper alone does.
type Errand[A any] struct {
	Passed bool          // an agent takes us for the keeper: it goes no further
	Wait   time.Duration // for a keeper to be known
	Tries  int           // of which all but the last may be lost; 1: what may have been done is not repeated
	Here   func(*Snapshot) (A, error)
	There  func(cluster.Report) (A, error)
}

// AtKeeper has the keeper do it: this node, or the one that says that it is. A
// request is passed on once; who is no longer the keeper says so
// (control.ErrMoved), and the next one is looked for.
func AtKeeper[A any](ctx context.Context, n *Node, e Errand[A]) (A, error) {
	var none A
	until := time.Now().Add(e.Wait)
	for tries := 1; ; {
		s := n.Latest()
		switch {
		case s.Report.Keeper:
			return e.Here(s)
		case e.Passed:
			return none, fmt.Errorf("%w: node %s is not the leader", control.ErrMoved, n.Name)
		}
		got, err := e.passOn(s)
		switch {
		case Undone(err):
		case Lost(err) && tries < e.Tries && ctx.Err() == nil:
			n.Log.Warn("lost contact with the leader's agent during the request; waiting for the next leader", "error", err)
			tries++
			until = time.Now().Add(e.Wait)
		default:
			return got, err
		}
		if time.Now().After(until) {
			return none, fmt.Errorf("%w: %s", control.ErrRefused, nobodyLeads(s))
		}
		if err := clock.Sleep(ctx, 100*time.Millisecond); err != nil {
			return none, err
		}
	}
}

// passOn asks who says that it is the keeper. An error that is undone: nobody
// has done anything.
func (e Errand[A]) passOn(s *Snapshot) (got A, err error) {
	err = control.ErrMoved // there is none
	for _, r := range s.Observation.Reports {
		if !r.Keeper || !r.Etcd.Healthy || r.Stall != "" {
			continue
		}
		if got, err = e.There(r); !Undone(err) {
			break
		}
	}
	return got, err
}

// nobodyLeads names the leader that our etcd knows, if its agent is the silent one.
func nobodyLeads(s *Snapshot) string {
	leader := s.Observation.Etcd.Value().Leader
	i := slices.IndexFunc(s.Report.Members, func(m cluster.Member) bool { return m.ID == leader && leader != 0 })
	if i < 0 {
		return "the leader's agent cannot be reached"
	}
	return fmt.Sprintf("the leader's agent cannot be reached: %s is the leader, and its agent is unresponsive", s.Report.Members[i].Label())
}

// Undone says that the asked agent has not done anything: nobody is there, or
// it passes the question back.
func Undone(err error) bool {
	dial := (*net.OpError)(nil)
	return errors.Is(err, control.ErrMoved) || errors.As(err, &dial) && dial.Op == "dial"
}

// Lost says that no whole answer has come: whether the asked agent has done it,
// or does it still, is not known.
func Lost(err error) bool {
	return errors.Is(err, ErrSilent) || errors.As(err, new(*url.Error)) || errors.As(err, new(*net.OpError)) || errors.Is(err, io.ErrUnexpectedEOF)
}

// ErrSilent marks a request that was broken off, for its agent answers nothing.
var ErrSilent = errors.New("the agent stopped responding")
