package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/deploy/stack/deploy"
	"github.com/quorate/quorate/internal/sys/input"
)

// needsOf is what the stack in the i-th region needs of the account. stacks are those that all regions have now.
func needsOf(p stack.Params, i int, stacks []deploy.Deployed) deploy.Needs {
	exists := func(d deploy.Deployed) bool { return d.Resources != nil }
	n := deploy.Needs{Stack: p.Stack, Type: p.InstanceType, Subnets: p.Subnets,
		Exists: exists(stacks[i]), Running: slices.ContainsFunc(stacks, exists)}
	n.Machines, n.Arch = p.MachinesIn(regionsOf(p.Regions)[i])
	if p.VPC == "" {
		n.Zones = p.Zones
	}
	launch, _ := stacks[i].Resources[stack.LaunchResource].Properties["LaunchTemplateData"].(map[string]any)
	n.WasType, _ = launch["InstanceType"].(string)
	return n
}

// checkAccount refuses a deployment that would surely fail in some region. The warnings are lines to print.
func checkAccount(ctx context.Context, parts []deploy.Part) (warnings string, err error) {
	found := deploy.CheckAll(ctx, parts)
	if ctx.Err() != nil {
		return "", fmt.Errorf("checking the account: %w", context.Cause(ctx))
	}
	var refusals []error
	for _, f := range found {
		if f.Refuses {
			refusals = append(refusals, fmt.Errorf("%s: %s", f.Region, f.Text))
		} else {
			warnings += fmt.Sprintf("warning: %s: %s\n", f.Region, f.Text)
		}
	}
	if len(refusals) == 0 {
		return warnings, nil
	}
	return warnings, input.Bad(errors.Join(append(refusals, errors.New("nothing was created or changed"))...))
}
