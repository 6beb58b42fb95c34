package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/deploy/stack/deploy"
	"github.com/quorate/quorate/internal/deploy/stack/keys"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/slice"
)

// foundStacks is what the regions of a deployment have now.
type foundStacks struct {
	regions    []*deploy.Region
	stacks     []deploy.Deployed // one for each region
	protection []stack.Params    // of those that exist
}

func findStacks(ctx context.Context, name string, regions []string) (f foundStacks, err error) {
	if f.regions, err = (deployed{Regions: regions}).open(ctx); err != nil {
		return f, err
	}
	stacks, errs := async.Try(f.regions, func(r *deploy.Region) (deploy.Deployed, error) { return r.Deployed(ctx, name) })
	if err := errors.Join(errs...); err != nil {
		return f, err
	}
	f.stacks = stacks
	for i, d := range stacks {
		if d.Resources == nil {
			continue
		}
		was, err := protectionOf(d)
		if err != nil {
			return f, input.Bad(fmt.Errorf("stack: %s in %s: %w", name, f.regions[i].Name, err))
		}
		f.protection = append(f.protection, was)
	}
	return f, nil
}

func protectionOf(d deploy.Deployed) (stack.Params, error) {
	return stack.Protection(d.Resources[stack.LaunchResource].Properties)
}

// findKeys reads the keys that the deployment needs. It changes nothing.
func (f foundStacks) findKeys(ctx context.Context, p stack.Params) (*keys.Set, error) {
	newest, err := f.newestBackups(ctx, p)
	if err != nil {
		return nil, err
	}
	needs, err := p.KeyNeeds(f.protection, newest)
	if err != nil {
		return nil, input.Bad(err)
	}
	places := slice.Map(f.regions, func(r *deploy.Region) keys.Place { return r.Parameters(p.Keys, p.KMSKeyIn(r.Name)) })
	return keys.Find(ctx, places, needs)
}

// newestBackups says how the newest backup in each existing bucket was stored, if that matters.
func (f foundStacks) newestBackups(ctx context.Context, p stack.Params) (all []seal.Protection, err error) {
	if !p.StartsBackups(f.protection) {
		return nil, nil
	}
	for i, bucket := range []string{cmp.Or(p.Bucket, f.stacks[0].Outputs["Bucket"]), p.CopyBucket} {
		if bucket == "" {
			continue
		}
		st, err := openBucket(ctx, f.regions[i], bucket, p.Stack)
		if err != nil {
			return nil, err
		}
		newest, found, err := backup.NewestProtection(ctx, st)
		if err = errors.Join(err, st.Close()); err != nil {
			return nil, fmt.Errorf("checking whether the backups in bucket %s have keys: %w", bucket, err)
		}
		if found {
			all = append(all, newest)
		}
	}
	return all, nil
}

// completeKeys creates the missing parameters, and names each.
func completeKeys(ctx context.Context, out io.Writer, set *keys.Set) error {
	return set.Complete(ctx, func(place keys.Place, name string) { fmt.Fprintf(out, "stored %s below %s\n", name, place) })
}

// printProtection says where a stack's keys are, or that it has none.
func printProtection(out io.Writer, p stack.Params) {
	if paths := p.KeyPaths(); len(paths) > 0 {
		fmt.Fprintf(out, "the keys are in Parameter Store, below %s. Keep a copy outside this account: see `quorate manual aws#keep-a-copy-of-the-keys`\n", strings.Join(paths, " and "))
	}
	if p.CAPath() == "" {
		fmt.Fprintln(out, "the stack has no TLS; see `quorate manual aws#protect-an-open-stack`")
	} else {
		fmt.Fprintf(out, "a client needs a certificate: `quorate tls issue NAME --stack %s --role client --out DIR`\n", p.Stack)
	}
}
