package deploy

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	ec2types "github.com/aws/aws-sdk-go-v2/service/ec2/types"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/slice"
)

func filter(name string, values ...string) []ec2types.Filter {
	return []ec2types.Filter{{Name: &name, Values: values}}
}

func (s *survey) instanceType(ctx context.Context, name string) (unknown cluster.Fact[instanceType]) {
	out, err := s.ask.types(ctx, &ec2.DescribeInstanceTypesInput{InstanceTypes: []ec2types.InstanceType{ec2types.InstanceType(name)}})
	switch {
	case failure.AWSCode(err) == "InvalidInstanceType":
		return cluster.Absent[instanceType]()
	case err != nil || len(out.InstanceTypes) == 0:
		s.fail("ec2:DescribeInstanceTypes", err, typeCheck, vcpuCheck)
		return unknown
	}
	return cluster.Known(typeOf(out.InstanceTypes[0]))
}

func typeOf(info ec2types.InstanceTypeInfo) instanceType {
	var t instanceType
	if info.VCpuInfo != nil {
		t.vcpus = int(aws.ToInt32(info.VCpuInfo.DefaultVCpus))
	}
	if info.ProcessorInfo != nil {
		t.archs = slice.Map(info.ProcessorInfo.SupportedArchitectures, func(arch ec2types.ArchitectureType) string { return string(arch) })
	}
	return t
}

// zones are those of the subnets. Without any, they are what Fn::GetAZs is documented to list:
// the zones that have a default subnet, or all if none has, in alphabetical order.
func (s *survey) zones(ctx context.Context, subnets []string) (unknown cluster.Fact[[]string]) {
	in := &ec2.DescribeSubnetsInput{SubnetIds: subnets}
	if len(subnets) == 0 {
		in.Filters = filter("default-for-az", "true")
	}
	found, err := s.ask.subnets(ctx, in)                    // one page, because no page size is given
	if failure.AWSCode(err) == "InvalidSubnetID.NotFound" { // no refusal, because EC2 says that of a very new subnet too
		err = errors.New("the region lacks one of --subnets, so the stack will fail unless that subnet is seconds old")
	}
	if err != nil || len(found.Subnets) < len(subnets) {
		s.fail("ec2:DescribeSubnets", err, zoneCheck)
		return unknown
	}
	zones := slice.Map(found.Subnets, func(subnet ec2types.Subnet) string { return aws.ToString(subnet.AvailabilityZone) })
	slices.Sort(zones)
	if len(subnets) > 0 {
		return cluster.Known(slices.Compact(zones))
	}
	listed, err := s.ask.zones(ctx, &ec2.DescribeAvailabilityZonesInput{Filters: filter("zone-type", "availability-zone")})
	if err != nil || len(listed.AvailabilityZones) == 0 {
		s.fail("ec2:DescribeAvailabilityZones", err, zoneCheck)
		return unknown
	}
	all := slice.Map(listed.AvailabilityZones, func(zone ec2types.AvailabilityZone) string { return aws.ToString(zone.ZoneName) })
	slices.Sort(all)
	if withDefault := slice.Without(all, slice.Without(all, zones)); len(withDefault) > 0 {
		return cluster.Known(withDefault)
	}
	return cluster.Known(all)
}

// offerings are the zones of each type. The names include common types, so an empty answer proves nothing.
func (s *survey) offerings(ctx context.Context, names []string) (unknown cluster.Fact[map[string][]string]) {
	const action = "ec2:DescribeInstanceTypeOfferings"
	zones := map[string][]string{}
	pages := ec2.NewDescribeInstanceTypeOfferingsPaginator(s.ask,
		&ec2.DescribeInstanceTypeOfferingsInput{LocationType: ec2types.LocationTypeAvailabilityZone, Filters: filter("instance-type", names...)})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			s.fail(action, err, zoneCheck)
			return unknown
		}
		for _, o := range page.InstanceTypeOfferings {
			name := string(o.InstanceType)
			zones[name] = append(zones[name], aws.ToString(o.Location))
			slices.Sort(zones[name])
		}
	}
	if len(zones) == 0 {
		s.fail(action, nil, zoneCheck)
		return unknown
	}
	return cluster.Known(zones)
}

// instances are those that surely count against an On-Demand quota: not Spot instances, nor those on a Dedicated Host.
func (s *survey) instances(ctx context.Context, stack string) (unknown cluster.Fact[[]runningInstance]) {
	var all []runningInstance
	pages := ec2.NewDescribeInstancesPaginator(s.ask, &ec2.DescribeInstancesInput{Filters: filter("instance-state-name", "running"), MaxResults: aws.Int32(1000)})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			s.fail("ec2:DescribeInstances", err, vcpuCheck)
			return unknown
		}
		for _, reservation := range page.Reservations {
			for _, i := range reservation.Instances {
				if counted, counts := onDemand(i, stack); counts {
					all = append(all, counted)
				}
			}
		}
	}
	return cluster.Known(all)
}

func onDemand(i ec2types.Instance, stack string) (_ runningInstance, counts bool) {
	if i.InstanceLifecycle != "" || i.CpuOptions == nil || i.Placement != nil && i.Placement.Tenancy == ec2types.TenancyHost {
		return runningInstance{}, false
	}
	// CloudFormation names the group STACK-LOGICALID-RANDOM.
	own := slices.ContainsFunc(i.Tags, func(t ec2types.Tag) bool {
		return aws.ToString(t.Key) == "aws:autoscaling:groupName" && strings.HasPrefix(aws.ToString(t.Value), stack+"-Group-")
	})
	vcpus := aws.ToInt32(i.CpuOptions.CoreCount) * aws.ToInt32(i.CpuOptions.ThreadsPerCore)
	return runningInstance{typeName: string(i.InstanceType), vcpus: int(vcpus), own: own}, true
}

// vpcs counts the account's own. Those that other accounts share with it use their owners' quotas.
func (s *survey) vpcs(ctx context.Context) (unknown cluster.Fact[int]) {
	account, err := s.region.Account(ctx)
	if err != nil {
		s.fail("sts:GetCallerIdentity", err, vpcCheck)
		return unknown
	}
	out, err := s.ask.vpcs(ctx, &ec2.DescribeVpcsInput{}) // one page, because no page size is given
	if err != nil {
		s.fail("ec2:DescribeVpcs", err, vpcCheck)
		return unknown
	}
	return cluster.Known(len(slices.DeleteFunc(out.Vpcs, func(v ec2types.Vpc) bool { return aws.ToString(v.OwnerId) != account })))
}
