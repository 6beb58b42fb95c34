package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/deploy/hosts/deploy"
	"github.com/quorate/quorate/internal/sys/input"
)

// sshStatusCmd shows the cluster: its exit code is 0 healthy, 1 degraded, 2 no
// quorum.
type sshStatusCmd struct {
	sshHosts
	Output string `short:"o" enum:"table,json" default:"table" help:"Output format: table or json."`
}

func (c *sshStatusCmd) Run(ctx context.Context, to streams) error {
	all, problems := c.parse(ctx)
	if err := errors.Join(problems...); err != nil {
		return input.Bad(err)
	}
	nodes, end, errs := c.reachSome(ctx, all)
	defer end()
	if len(nodes) == 0 {
		return noQuorum{errors.Join(errs...)}
	}
	for _, err := range errs {
		fmt.Fprintln(to.err, "warning:", strings.Join(strings.Fields(err.Error()), " "))
	}
	f := &deploy.Fleet{Nodes: nodes}
	s, err := f.Status(ctx)
	if err != nil {
		return noQuorum{err}
	}
	if c.Output != "json" {
		printStatus(to.out, s, pasteOnHost(s))
	} else if err := writeJSON(to.out, s); err != nil {
		return err
	}
	return exitWith(s.State.ExitCode())
}

// laggard is for how long the other hosts are waited for once one lets us in: its
// agent knows of the whole cluster.
const laggard = 5 * time.Second

// reachSome is reach without those that take much longer than the first.
func (c *sshStatusCmd) reachSome(ctx context.Context, all []hosts.Host) ([]*deploy.Node, func(), []error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	return c.reach(ctx, all, sync.OnceFunc(func() {
		time.AfterFunc(laggard, func() { cancel(fmt.Errorf("no answer for %s, while another host answers", laggard)) })
	}))
}

// sshDestroyCmd takes quorate off hosts.
type sshDestroyCmd struct {
	sshHosts
	Gone []string `placeholder:"NAME" help:"Members whose hosts are permanently gone, and so do not count as remaining."`
	Data bool     `help:"Also delete all etcd data on these hosts. Default: data is kept."`
	Yes  bool     `short:"y" help:"Do not ask for confirmation."`
}

func (c *sshDestroyCmd) Run(ctx context.Context, to streams) error {
	if !c.Yes && !answers() {
		return unasked()
	}
	all, problems := c.parse(ctx)
	if err := errors.Join(append(problems, hosts.CheckGone(c.Gone, all)...)...); err != nil {
		return input.Bad(err)
	}
	nodes, end, err := c.connect(ctx, all)
	if err != nil {
		return err
	}
	defer end()
	f := &deploy.Fleet{Nodes: nodes, Wanted: hosts.Wanted{Gone: c.Gone}, Say: teller(to.out), Within: 5 * time.Minute}
	unlock, err := f.Lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	r, err := f.Prepare(ctx)
	if err != nil {
		return err
	}
	if c.Data && len(r.Doomed) > 0 {
		return fmt.Errorf("data: refused, because the data directories contain backups: %s. Move them first, or omit --data and delete the data by hand", strings.Join(r.Doomed, ", "))
	}
	var left error
	if c.Data && len(r.Left) > 0 {
		left = fmt.Errorf("data: data from an earlier removal remains in %s, and in its --etcd-data-dir if it had one; delete it by hand", strings.Join(r.Left, ", "))
	}
	if len(r.Gone) == len(f.Nodes) {
		if left == nil {
			fmt.Fprintln(to.out, "nothing to do: quorate is not installed on any of these hosts")
		}
		return left
	}
	printRuin(to.out, r)
	question := "Uninstall quorate from these hosts and keep their data?"
	if c.Data {
		question = "Uninstall quorate from these hosts and DESTROY their data?"
	}
	if !c.Yes && !agreed(ctx, to.out, question) {
		return input.Bad(errors.New("not confirmed: nothing was done"))
	}
	return errors.Join(f.Remove(ctx, r, c.Data), left)
}

// printRuin says what a removal would take.
func printRuin(out io.Writer, r deploy.Ruin) {
	for _, name := range r.Gone {
		fmt.Fprintln(out, name+": quorate is not installed")
	}
	for _, name := range r.Begun {
		fmt.Fprintln(out, name+": has only the remains of an interrupted deployment")
	}
	switch {
	case len(r.Stays) > 0:
		fmt.Fprintf(out, "cluster %s continues with %s; these leave it first: %s\n", r.Cluster, strings.Join(r.Stays, ", "), orDash(strings.Join(r.Leaves, ", ")))
	case r.Untold:
		fmt.Fprintf(out, "cluster %s: no agent answers, so it is unknown whether any member remains\n", r.Cluster)
	case r.Cluster != "":
		fmt.Fprintf(out, "cluster %s ENDS: no member remains\n", r.Cluster)
	}
}
