package cli

import (
	"cmp"
	"context"
	"errors"
	"os"

	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/input"
)

// awsCmd is all that quorate does to AWS from an operator's machine.
type awsCmd struct {
	Template  awsTemplateCmd  `cmd:"" help:"Print a cluster's CloudFormation template."`
	IAMPolicy awsIAMPolicyCmd `cmd:"" name:"iam-policy" help:"Print the minimal IAM policy that an agent needs."`
	Deploy    awsDeployCmd    `cmd:"" help:"Create or update a cluster's stack. Shows the changes, asks, then waits for them."`
	Status    awsStatusCmd    `cmd:"" help:"Show a stack, its machines and its alarms. Exit code: 0 healthy, 1 not healthy."`
	Delete    awsDeleteCmd    `cmd:"" help:"Delete a stack. Shows what is deleted and what is kept, asks, then waits."`
}

// stackFlags describe a stack, alike for all commands that take one.
type stackFlags struct {
	stack.Params
}

// checked are the parameters, or all that is wrong with them. It assumes keys, because the stack may have them.
func (f stackFlags) checked(ctx context.Context) (stack.Params, error) {
	withKeys := f.Params
	withKeys.Keys = cmp.Or(f.Keys, "/keys")
	problems := withKeys.Validate()
	if info, err := os.Stat(f.Keys); len(problems) == 0 && err == nil && info.IsDir() {
		problems = append(problems, input.Field("keys", stack.ErrKeysPath))
	}
	if err := errors.Join(problems...); err != nil {
		return f.Params, input.Bad(err)
	}
	if len(f.BuiltInFlags()) == 0 {
		return f.Params, nil
	}
	builtIn, err := etcd.BuiltIn()
	if err != nil {
		return f.Params, err
	}
	if _, err := builtIn.Check(ctx, f.BuiltInFlags()); err != nil { // as the agent does
		return f.Params, input.Bad(input.Field("etcd-flags", err))
	}
	return f.Params, nil
}
