//go:build integration

package lifecycle

import (
	"errors"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling"
	elb "github.com/aws/aws-sdk-go-v2/service/elasticloadbalancingv2"
	"github.com/aws/aws-sdk-go-v2/service/elasticloadbalancingv2/types"

	machine "github.com/quorate/quorate/internal/aws"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/awsproxy"
)

// balance attaches a target group to the group.
func (r rig) balance() {
	r.Helper()
	cfg, err := machine.Load(r.Context(), region)
	r.must(err)
	made, err := elb.NewFromConfig(cfg).CreateTargetGroup(r.Context(), &elb.CreateTargetGroupInput{Name: aws.String("t"), TargetType: types.TargetTypeEnumLambda}) // needs no VPC
	r.must(err)
	_, err = autoscaling.NewFromConfig(cfg).AttachLoadBalancerTargetGroups(r.Context(), &autoscaling.AttachLoadBalancerTargetGroupsInput{
		AutoScalingGroupName: aws.String("g"), TargetGroupARNs: []string{*made.TargetGroups[0].TargetGroupArn}})
	r.must(err)
}

func TestSignalWaitsForTheLoadBalancer(t *testing.T) {
	r := newRig(t, 1, "launching")
	r.tag()
	r.balance()
	self := peer(r.ids[0], cluster.Pending)
	signals := func(duty cluster.Duty) (bool, error) {
		before := r.proxy.Count("SignalResource")
		err := r.cloud.Announce(t.Context(), self, duty)
		return r.proxy.Count("SignalResource") > before, err
	}
	r.proxy.Inject("CompleteLifecycleAction", awsproxy.Denied)
	if sent, err := signals(cluster.Serves); sent || err == nil || errors.Is(err, cluster.ErrNotBalanced) {
		t.Errorf("held by its hook: signal %t; want the hook's error alone: %v", sent, err)
	}
	r.proxy.Heal()
	for _, c := range []struct {
		health awsproxy.Health
		duty   cluster.Duty
		want   bool
	}{
		{awsproxy.Registering, cluster.Serves, false}, {awsproxy.Registering, cluster.StandsBy, false},
		{awsproxy.Unhealthy, cluster.Serves, false}, {awsproxy.Unhealthy, cluster.StandsBy, true},
		{awsproxy.Healthy, cluster.Serves, true},
		{awsproxy.Health{State: "unused", Reason: "Target.NotInUse"}, cluster.Serves, true},
		{awsproxy.Health{State: "unavailable", Reason: "Target.HealthCheckDisabled"}, cluster.Serves, true},
		{awsproxy.Health{State: "unavailable", Reason: "Elb.InternalError"}, cluster.Serves, false},
	} {
		r.proxy.CheckTargets(func(string) awsproxy.Health { return c.health })
		if sent, err := signals(c.duty); sent != c.want || sent != (err == nil) || !sent && !errors.Is(err, cluster.ErrNotBalanced) {
			t.Errorf("%+v: signal %t, %v", c, sent, err)
		}
		if s := r.proxy.State(self.ID); s != "" {
			t.Fatalf("it is %s, and so would never be registered", s)
		}
	}

	r.proxy.Inject("DescribeTargetHealth", awsproxy.Fault{Status: 400, Code: "ValidationError", Message: "no"})
	if sent, err := signals(cluster.Serves); sent || err == nil {
		t.Errorf("unknown health: signal %t, %v", sent, err)
	}
	r.cloud.healthFails = time.Now().Add(-registration)
	if sent, err := signals(cluster.Serves); !sent || err != nil {
		t.Errorf("unknown health for long: signal %t, %v", sent, err)
	}
	r.cloud = New("")
	r.proxy.Inject("DescribeTargetHealth", awsproxy.Denied)
	if sent, err := signals(cluster.Serves); !sent || err != nil {
		t.Errorf("an earlier release's role: signal %t, %v", sent, err)
	}
}
