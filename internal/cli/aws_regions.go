package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/deploy/stack/deploy"
	"github.com/quorate/quorate/internal/sys/input"
)

// partsOf is a part for each region. The later regions are lent the first one's bucket,
// unless one is given, and all get the name of the second one's.
func partsOf(ctx context.Context, out io.Writer, p stack.Params, found foundStacks) ([]deploy.Part, error) {
	regions, stacks := found.regions, found.stacks
	var given map[string]string
	if len(regions) > 1 {
		second, err := surveyStacks(ctx, p, regions, stacks)
		if err != nil {
			return nil, err
		}
		if second.kept {
			p.CopyBucket = second.name
			fmt.Fprintf(out, "%s: using bucket %s, which an earlier stack left; this stack does not manage its settings\n", regions[1].Name, second.name)
		}
		given = map[string]string{stack.CopyParameter: second.name}
	}
	var parts []deploy.Part
	for i, name := range regionsOf(p.Regions) {
		t, err := p.Template(name)
		for _, id := range slices.Sorted(maps.Keys(stacks[i].Resources)) {
			err = cmp.Or(err, t.CheckRuleID(id, stacks[i].Resources[id].Properties))
		}
		if err != nil {
			return nil, input.Bad(err)
		}
		text, err := t.JSON()
		if err != nil {
			return nil, err
		}
		part := deploy.Part{Region: regions[i], Needs: needsOf(p, i, stacks), Input: deploy.Input{Stack: p.Stack, Template: string(text), Parameters: given}}
		if _, wants := t.Parameters[stack.BucketParameter]; wants {
			part.Loan = &deploy.Loan{Parameter: stack.BucketParameter, From: regions[0], Resource: "Bucket"}
		}
		parts = append(parts, part)
	}
	return parts, nil
}

// printPeering says what a new stack with private addresses will wait for.
func printPeering(out io.Writer, p stack.Params, prepared []deploy.Prepared) {
	creates := func(p deploy.Prepared) bool { return p.Err == nil && p.Changes.Creates }
	if len(prepared) < 2 || p.Address != "private" || !slices.ContainsFunc(prepared, creates) {
		return
	}
	fmt.Fprintln(out, "the new machines wait up to 30 minutes for the VPCs to be peered: do that in another terminal while this command runs; see `quorate manual regions#peer-the-vpcs`")
	if whole, err := netip.ParsePrefix(p.VPCCIDR); err == nil && !whole.Addr().IsPrivate() {
		fmt.Fprintf(out, "warning: the agents open the firewall only to private addresses, so the regions will not reach each other in %s; choose a --vpc-cidr within 10.0.0.0/8, 172.16.0.0/12 or 192.168.0.0/16\n", whole)
	}
}

// secondBucket is the bucket for the copy of the store.
type secondBucket struct {
	name string
	kept bool // it exists, and the stack that created it is gone
}

// surveyStacks checks that the stacks that exist can be updated in place, and
// finds their second bucket. Its name must never change by accident: after a takeover it
// holds the ledger. So a region that does not answer is an error.
func surveyStacks(ctx context.Context, p stack.Params, regions []*deploy.Region, stacks []deploy.Deployed) (secondBucket, error) {
	name := p.CopyBucket
	for i, d := range stacks {
		if err := keepsVPC(p, regions[i].Name, d); err != nil {
			return secondBucket{}, input.Bad(err)
		}
		name = cmp.Or(name, d.Parameters[stack.CopyParameter])
	}
	switch _, managed := stacks[1].Resources[stack.CopyResource]; {
	case name == "":
		return secondBucket{name: p.CopyName(strings.ToLower(rand.Text()[:16]))}, nil
	case managed || p.CopyBucket != "":
		return secondBucket{name: name}, nil
	}
	kept, err := regions[1].HasBucket(ctx, name)
	if err != nil {
		return secondBucket{}, fmt.Errorf("%w; if the second region has changed, create a bucket there and pass --copy-bucket", err)
	}
	return secondBucket{name, kept}, nil
}

// keepsVPC refuses an update that changes a region's VPC range. CloudFormation would replace
// the VPC with all its machines, and the usual cause, a new order of regions, also moves the buckets.
func keepsVPC(p stack.Params, region string, d deploy.Deployed) error {
	t, err := p.Template(region)
	if err != nil {
		return err
	}
	have, want := d.Resources["Vpc"].Properties["CidrBlock"], t.Resources["Vpc"].Properties["CidrBlock"]
	if have != nil && have != want {
		return fmt.Errorf("regions: the VPC in %s would be replaced, because its range would change from %v to %v; keep --vpc-cidr and the order of --regions, and add or remove regions only at the end",
			region, have, want)
	}
	return nil
}

// checkTurns refuses an order of deployment that would harm the cluster or never finish.
func (c awsDeployCmd) checkTurns(prepared []deploy.Prepared) error {
	var old, added []string
	changes := false
	for _, p := range prepared {
		if p.Err == nil && p.Changes.Creates {
			added = append(added, p.Region.Name)
			continue
		}
		old, changes = append(old, p.Region.Name), changes || p.Begins()
	}
	switch {
	case changes && len(prepared) > 2 && failures(prepared) != nil:
		return errors.New("regions: nothing was changed, because the other regions might give up machines to one that cannot be deployed")
	case len(added) == 0:
	case len(old) == 0 && c.InTurn && !c.HoldQuorum(added[:1]):
		return fmt.Errorf("in-turn: the machines in %s are no quorum, so their stack cannot finish before the others start; create the cluster without --in-turn", added[0])
	case changes && !c.HoldQuorum(old):
		return fmt.Errorf("regions: %s would shrink below a quorum before %s can join; add one region at a time", strings.Join(old, ","), strings.Join(added, ","))
	case changes && !c.InTurn:
		return fmt.Errorf("in-turn: required to add %s, because agents that do not look there yet would remove its members", strings.Join(added, ","))
	}
	return nil
}
