package aws

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling"
	autoscalingtypes "github.com/aws/aws-sdk-go-v2/service/autoscaling/types"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	ec2types "github.com/aws/aws-sdk-go-v2/service/ec2/types"
	"golang.org/x/sync/errgroup"

	machine "github.com/quorate/quorate/internal/aws"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Limits of one call, by the API's documentation.
const (
	idsACall    = 100 // values of one filter: 200
	placesACall = 50  // DescribeAutoScalingInstances
	groupsACall = 50
)

// clients are those of one region.
type clients struct {
	region string
	groups *autoscaling.Client
	ec2    *machine.EC2
	page   *int32
}

// ask asks all regions at once. Unless the source tolerates it, one that fails fails all:
// its machines would seem to be gone.
func (s *Source) ask(ctx context.Context) ([]answer, error) {
	regions, err := s.regions(ctx)
	if err != nil {
		return nil, err
	}
	value, err := s.value(ctx)
	if err != nil {
		return nil, err
	}
	one := func(ctx context.Context, c clients) (a answer, err error) {
		if s.at.tag {
			a, err = c.tagged(ctx, s.at.key, value)
		} else {
			a, err = c.inGroup(ctx, value)
		}
		if err != nil {
			return answer{}, fmt.Errorf("%s: %w", c.region, err)
		}
		return a, nil
	}
	if s.outages != nil && len(regions) > 1 {
		return s.outages.ask(ctx, s.at, regions, one)
	}
	answers := make([]answer, len(regions))
	work, ctx := errgroup.WithContext(ctx)
	for i, c := range regions {
		work.Go(func() (err error) {
			answers[i], err = one(ctx, c)
			return err
		})
	}
	return answers, work.Wait()
}

