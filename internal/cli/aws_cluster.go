package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/deploy/stack/deploy"
	"github.com/quorate/quorate/internal/ledger"
	peers "github.com/quorate/quorate/internal/peers/aws"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/async"
)

// findCluster reads as much of the cluster as the deployer may. unread is why it knows no more.
func (f foundStacks) findCluster(ctx context.Context, p stack.Params) (found stack.Found, unread error) {
	first := f.regions[0]
	found.Bucket = p.Bucket
	if f.stacks[0].Resources != nil {
		was, err := withBucket(ctx, first, p.Stack)
		found.Earlier, found.Bucket, unread = []stack.Params{was}, cmp.Or(p.Bucket, was.Bucket), err
	}
	if found.Running = f.runs(ctx, p.Stack); found.Running {
		return found, unread
	}
	ids, err := first.Deleted(ctx, p.Stack)
	errs := []error{unread, err}
	for _, id := range ids {
		if was, err := withBucket(ctx, first, id); err == nil { // a declined stack has no template
			found.Earlier = append(found.Earlier, was)
		}
	}
	forgotten, err := first.NamedAfter(ctx, p.Stack)
	errs = append(errs, err)
	for _, bucket := range forgotten {
		if bucket != found.Bucket { // a name does not show that the cluster ran in this stack
			found.Earlier = append(found.Earlier, stack.Params{Bucket: bucket})
		}
	}
	found.Earlier = slices.DeleteFunc(found.Earlier, func(was stack.Params) bool {
		has, err := hasBackups(ctx, first, was.Bucket, p.Stack)
		errs = append(errs, err)
		return !has
	})
	if found.Bucket != "" {
		errs = append(errs, readBucket(ctx, first, p, &found))
	}
	return found, errors.Join(errs...)
}

// runs reports that a machine of the stack is in service, or may be.
func (f foundStacks) runs(ctx context.Context, name string) bool {
	all, errs := async.Try(f.regions, func(r *deploy.Region) (deploy.Status, error) { return r.Status(ctx, name) })
	for i, s := range all {
		serves := slices.ContainsFunc(s.Instances, func(m deploy.Instance) bool { return m.Lifecycle == "InService" })
		if serves || errs[i] != nil && f.stacks[i].Resources != nil {
			return true
		}
	}
	return false
}

// withBucket returns a stack's protection, with its bucket's name even if the stack made that bucket.
func withBucket(ctx context.Context, r *deploy.Region, nameOrID string) (was stack.Params, err error) {
	d, err := r.Deployed(ctx, nameOrID)
	if err == nil {
		was, err = protectionOf(d)
	}
	if err == nil && was.Bucket == "" {
		was.Bucket, err = r.Made(ctx, nameOrID, "Bucket")
	}
	return was, err
}

func openBucket(ctx context.Context, r *deploy.Region, bucket, name string) (*store.Store, error) {
	return store.Open(ctx, "s3://"+bucket+"?region="+r.Name, name)
}

func hasBackups(ctx context.Context, r *deploy.Region, bucket, name string) (bool, error) {
	if bucket == "" {
		return false, nil
	}
	if exists, err := r.HasBucket(ctx, bucket); !exists {
		return false, err
	}
	st, err := openBucket(ctx, r, bucket, name)
	if err != nil {
		return false, err
	}
	defer st.Close()
	key, _, err := backup.Last(ctx, st)
	return key != "", err
}

// readBucket adds what found.Bucket holds.
func readBucket(ctx context.Context, r *deploy.Region, p stack.Params, found *stack.Found) error {
	st, err := openBucket(ctx, r, found.Bucket, p.Stack)
	if err != nil {
		return err
	}
	defer st.Close()
	key, _, err := backup.Last(ctx, st)
	if err != nil {
		return err
	}
	if key == "" {
		names, _, err := st.Clusters(ctx)
		found.Others = slices.DeleteFunc(names, func(name string) bool { return name == p.Stack })
		return err
	}
	manifest, unread := backup.Read(ctx, st, key)
	found.Newest, _ = backup.Named(key)
	found.Newest.Key, found.Newest.Signer = key, manifest.Signer
	account, err := r.Account(ctx)
	if err != nil {
		return err
	}
	found.Site = peers.Site(account, []string{r.Name}, "", p.Stack+"/"+stack.GroupResource)
	if len(p.Regions) > 0 {
		found.Site = peers.Site(account, p.Regions, stack.NameTag, p.Stack)
	}
	book := ledger.Open(st, p.Stack)
	c, err := book.Charter(ctx, 0)
	if err == nil {
		found.Members = cluster.Checkpoint{Members: c.InitialMembers(), Site: c.Site} // until the epoch has a member list
		var list cluster.Checkpoint
		if list, err = book.Checkpoint(ctx, c.Epoch); err == nil {
			found.Members = list
		}
	}
	if errors.Is(err, ledger.ErrNone) {
		return unread
	}
	return errors.Join(unread, err)
}

// printRestored says which moment came back, if a recovery has begun an epoch after that of the newest backup.
func printRestored(ctx context.Context, out io.Writer, r *deploy.Region, name string, found stack.Found) {
	if found.Newest.Key == "" {
		return
	}
	st, err := openBucket(ctx, r, found.Bucket, name)
	if err != nil {
		return
	}
	defer st.Close()
	c, _ := ledger.Open(st, name).Charter(ctx, found.Newest.Epoch+1) // findCluster has warned of a ledger that cannot be read
	if restored := status.RestoredBy(c.Seed); !restored.At.IsZero() {
		fmt.Fprintln(out, restored)
	}
}
