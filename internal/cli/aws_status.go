package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"

	"github.com/quorate/quorate/internal/deploy/stack/deploy"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/input"
)

// deployed names stacks that are there.
type deployed struct {
	Stack   string   `required:"" placeholder:"NAME" help:"Name of the stack."`
	Regions []string `placeholder:"A,B" help:"Regions to look in. Default: the region of your AWS configuration."`
}

// open is the regions, each named.
func (d deployed) open(ctx context.Context) ([]*deploy.Region, error) {
	names := regionsOf(d.Regions)
	var all []*deploy.Region
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			return nil, input.Bad(fmt.Errorf("regions: %s is listed twice", name))
		}
		r, err := regionNamed(ctx, name)
		if err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, nil
}

// awsStatusCmd shows stacks: its exit code is 0 healthy, 1 not.
type awsStatusCmd struct {
	deployed
	Output string `short:"o" enum:"table,json" default:"table" help:"Output format: table or json."`
	Follow bool   `short:"f" help:"Wait for the stack's current operation first, showing its progress."`
}

func (c awsStatusCmd) Run(ctx context.Context, to streams) error {
	regions, err := c.open(ctx)
	if err != nil {
		return err
	}
	var errs []error
	if c.Follow {
		errs = append(errs, followAll(ctx, to.err, c.Stack, regions))
	}
	all, healthy := []deploy.Status{}, true
	stacks, failed := async.Try(regions, func(r *deploy.Region) (deploy.Status, error) { return r.Status(ctx, c.Stack) })
	for i, s := range stacks {
		if failed[i] != nil {
			errs = append(errs, failed[i])
			continue
		}
		all = append(all, s)
		if c.Output != "json" {
			printStack(to.out, s)
		}
		healthy = healthy && len(s.Problems) == 0
	}
	if c.Output == "json" {
		errs = append(errs, writeJSON(to.out, all))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if !healthy {
		return exitWith(1)
	}
	return nil
}

// followAll follows what goes on in the regions, if anything.
func followAll(ctx context.Context, out io.Writer, name string, regions []*deploy.Region) error {
	board := boardOf(out, names(regions)...)
	_, errs := async.Try(regions, func(r *deploy.Region) (any, error) {
		op, busy, err := r.Running(ctx, name)
		if busy && err == nil {
			err = r.Follow(ctx, op, func(p deploy.Progress) { board.Show(r.Name, p) })
		}
		if errors.Is(err, deploy.ErrNoStack) {
			err = nil // which the status says
		}
		return nil, err
	})
	return errors.Join(errs...)
}

func printStack(out io.Writer, s deploy.Status) {
	verdict := "healthy"
	if len(s.Problems) > 0 {
		verdict = "not healthy"
	}
	fmt.Fprintf(out, "stack %s in %s  %s  %s\n", s.Stack, s.Region, s.State, verdict)
	for _, p := range s.Problems {
		fmt.Fprintf(out, "  ! %s\n", p)
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, k := range slices.Sorted(maps.Keys(s.Outputs)) {
		fmt.Fprintf(w, "  %s\t%s\n", k, s.Outputs[k])
	}
	w.Flush()
	if len(s.Instances) > 0 {
		fmt.Fprintln(w, "\nINSTANCE\tZONE\tLIFECYCLE\tHEALTH")
	}
	for _, i := range s.Instances {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", i.ID, i.Zone, i.Lifecycle, i.Health)
	}
	w.Flush()
	if len(s.Alarms) > 0 {
		fmt.Fprintln(w, "\nALARM\tSTATE")
	}
	for _, a := range s.Alarms {
		fmt.Fprintf(w, "%s\t%s\n", a.Name, a.State)
	}
	w.Flush()
	fmt.Fprintln(out)
}
