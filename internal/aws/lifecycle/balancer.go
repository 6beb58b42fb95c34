package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	elb "github.com/aws/aws-sdk-go-v2/service/elasticloadbalancingv2"
	"github.com/aws/aws-sdk-go-v2/service/elasticloadbalancingv2/types"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/failure"
)

const (
	// registration is the longest time that AWS names for registering a target.
	registration = 5 * time.Minute
	// healthLimit leaves the caller time for the signal.
	healthLimit = 7 * time.Second
)

// balanced returns cluster.ErrNotBalanced until the target groups are done with the machine.
// After the signal, CloudFormation takes an old machine out of them.
//
// An update must not hang on a role that lacks this right, or in a subnet that cannot reach
// this API. The first does not wait, and the second waits for as long as a registration takes.
func (c *Cloud) balanced(ctx context.Context, api *elb.Client, targetGroups []string, id string, duty cluster.Duty) error {
	ctx, cancel := context.WithTimeout(ctx, healthLimit)
	defer cancel()
	err := targetsReady(ctx, api, targetGroups, id, duty)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil || errors.Is(err, cluster.ErrNotBalanced) {
		c.healthFails = time.Time{}
		return err
	}
	c.healthFails = cmp.Or(c.healthFails, time.Now())
	if !denied(err) && time.Since(c.healthFails) < registration {
		return err
	}
	slog.Warn("signalling the stack without knowing whether the load balancer uses this machine; allow elasticloadbalancing:DescribeTargetHealth and a route to it", "error", err)
	return nil
}

func targetsReady(ctx context.Context, api *elb.Client, targetGroups []string, id string, duty cluster.Duty) error {
	for _, arn := range targetGroups {
		out, err := api.DescribeTargetHealth(ctx, &elb.DescribeTargetHealthInput{TargetGroupArn: &arn})
		if err != nil {
			return fmt.Errorf("reading the health of target group %s: %w", arn, err)
		}
		health := types.TargetHealth{State: types.TargetHealthStateEnumUnused, Reason: types.TargetHealthReasonEnumNotRegistered}
		for _, d := range out.TargetHealthDescriptions {
			if d.Target != nil && d.Target.Id != nil && *d.Target.Id == id && d.TargetHealth != nil {
				health = *d.TargetHealth
			}
		}
		if !settled(health, duty) {
			return fmt.Errorf("%w: it is %s (%s) in %s", cluster.ErrNotBalanced, health.State, health.Reason, arn)
		}
	}
	return nil
}

// settled says that waiting longer gains nothing. A spare fails its health checks until an old
// machine leaves, so it waits only for its registration.
func settled(h types.TargetHealth, duty cluster.Duty) bool {
	switch h.State {
	case types.TargetHealthStateEnumHealthy:
		return true
	case types.TargetHealthStateEnumUnhealthy:
		return duty == cluster.StandsBy
	}
	return h.Reason == types.TargetHealthReasonEnumNotInUse || h.Reason == types.TargetHealthReasonEnumHealthCheckDisabled
}

func denied(err error) bool {
	return strings.HasPrefix(failure.AWSCode(err), "AccessDenied")
}
