package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Plan is what is to be done, by what Check has found.
func (f *Fleet) Plan(ctx context.Context) (hosts.Plan, error) {
	s, _ := best(ctx, f.runs()) // without an answer, nobody leads and nobody is ill
	replaces := func(n *Node) bool {
		return n.looked.Facts.Release.None() && slices.ContainsFunc(nodesOf(s), func(m hosts.Node) bool { return m.Name == n.Name && !m.Healthy })
	}
	parts := len(f.Gone) > 0 || slices.ContainsFunc(f.Nodes, replaces)
	all := slice.Map(f.Nodes, func(n *Node) hosts.Standing {
		return hosts.Standing{Name: n.Name, Facts: n.looked.Facts, Want: n.Release.Manifest(), Leads: n.Name == s.Leader, Replaces: replaces(n), Parts: parts, NoQuorum: f.intent.NoQuorum}
	})
	return hosts.Decide(all), stopped(ctx, ctx.Err())
}

// Apply does what is planned, turn after turn. When a turn fails, or the user
// interrupts it, the hosts of that turn get back what they had before; earlier
// turns stand, and later hosts are as they were. A cluster that has come into
// being is never undone.
func (f *Fleet) Apply(ctx context.Context, plan hosts.Plan) (err error) {
	due := f.of(slices.Concat(plan...))
	if err := stopped(ctx, f.place(ctx, due)); err != nil {
		return errors.Join(err, f.undo(ctx, due))
	}
	endMove := f.beginMove(ctx)
	defer func() { err = errors.Join(err, endMove()) }()
	for _, t := range plan {
		if err := stopped(ctx, f.turn(ctx, t)); err != nil {
			return errors.Join(err, f.undo(ctx, f.of(t)), f.displace(ctx, due))
		}
	}
	return each(ctx, due, func(ctx context.Context, n *Node) error {
		_, err := n.script(ctx, "tidy", "")
		return err
	})
}

func (f *Fleet) of(t hosts.Turn) []*Node {
	return slice.Where(f.Nodes, func(n *Node) bool {
		return slices.ContainsFunc(t, func(a hosts.Action) bool { return a.Host == n.Name })
	})
}

// place puts the releases on the hosts, and switches to none.
func (f *Fleet) place(ctx context.Context, nodes []*Node) error {
	return each(ctx, nodes, func(ctx context.Context, n *Node) error {
		m := n.Release.Manifest()
		if n.looked.Facts.Release == m && n.looked.Facts.ReleaseID == m.ID() {
			return nil // it is there, and in force
		}
		n.placed = true
		all, order := n.Release.contents()
		_, err := n.script(ctx, "install", files(all, order), [2]string{"ID", m.ID()}, [2]string{"BINARY", m.Binary}, [2]string{"DATA_DIR", n.Release.DataDir})
		if err != nil {
			return fmt.Errorf("installing: %w", err)
		}
		f.Say(n.Name, "installed release "+m.ID())
		return nil
	})
}

// turn does one turn to its end: the hosts' agents answer, and the cluster is
// as well as it was.
func (f *Fleet) turn(ctx context.Context, t hosts.Turn) error {
	nodes := f.of(t)
	switch t[0].Kind {
	case hosts.Relist:
		return each(ctx, nodes, func(ctx context.Context, n *Node) error { return n.relist(ctx) })
	case hosts.Switch:
		return each(ctx, nodes, f.change)
	case hosts.Restart:
		n := nodes[0]
		before, err := f.spare(ctx, n)
		if err != nil {
			return err
		}
		f.Say(n.Name, "restarting: "+t[0].Why)
		if err := f.start(ctx, nodes); err != nil {
			return err
		}
		return f.follow(ctx, nodes, f.backAgain(n, before.Healthy))
	case hosts.Return:
		if err := each(ctx, nodes, func(ctx context.Context, n *Node) error { return n.comeBack(ctx) }); err != nil {
			return err
		}
		return f.follow(ctx, nodes, f.complete(nodes))
	}
	if err := f.start(ctx, nodes); err != nil {
		return err
	}
	return f.follow(ctx, nodes, f.complete(nodes))
}