// regions are the clients of the regions wanted, this machine's by default.
func (s *Source) regions(ctx context.Context) ([]clients, error) {
	names := s.at.regions
	if len(names) == 0 {
		names = []string{""}
	}
	var all []clients
	for _, name := range names {
		c, err := s.region(ctx, name)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

func (s *Source) region(ctx context.Context, name string) (clients, error) {
	if c, ok := s.clients[name]; ok {
		return c, nil
	}
	cfg, err := machine.Load(ctx, name)
	if err != nil {
		return clients{}, err
	}
	c := clients{region: cfg.Region, groups: autoscaling.NewFromConfig(cfg), ec2: machine.OpenEC2(cfg)}
	if s.pageSize > 0 {
		c.page = &s.pageSize
	}
	s.clients[name] = c
	return c, nil
}

// value is the group's name or the tag's value; where the URL has none, that
// of this very machine, which is looked up once.
func (s *Source) value(ctx context.Context) (string, error) {
	if s.at.value != "" || s.own != "" {
		return s.at.value + s.own, nil
	}
	me, err := identity(ctx)
	if err != nil {
		return "", err
	}
	c, err := s.region(ctx, me.Region)
	if err != nil {
		return "", err
	}
	if s.at.tag {
		s.own, err = c.ownTag(ctx, me.InstanceID, s.at.key)
	} else {
		s.own, err = c.ownGroup(ctx, me.InstanceID)
	}
	return s.own, err
}

func (c clients) ownGroup(ctx context.Context, id string) (string, error) {
	places, err := c.places(ctx, []string{id})
	if err != nil {
		return "", err
	}
	if places[id].group == "" {
		return "", fmt.Errorf("this instance, %s, is not in an Auto Scaling group; name a group in the URL", id)
	}
	return places[id].group, nil
}

func (c clients) ownTag(ctx context.Context, id, key string) (string, error) {
	all, _, err := c.instances(ctx, "instance-id", []string{id})
	if err != nil {
		return "", err
	}
	for _, i := range all {
		for _, t := range i.Tags {
			if aws.ToString(i.InstanceId) == id && aws.ToString(t.Key) == key && aws.ToString(t.Value) != "" {
				return *t.Value, nil
			}
		}
	}
	return "", fmt.Errorf("this instance, %s, has no value for the tag %s", id, key)
}

// inGroup is the group and its instances. The instance ids are a filter and not
// a list, for an id in the list that EC2 does not know yet fails the call.
func (c clients) inGroup(ctx context.Context, name string) (answer, error) {
	found, err := c.describe(ctx, []string{name})
	if err != nil {
		return answer{}, err
	}
	if len(found) != 1 {
		return answer{}, fmt.Errorf("found %d Auto Scaling groups named %s, want exactly one", len(found), name)
	}
	a := answer{region: c.region, groups: []group{{name, int(aws.ToInt32(found[0].DesiredCapacity))}}, places: map[string]membership{}}
	tags := map[string]string{}
	for _, tag := range found[0].Tags {
		tags[aws.ToString(tag.Key)] = aws.ToString(tag.Value)
	}
	a.resource = path.Join(tags["aws:cloudformation:stack-name"], tags["aws:cloudformation:logical-id"])
	var ids []string
	for _, i := range found[0].Instances {
		id := aws.ToString(i.InstanceId)
		ids = append(ids, id)
		a.places[id] = membership{group: name, zone: aws.ToString(i.AvailabilityZone), lifecycle: string(i.LifecycleState), unhealthy: sick(i.HealthStatus)}
	}
	if len(ids) == 0 && a.groups[0].desired > 0 {
		a.vacant = fmt.Errorf("%s lists no instances although its desired capacity is %d; ignoring this answer", name, a.groups[0].desired)
		return a, nil
	}
	instances, account, err := c.instances(ctx, "instance-id", ids)
	a.machines, a.account = byID(instances), account
	return a, err
}

// tagged are the instances with the tag, their groups and their places in them.
func (c clients) tagged(ctx context.Context, key, value string) (answer, error) {
	found, account, err := c.instances(ctx, "tag:"+key, []string{literal.Replace(value)})
	if err != nil {
		return answer{}, err
	}
	if len(found) == 0 {
		return answer{region: c.region, vacant: errors.New("no instance has the tag; ignoring this answer")}, nil
	}
	a := answer{region: c.region, account: account, machines: byID(found)}
	ids := slice.Pick(found, func(i ec2types.Instance) (string, bool) {
		return aws.ToString(i.InstanceId), i.State == nil || i.State.Name != ec2types.InstanceStateNameTerminated
	})
	if a.places, err = c.places(ctx, ids); err != nil {
		return answer{}, err
	}
	for _, i := range found {
		if err := placed(i, a.places, a.machines[aws.ToString(i.InstanceId)]); err != nil {
			return answer{}, err
		}
	}
	names := slice.Map(slices.Collect(maps.Values(a.places)), func(m membership) string { return m.group })
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	groups, err := c.describe(ctx, names)
	if err == nil && len(groups) != len(names) {
		err = fmt.Errorf("found only %d of %d Auto Scaling groups", len(groups), len(names))
	}
	for _, g := range groups {
		a.groups = append(a.groups, group{aws.ToString(g.AutoScalingGroupName), int(aws.ToInt32(g.DesiredCapacity))})
	}
	return a, err
}

// placed wants every machine that EC2 says a group has launched to be in one: a
// place that is missing would hide that the machine is going away. The tag
// leaves an instance that is detached.
func placed(i ec2types.Instance, places map[string]membership, m instance) error {
	if _, ok := places[aws.ToString(i.InstanceId)]; ok || m.going() {
		return nil
	}
	for _, t := range i.Tags {
		if aws.ToString(t.Key) == "aws:autoscaling:groupName" {
			return fmt.Errorf("%s: EC2 tags it as part of group %s, but Auto Scaling lists it in no group", aws.ToString(i.InstanceId), aws.ToString(t.Value))
		}
	}
	return nil
}

// literal keeps EC2 from reading a filter's value as a pattern.
var literal = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`)

func sick(status *string) bool { return strings.EqualFold(aws.ToString(status), "Unhealthy") }

// describe are the groups of exactly these names.
func (c clients) describe(ctx context.Context, names []string) ([]autoscalingtypes.AutoScalingGroup, error) {
	var all []autoscalingtypes.AutoScalingGroup
	for some := range slices.Chunk(names, groupsACall) {
		pages := autoscaling.NewDescribeAutoScalingGroupsPaginator(c.groups, &autoscaling.DescribeAutoScalingGroupsInput{AutoScalingGroupNames: some, MaxRecords: c.page})
		for pages.HasMorePages() {
			page, err := pages.NextPage(ctx)
			if err != nil {
				return nil, fmt.Errorf("describing groups: %w", err)
			}
			all = append(all, slice.Where(page.AutoScalingGroups, func(g autoscalingtypes.AutoScalingGroup) bool {
				return slices.Contains(some, aws.ToString(g.AutoScalingGroupName))
			})...)
		}
	}
	return all, nil
}

// places are those of the instances that are in a group.
func (c clients) places(ctx context.Context, ids []string) (map[string]membership, error) {
	all := map[string]membership{}
	for some := range slices.Chunk(ids, placesACall) {
		pages := autoscaling.NewDescribeAutoScalingInstancesPaginator(c.groups, &autoscaling.DescribeAutoScalingInstancesInput{InstanceIds: some, MaxRecords: c.page})
		for pages.HasMorePages() {
			page, err := pages.NextPage(ctx)
			if err != nil {
				return nil, fmt.Errorf("describing instances of groups: %w", err)
			}
			for _, i := range page.AutoScalingInstances {
				all[aws.ToString(i.InstanceId)] = membership{group: aws.ToString(i.AutoScalingGroupName), zone: aws.ToString(i.AvailabilityZone),
					lifecycle: aws.ToString(i.LifecycleState), unhealthy: sick(i.HealthStatus)}
			}
		}
	}
	return all, nil
}

// instances are those that the filter lets through, terminated ones too, and their account.
func (c clients) instances(ctx context.Context, filter string, values []string) (all []ec2types.Instance, account string, _ error) {
	for some := range slices.Chunk(values, idsACall) {
		pages := ec2.NewDescribeInstancesPaginator(c.ec2, &ec2.DescribeInstancesInput{
			Filters: []ec2types.Filter{{Name: &filter, Values: some}}, MaxResults: c.page})
		for pages.HasMorePages() {
			page, err := pages.NextPage(ctx)
			if err != nil {
				return nil, "", fmt.Errorf("describing instances: %w", err)
			}
			for _, r := range page.Reservations {
				all, account = append(all, r.Instances...), aws.ToString(r.OwnerId)
			}
		}
	}
	return all, account, nil
}

func byID(all []ec2types.Instance) map[string]instance {
	out := map[string]instance{}
	for _, i := range all {
		m := instance{private: aws.ToString(i.PrivateIpAddress), public: aws.ToString(i.PublicIpAddress), ipv6: aws.ToString(i.Ipv6Address),
			launched: aws.ToTime(i.LaunchTime).UTC()}
		if i.State != nil {
			m.state = string(i.State.Name)
		}
		if i.Placement != nil {
			m.zone = aws.ToString(i.Placement.AvailabilityZone)
		}
		out[aws.ToString(i.InstanceId)] = m
	}
	return out
}
