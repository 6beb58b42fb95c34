package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/quorate/quorate/internal/deploy/stack/deploy"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/slice"
)

// awsDeleteCmd ends stacks, and only when told by name the bucket they leave.
type awsDeleteCmd struct {
	deployed
	Yes           bool   `short:"y" help:"Do not ask for confirmation."`
	DestroyBucket string `placeholder:"NAME" help:"Also delete this bucket and every version of every backup in it, even if the stack is already gone. Default: buckets are kept."`
}

func (c awsDeleteCmd) Run(ctx context.Context, to streams) error {
	if !c.Yes && !answers() {
		return unasked()
	}
	regions, err := c.open(ctx)
	if err != nil {
		return err
	}
	ends, err := deletions(ctx, c.Stack, regions)
	if err != nil && (c.DestroyBucket == "" || !errors.Is(err, deploy.ErrNoStack)) {
		return err
	}
	for _, d := range ends {
		printDeletion(to.out, d)
	}
	if !c.Yes && !agreed(ctx, to.out, c.question()) {
		return input.Bad(errors.New("not confirmed: nothing was deleted"))
	}
	if err := deleteAll(ctx, to.out, ends, regions); err != nil {
		return err
	}
	if c.DestroyBucket != "" {
		if err := destroy(ctx, to.out, regionOfBucket(ctx, regions, c.DestroyBucket), c.DestroyBucket); err != nil {
			return err
		}
	}
	for _, d := range ends {
		had, _ := protectionOf(d.Had) // a stack that was never created has no keys to name
		for _, path := range had.KeyPaths() {
			fmt.Fprintf(to.out, "%s: the keys below %s in Parameter Store are kept; see `quorate manual aws#delete` before you delete them\n", d.Region, path)
		}
		for _, b := range d.Buckets {
			if b != c.DestroyBucket {
				fmt.Fprintf(to.out, "%s: bucket %s and its backups are kept; delete them with\n  quorate aws delete --stack %s --regions %s --destroy-bucket %s\n", d.Region, b, c.Stack, d.Region, b)
			}
		}
	}
	return nil
}

// regionOfBucket is the region that has the bucket, or else the first, which then reports why not.
func regionOfBucket(ctx context.Context, regions []*deploy.Region, bucket string) *deploy.Region {
	for _, r := range regions[1:] {
		if there, _ := r.HasBucket(ctx, bucket); there {
			return r
		}
	}
	return regions[0]
}

func (c awsDeleteCmd) question() string {
	q := "Delete stack " + c.Stack
	if c.DestroyBucket != "" {
		q += " and DESTROY bucket " + c.DestroyBucket + " with every backup in it"
	}
	return q + "?"
}

// deletions find out what would go. A region that has no such stack is passed
// over, unless none has it.
func deletions(ctx context.Context, name string, regions []*deploy.Region) ([]*deploy.Deletion, error) {
	var all []*deploy.Deletion
	var missing, other []error
	for _, r := range regions {
		d, err := r.Deletion(ctx, name)
		switch {
		case err == nil:
			all = append(all, d)
		case errors.Is(err, deploy.ErrNoStack):
			missing = append(missing, err)
		default:
			other = append(other, err)
		}
	}
	if len(all) == 0 && len(other) == 0 {
		return nil, errors.Join(missing...)
	}
	return all, errors.Join(other...)
}

func printDeletion(out io.Writer, d *deploy.Deletion) {
	fmt.Fprintf(out, "stack %s in %s (%s)\n  deleted:\n", d.Stack, d.Region, d.State)
	for _, g := range d.Goes {
		fmt.Fprintf(out, "    %s\n", g)
	}
	if len(d.Stays) > 0 {
		fmt.Fprintln(out, "  kept:")
	}
	for _, s := range d.Stays {
		fmt.Fprintf(out, "    %s\n", s)
	}
}

// deleteAll deletes the stacks at the same time and follows them to the end.
func deleteAll(ctx context.Context, out io.Writer, ends []*deploy.Deletion, regions []*deploy.Region) error {
	deleting := slice.Map(ends, func(d *deploy.Deletion) string { return d.Region })
	board := boardOf(out, deleting...)
	_, errs := async.Try(ends, func(d *deploy.Deletion) (any, error) {
		r := regions[slices.Index(names(regions), d.Region)]
		op, err := d.Execute(ctx)
		if err != nil {
			return nil, err
		}
		return nil, r.Follow(ctx, op, func(p deploy.Progress) { board.Show(r.Name, p) })
	})
	return errors.Join(errs...)
}

func destroy(ctx context.Context, out io.Writer, r *deploy.Region, bucket string) error {
	n, err := r.DestroyBucket(ctx, bucket)
	if err != nil {
		return fmt.Errorf("%w (%d object versions were deleted; run the command again)", err, n)
	}
	fmt.Fprintf(out, "%s: deleted bucket %s and its %d object versions\n", r.Name, bucket, n)
	return nil
}