// spare waits until the cluster can do without the host's etcd for a moment,
// and is the cluster as it is then.
func (f *Fleet) spare(ctx context.Context, n *Node) (s control.Status, err error) {
	err = f.until(ctx, "before restarting "+n.Name, func(ctx context.Context) (bool, string, error) {
		if s, err = best(ctx, f.runs()); err != nil {
			return false, err.Error(), nil
		}
		if me, ok := nodeIn(s, n.Name); ok && !votes(me) {
			return true, "", nil
		}
		if err := hosts.MayRestart(n.Name, nodesOf(s)); err != nil {
			return false, err.Error(), nil
		}
		return true, "", nil
	})
	return s, err
}

// change switches the host to its new release.
func (f *Fleet) change(ctx context.Context, n *Node) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	n.turned = true
	if _, err := n.script(ctx, "switch", "", [2]string{"ID", n.Release.Manifest().ID()}); err != nil {
		return fmt.Errorf("switching releases: %w", err)
	}
	return nil
}

// relist switches to the release in force with another list of peers. That stands
// whatever fails later: who is gone for good does not come back.
func (n *Node) relist(ctx context.Context) error {
	next := n.looked.Facts.Release
	next.Peers = n.Release.Manifest().Peers
	changed := map[string][]byte{"manifest": []byte(next.Text()), "peers.yaml": n.Release.Peers}
	if _, err := n.script(ctx, "relist", files(changed, []string{"manifest", "peers.yaml"}), [2]string{"ID", next.ID()}); err != nil {
		return fmt.Errorf("updating its peers file: %w", err)
	}
	if _, err := n.script(ctx, "switch", "", [2]string{"ID", next.ID()}); err != nil {
		return fmt.Errorf("switching to the new peers file: %w", err)
	}
	n.looked.Facts.Release, n.looked.Facts.ReleaseID = next, next.ID()
	return nil
}

// start switches all the hosts, and then starts their services anew.
func (f *Fleet) start(ctx context.Context, nodes []*Node) error {
	if err := each(ctx, nodes, f.change); err != nil {
		return err
	}
	return each(ctx, nodes, f.begin)
}

// comeBack has the node's agent take back its wish to leave.
func (n *Node) comeBack(ctx context.Context) error {
	if _, err := n.ask(ctx, "leave", "--undo"); err != nil {
		return fmt.Errorf("cancelling its request to leave: %w", err)
	}
	return nil
}

// begin starts the service, anew if it runs. Whoever has left is wanted back: an agent
// that does not run has that from its file alone.
func (f *Fleet) begin(ctx context.Context, n *Node) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if n.looked.Facts.Leaving {
		if err := n.exec(ctx, nil, nil, "rm", "-f", n.Release.DataDir+"/leaving"); err != nil {
			return fmt.Errorf("cancelling its request to leave: %w", err)
		}
	}
	n.began = true
	if err := n.anew(ctx); err != nil {
		return fmt.Errorf("starting: %w", err)
	}
	f.Say(n.Name, "started")
	return nil
}

// anew starts the service, or starts it anew if it runs. Of one that ends again
// and again systemd counts the ends on, even if it is told to restart it: they
// are not held against what starts now.
func (n *Node) anew(ctx context.Context) error {
	_ = n.service(ctx, "reset-failed") // a service that systemd has not loaded has no count
	return n.service(ctx, "restart")
}

// service tells systemd. Like a script, it is not broken off.
func (n *Node) service(ctx context.Context, verb string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := undoing(ctx)
	defer cancel()
	return n.exec(ctx, nil, nil, "systemctl", verb, "quorate.service")
}

// journal is the end of the service's log: why it does not come up.
func (n *Node) journal(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	var out strings.Builder
	if err := n.exec(ctx, nil, &out, "journalctl", "--unit=quorate.service", "--lines=12", "--no-pager", "--output=cat"); err != nil {
		return ""
	}
	return strings.TrimSpace(out.String())
}
