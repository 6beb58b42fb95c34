package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/sys/slice"
)

// keep is what a removal leaves, and what it destroys.
type keep struct {
	dir      bool // the data's directory was not made by us
	user     bool // nor the user
	dropData bool
}

func yesNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

// remove ends the service and takes everything of ours away.
// It tells what stays.
func (n *Node) remove(ctx context.Context, k keep) (string, error) {
	out, err := n.script(ctx, "remove", "", [2]string{"DATA_DIR", n.Release.DataDir}, [2]string{"ETCD_DIR", n.looked.Facts.EtcdDir},
		[2]string{"DROP_DATA", yesNo(k.dropData)}, [2]string{"KEEP_DIR", yesNo(k.dir)}, [2]string{"KEEP_USER", yesNo(k.user)})
	if err != nil {
		return "", fmt.Errorf("removing: %w", err)
	}
	return strings.Join(strings.Split(strings.TrimSpace(out), "\n"), "; "), nil
}

// Ruin is what a removal would take.
type Ruin struct {
	Gone    []string // hosts on which nothing of ours is
	Begun   []string // hosts on which a deployment has left files, and no release in force
	Cluster string   // empty: no host has a release in force
	// Leaves are hosts that leave a cluster that goes on without them.
	Leaves []string
	// Stays are the members that remain.
	Stays []string
	// Doomed are directories of backups that would go with the data, each after its
	// host.
	Doomed []string
	// Left are directories with data of an earlier removal, each after its host. No
	// removal takes them: what else they are is not known any more.
	Left []string
	// Untold says that nobody tells who is in the cluster, and no list does.
	Untold bool
}

// Prepare looks at what Remove would do. Hosts that are not of one cluster, or
// cannot be looked at, are an error.
func (f *Fleet) Prepare(ctx context.Context) (Ruin, error) {
	var r Ruin
	_ = each(ctx, f.Nodes, func(ctx context.Context, n *Node) error { n.look(ctx, "/nonexistent"); return nil })
	var problems []error
	for _, n := range f.Nodes {
		facts := n.looked.Facts
		switch c := facts.Release.Cluster; {
		case n.looked.Failed != "":
			problems = append(problems, fmt.Errorf("%s: %s", n.Name, n.looked.Failed))
		case !facts.Root:
			problems = append(problems, fmt.Errorf("%s: no root access; log in as root, or allow sudo without a password", n.Name))
		case n.looked.Misnamed() != "":
			problems = append(problems, fmt.Errorf("%s: %s", n.Name, n.looked.Misnamed()))
		case facts.Release.None() && facts.Installed:
			r.Begun = append(r.Begun, n.Name)
		case facts.Release.None():
			r.Gone = append(r.Gone, n.Name)
		case r.Cluster != "" && r.Cluster != c:
			problems = append(problems, fmt.Errorf("%s: it belongs to cluster %s, but another host belongs to %s", n.Name, c, r.Cluster))
		default:
			r.Cluster = c
		}
		n.Release.DataDir = facts.Release.DataDir
		if dir := facts.Leftover(); dir != "" {
			r.Left = append(r.Left, n.Name+": "+dir)
		}
		r.Doomed = append(r.Doomed, slice.Map(facts.Doomed(), func(dir string) string { return n.Name + ": " + dir })...)
	}
	if err := errors.Join(problems...); err != nil || r.Cluster == "" {
		return r, stopped(ctx, err)
	}
	p := f.parting(ctx)
	r.Untold = len(p.Members) == 0 && len(p.Listed) == 0
	var err error
	r.Leaves, r.Stays, err = hosts.Part(p)
	return r, stopped(ctx, errors.Join(ctx.Err(), err))
}

