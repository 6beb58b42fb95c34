package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/cloudformation"
	"github.com/aws/aws-sdk-go-v2/service/ssm"

	"github.com/quorate/quorate/internal/deploy/stack/deploy"
)

// checkAccount finds what would fail the test after money is spent. It only reads.
func (t *trial) checkAccount(ctx context.Context) (warnings []string, err error) {
	if err := t.checkRights(ctx); err != nil {
		return nil, err
	}
	needs := deploy.Needs{Stack: t.stack, Type: t.params.InstanceType, Subnets: t.params.Subnets, Replaces: true}
	needs.Machines, needs.Arch = t.params.MachinesIn("")
	if t.params.VPC == "" {
		needs.Zones = t.params.Zones
	}
	var refusals []string
	for _, f := range deploy.CheckAll(ctx, []deploy.Part{{Region: t.region, Needs: needs}}) {
		if f.Refuses {
			refusals = append(refusals, f.Text)
		} else {
			warnings = append(warnings, f.Text)
		}
	}
	if len(refusals) > 0 {
		return nil, errors.New(strings.Join(refusals, "\n") + "\nFlags go in DEPLOY_FLAGS='…'")
	}
	return warnings, nil
}

// checkRights tries one right of each of the two policies, on things that do not exist. Only a refusal counts.
func (t *trial) checkRights(ctx context.Context) error {
	_, stacks := t.cfn.DescribeStacks(ctx, &cloudformation.DescribeStacksInput{StackName: &t.stack})
	_, commands := t.ssm.GetCommandInvocation(ctx, &ssm.GetCommandInvocationInput{
		CommandId: aws.String("00000000-0000-0000-0000-000000000000"), InstanceId: aws.String("i-00000000000000000")})
	for _, err := range []error{stacks, commands} {
		if err != nil && refusal.MatchString(err.Error()) {
			return fmt.Errorf("%w\ntest/realaws/README.md lists the rights that the test needs", err)
		}
	}
	return nil
}
