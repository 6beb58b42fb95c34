package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/sys/clock"
)

// newestRoll is the newest entry that any of the target's agents knows.
func newestRoll(ctx context.Context, t config.Target) (cluster.Roll, error) {
	agents, err := agentsOf(ctx, t)
	if err != nil {
		return cluster.Roll{}, err
	}
	var newest cluster.Roll
	var errs []error
	for _, a := range agents {
		call, cancel := context.WithTimeout(ctx, t.Timeout)
		r, err := a.NewestRoll(call)
		cancel()
		if err != nil {
			errs = append(errs, err)
		}
		if r.Number > newest.Number {
			newest = r
		}
	}
	if len(errs) == len(agents) {
		return newest, errors.Join(errs...)
	}
	return newest, nil
}

// watchPatience is how long no agent may answer who watches a roll.
const watchPatience = time.Minute

// rollWatch follows a roll through the target's agents, and where none of them
// answers any more through those that they have told of.
type rollWatch struct {
	at       config.Target
	others   []string // agents of the cluster, as its status names them
	patience time.Duration
	lost     time.Time // since when nobody answers; zero: somebody does
	began    time.Time
	out      io.Writer
	said     map[string]string
	rolled   map[string]control.Node // the members that have restarted, by name
	latest   cluster.Roll            // the newest entry of the watched roll
}

// watch prints what changes until the roll ends. Who is interrupted ends the
// watching alone.
func (c *rollFlags) watch(ctx context.Context, out io.Writer, ordered cluster.Roll) error {
	w := &rollWatch{at: c.Target, patience: watchPatience, began: time.Now(), out: out, said: map[string]string{}}
	w.latest = ordered
	defer func() { c.last.Roll = w.latest }()
	return w.run(ctx, ordered)
}

func (w *rollWatch) run(ctx context.Context, ordered cluster.Roll) error {
	w.rolled = map[string]control.Node{}
	for {
		r, err := w.newest(ctx)
		if err == nil && r.ID == ordered.ID {
			w.latest = r
		}
		switch {
		case ctx.Err() != nil:
			fmt.Fprintln(w.out, "stopped watching; the agents continue")
			return nil
		case err != nil && time.Since(w.lost) > w.patience:
			return fmt.Errorf("stopped watching roll %d, which may still be running: no agent has answered for %s: %w", ordered.Ordinal(), w.patience, err)
		case err != nil:
			w.say("", err.Error())
		case r.Number < ordered.Number: // the agents that were asked have not heard of it
		case r.ID == ordered.ID && !r.Open():
			return ended(w.out, r, time.Since(w.began))
		case r.ID != ordered.ID:
			return fmt.Errorf("another roll has begun: %d, ordered by %s", r.Ordinal(), r.OrderedBy)
		case !r.Hop.Zero():
			w.say("hop", fmt.Sprintf("moving to etcd %s", r.Hop))
		}
		if err == nil {
			w.sayNodes(ctx)
		}
		_ = clock.Sleep(ctx, 500*time.Millisecond)
	}
}

func (w *rollWatch) say(key, line string) {
	if w.said[key] != line {
		w.said[key] = line
		fmt.Fprintf(w.out, "%6.1fs  %s\n", time.Since(w.began).Seconds(), line)
	}
}

// newest asks whom it has asked so far, and else the first other that answers:
// that one is asked from then on.
func (w *rollWatch) newest(ctx context.Context) (cluster.Roll, error) {
	r, err := newestRoll(ctx, w.at)
	if err != nil {
		r, err = w.elsewhere(ctx, err)
	}
	w.lost = clock.Onset(w.lost, err != nil, time.Now())
	return r, err
}

func (w *rollWatch) elsewhere(ctx context.Context, err error) (cluster.Roll, error) {
	for _, agent := range w.others {
		t := w.at
		t.Agent = agent
		if r, errThere := newestRoll(ctx, t); errThere == nil {
			w.say("", fmt.Sprintf("%s; asking %s now", err, agent))
			w.at = t
			return r, nil
		}
	}
	return cluster.Roll{}, err
}

// sayNodes says how far each member is, and remembers their agents.
func (w *rollWatch) sayNodes(ctx context.Context) {
	asker := statusCmd{Target: w.at}
	s, err := asker.ask(ctx)
	if err != nil {
		return // the newest entry is asked of the same agents: what is wrong is said there
	}
	if s.Lock != nil {
		w.say("lock", "paused by "+s.Lock.Holder+": "+s.Lock.Reason)
	}
	for _, n := range s.Nodes {
		if n.Agent != "" && !slices.Contains(w.others, n.Agent) {
			w.others = append(w.others, n.Agent)
		}
		switch n.Turn {
		case status.TurnDone:
			w.rolled[n.Name] = n
			w.say(n.Name, fmt.Sprintf("%s runs etcd %s", n.Name, orDash(n.Etcd)))
		case status.TurnRestarts:
			if was, done := w.rolled[n.Name]; done && !n.Stopping && n.Health != "down" && (n.PID == 0 || n.PID == was.PID) {
				continue // the new process is only slow
			}
			text := n.Name + " restarts"
			if n.Error != "" {
				text += ", and reports: " + n.Error
			}
			w.say(n.Name, text)
		case status.TurnFailed, status.TurnWaits:
			delete(w.rolled, n.Name)
			w.say(n.Name, fmt.Sprintf("%s: %s", n.Name, status.Doing(n)))
		}
	}
}

func ended(out io.Writer, r cluster.Roll, took time.Duration) error {
	if r.State == cluster.RollDone {
		fmt.Fprintf(out, "roll %d done in %s\n", r.Ordinal(), took.Round(100*time.Millisecond))
		return nil
	}
	fmt.Fprintf(out, "roll %d has %s: %s\n", r.Ordinal(), map[cluster.RollState]string{cluster.RollFailed: "failed", cluster.RollCancelled: "been cancelled"}[r.State], r.Why)
	return exitWith(1)
}