// parting asks the hosts' own agents who is in the cluster, and where these do not
// know it, from there those of all others.
func (f *Fleet) parting(ctx context.Context) hosts.Parting {
	p := hosts.Parting{Gone: f.Gone, Listed: f.listed()}
	installed := slice.Where(f.Nodes, func(n *Node) bool { return !n.looked.Facts.Release.None() })
	var heard sync.Map // names of hosts whose own agents answer
	s, _ := bestOf(ctx, installed, func(n *Node, ctx context.Context) (control.Status, error) {
		s, err := n.status(ctx)
		if err == nil {
			heard.Store(n.Name, true)
		}
		return s, err
	})
	if p.Members = f.members(s); len(p.Members) == 0 {
		s, _ = bestOf(ctx, installed, (*Node).others) // who does not answer, tells of no member
		p.Members = f.members(s)
	}
	for _, n := range f.Nodes {
		p.Named = append(p.Named, n.Name)
		if _, ok := heard.Load(n.Name); !ok {
			p.Mute = append(p.Mute, n.Name)
		}
	}
	return p
}

// listed are the names in the peers files in force.
func (f *Fleet) listed() []string {
	lists := slice.Map(f.Nodes, func(n *Node) []string { return hosts.Listed(n.looked.Facts.Peers) })
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// Remove takes quorate off the hosts. Where others stay in the cluster, those that are
// no members go at once, lest a spare take the place of one that leaves; then each
// member leaves, and is cleaned before the next one does, whatever happens to that.
// Data stays unless dropData.
func (f *Fleet) Remove(ctx context.Context, r Ruin, dropData bool) error {
	others := slice.Where(f.Nodes, func(n *Node) bool { return !slices.Contains(r.Leaves, n.Name) })
	clean := func(ctx context.Context, n *Node) error { return f.clean(ctx, n, dropData) }
	if err := each(ctx, others, clean); err != nil {
		return stopped(ctx, err)
	}
	for _, name := range r.Leaves {
		if err := stopped(ctx, ctx.Err()); err != nil {
			return err
		}
		member, _ := cluster.First(f.Nodes, func(n *Node) bool { return n.Name == name })
		if err := f.leave(ctx, member); err != nil {
			return err
		}
		if err := each(context.WithoutCancel(ctx), []*Node{member}, clean); err != nil {
			return err
		}
	}
	return nil
}

// clean takes everything of ours off one host.
func (f *Fleet) clean(ctx context.Context, n *Node, dropData bool) error {
	if n.looked.Facts.Release.None() && !n.looked.Facts.Installed {
		return nil
	}
	known := n.Release.DataDir != ""
	stays, err := n.remove(ctx, keep{dir: !dropData, user: !known, dropData: dropData && known})
	if err != nil {
		return err
	}
	f.Say(n.Name, strings.TrimSuffix("removed; "+stays, "; "))
	return nil
}

// leave takes the node out of its cluster and waits until it is no member, or has it
// stay: a wish that nobody waits for any more would come true some time. A voter goes
// only when DNS has forgotten it.
func (f *Fleet) leave(ctx context.Context, n *Node) error {
	f.Say(n.Name, "leaving the cluster")
	patient := *f
	patient.Within += n.looked.Facts.Withdrawal
	_, err := n.ask(context.WithoutCancel(ctx), "leave", "--yes") // broken off, it would go on there, beside what undoes it
	if err == nil {
		err = patient.until(ctx, "waiting for its member to be removed", func(ctx context.Context) (bool, string, error) {
			s, err := n.status(ctx)
			if err != nil {
				return false, n.Name + ": " + err.Error(), nil
			}
			if me, ok := nodeIn(s, n.Name); !ok || !isMember(me) {
				return true, "", nil
			}
			keeper, _ := nodeIn(s, s.Leader) // whose decision it is
			return false, n.Name + ": still a member; " + keeper.Decision(), nil
		})
	}
	if err == nil {
		return nil
	}
	if err = stopped(ctx, err); !errors.Is(err, errStopped) {
		err = fmt.Errorf("%s: leaving: %w", n.Name, err)
	}
	return errors.Join(err, f.stay(ctx, n))
}

// stay takes the wish to leave back.
func (f *Fleet) stay(ctx context.Context, n *Node) error {
	ctx, cancel := undoing(ctx)
	defer cancel()
	if _, err := n.ask(ctx, "leave", "--undo"); err != nil {
		return fmt.Errorf("%s: ROLLBACK FAILED, so it may still leave the cluster; run `%s/ask leave --undo` on that host: %w", n.Name, Current, err)
	}
	f.Say(n.Name, "stays in the cluster")
	return nil
}
