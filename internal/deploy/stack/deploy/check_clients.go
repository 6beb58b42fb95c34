package deploy

import (
	"context"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/aws-sdk-go-v2/service/servicequotas"
)

// call is a method of an SDK client.
type call[In, Out, Options any] = func(context.Context, *In, ...func(*Options)) (*Out, error)

// questions are the SDK calls of the checks. They are methods and not clients, because the linker
// keeps every method of a client that an interface may hold, and EC2's add 28 MB to the program.
type questions struct {
	types        call[ec2.DescribeInstanceTypesInput, ec2.DescribeInstanceTypesOutput, ec2.Options]
	offerings    call[ec2.DescribeInstanceTypeOfferingsInput, ec2.DescribeInstanceTypeOfferingsOutput, ec2.Options]
	instances    call[ec2.DescribeInstancesInput, ec2.DescribeInstancesOutput, ec2.Options]
	subnets      call[ec2.DescribeSubnetsInput, ec2.DescribeSubnetsOutput, ec2.Options]
	zones        call[ec2.DescribeAvailabilityZonesInput, ec2.DescribeAvailabilityZonesOutput, ec2.Options]
	vpcs         call[ec2.DescribeVpcsInput, ec2.DescribeVpcsOutput, ec2.Options]
	appliedQuota call[servicequotas.GetServiceQuotaInput, servicequotas.GetServiceQuotaOutput, servicequotas.Options]
	defaultQuota call[servicequotas.GetAWSDefaultServiceQuotaInput, servicequotas.GetAWSDefaultServiceQuotaOutput, servicequotas.Options]
}

// questionsIn are calls that give up after two attempts.
func questionsIn(cfg aws.Config) *questions {
	cfg.RetryMaxAttempts = 0
	cfg.Retryer = func() aws.Retryer {
		return retry.NewStandard(func(o *retry.StandardOptions) { o.MaxAttempts, o.MaxBackoff = 2, 500*time.Millisecond })
	}
	e, q := ec2.NewFromConfig(cfg), servicequotas.NewFromConfig(cfg)
	return &questions{types: e.DescribeInstanceTypes, offerings: e.DescribeInstanceTypeOfferings, instances: e.DescribeInstances,
		subnets: e.DescribeSubnets, zones: e.DescribeAvailabilityZones, vpcs: e.DescribeVpcs,
		appliedQuota: q.GetServiceQuota, defaultQuota: q.GetAWSDefaultServiceQuota}
}

// DescribeInstanceTypeOfferings is for the SDK's paginator.
func (q *questions) DescribeInstanceTypeOfferings(ctx context.Context, in *ec2.DescribeInstanceTypeOfferingsInput, o ...func(*ec2.Options)) (*ec2.DescribeInstanceTypeOfferingsOutput, error) {
	return q.offerings(ctx, in, o...)
}

// DescribeInstances is for the SDK's paginator.
func (q *questions) DescribeInstances(ctx context.Context, in *ec2.DescribeInstancesInput, o ...func(*ec2.Options)) (*ec2.DescribeInstancesOutput, error) {
	return q.instances(ctx, in, o...)
}
