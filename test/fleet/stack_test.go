//go:build integration

package fleet

import (
	"encoding/base64"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling"
	"github.com/aws/aws-sdk-go-v2/service/cloudformation"
	cftypes "github.com/aws/aws-sdk-go-v2/service/cloudformation/types"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"go.yaml.in/yaml/v4"

	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/sys/yamlfile"
)

// made is what moto made of a stack's template.
type made struct {
	group, queue, bucket string
	subnets              []string
	zone                 string   // of its DNS records
	args                 []string // of the agent, as the machines' user data has them
	launchesFirst        bool     // the group's maintenance policy, which moto does not keep
	control, config      string   // quoratectl and its configuration file, likewise
	setup, environment   string   // setup.conf and the agent's variables, likewise
	blocked              string   // the description of BlockedAlarm
	program              string   // that new machines run; empty for the one that the tests have built
}

// anyZone stands for the zone until the template is made: moto's zones have
// ids that are none.
const anyZone = "Z00000000000000000000"

// copyBucket is the second region's bucket.
const copyBucket = "fleet-copy"

// deploy makes the stack in moto, of the very template that `quorate aws
// deploy` would send. Its network is the loopback one given, so that the
// instances' private addresses are hosts of this machine.
func (c *cloud) deploy(p stack.Params, region, zoneID string, given map[string]string) made {
	c.t.Helper()
	p.HostedZone, p.HostedZoneID = zone, anyZone
	p, err := p.Protected(nil)
	must(c.t, err)
	c.makeKeys(p)
	template, err := p.Template(region)
	must(c.t, err)
	fitToMoto(template, p.Stack)
	body, err := template.JSON()
	must(c.t, err)
	in := &cloudformation.CreateStackInput{StackName: aws.String(p.Stack), TemplateBody: aws.String(strings.ReplaceAll(string(body), anyZone, zoneID)),
		Capabilities: []cftypes.Capability{cftypes.CapabilityCapabilityIam}}
	if len(p.Regions) > 0 {
		in.Parameters = []cftypes.Parameter{{ParameterKey: aws.String(stack.CopyParameter), ParameterValue: aws.String(copyBucket)}}
	}
	for key, v := range given {
		in.Parameters = append(in.Parameters, cftypes.Parameter{ParameterKey: aws.String(key), ParameterValue: aws.String(v)})
	}
	_, err = c.cfn.CreateStack(c.t.Context(), in)
	must(c.t, err)
	m := c.complete(p.Stack, template)
	m.zone = zoneID
	return m
}

// fitToMoto changes a template where moto's CloudFormation differs from the real one.
func fitToMoto(template stack.Template, name string) {
	// moto's CloudFormation overlooks a balancer's type, and takes no TCP
	// listener for the application balancer that it then makes.
	template.Resources["Listener"].Properties["Protocol"] = "HTTP"
	// CloudFormation tags a stack's groups, and what they launch, with the
	// stack's name and their own; moto's does not.
	group := template.Resources[stack.GroupResource].Properties
	for key, v := range map[string]string{"stack-name": name, "logical-id": stack.GroupResource} {
		group["Tags"] = append(group["Tags"].([]any), map[string]any{"Key": "aws:cloudformation:" + key, "Value": v, "PropagateAtLaunch": true})
	}
}

// number reads a template's whole number, which is a float after a round trip through JSON.
func number(value any) int {
	n, _ := strconv.Atoi(fmt.Sprint(value))
	return n
}

// complete reads what moto has made of a template, and adds what it has left out.
func (c *cloud) complete(name string, template stack.Template) made {
	c.t.Helper()
	policy, _ := template.Resources[stack.GroupResource].Properties["InstanceMaintenancePolicy"].(map[string]any)
	m := made{launchesFirst: number(policy["MinHealthyPercentage"]) == 100}
	m.blocked, _ = template.Resources["BlockedAlarm"].Properties["AlarmDescription"].(string)
	for id, physical := range c.resources(name) {
		switch {
		case id == stack.GroupResource:
			m.group = physical
		case id == "Queue":
			m.queue = physical
		case id == "Bucket":
			m.bucket = physical
		case strings.HasPrefix(id, "Subnet") && !strings.HasSuffix(id, "Routes"):
			m.subnets = append(m.subnets, physical)
		case id == "Launch":
			files := c.files(physical)
			m.args, m.control, m.config = c.agentArgs(files["config.yaml"]), files["quoratectl"], files["config.yaml"]
			m.setup, m.environment = files["setup.conf"], files["environment"]
		}
	}
	c.hooks(m.group, template)
	// moto gives a message to a machine that died while it waited for one: it is
	// to come back sooner than after the stack's half minute.
	c.sqs(map[string]string{"Action": "SetQueueAttributes", "QueueUrl": m.queue, "Attribute.1.Name": "VisibilityTimeout", "Attribute.1.Value": "4"})
	return m
}

// hurried are the flags of a stack's agents with less patience than people
// have, so that a test takes seconds. What else differs from a real machine is
// where its disk is and which address it listens on.
func hurried(args []string) []string {
	out := with(args, "founding-wait", "8s", "dead-after", "6s", "backup-interval", "0")
	for i, a := range out {
		if strings.HasPrefix(a, "--peers=") {
			out[i] = a + "&every=2s"
		}
	}
	return out
}

// resources are the stack's, by logical id.
func (c *cloud) resources(name string) map[string]string {
	c.t.Helper()
	out, err := c.cfn.DescribeStackResources(c.t.Context(), &cloudformation.DescribeStackResourcesInput{StackName: aws.String(name)})
	must(c.t, err)
	found := map[string]string{}
	for _, r := range out.StackResources {
		if r.ResourceStatus != cftypes.ResourceStatusCreateComplete {
			c.t.Errorf("%s is %s: %s", aws.ToString(r.LogicalResourceId), r.ResourceStatus, aws.ToString(r.ResourceStatusReason))
		}
		found[aws.ToString(r.LogicalResourceId)] = aws.ToString(r.PhysicalResourceId)
	}
	return found
}

// files are those in the launch template's user data, by base name.
func (c *cloud) files(launch string) map[string]string {
	c.t.Helper()
	out, err := c.ec2.DescribeLaunchTemplateVersions(c.t.Context(), &ec2.DescribeLaunchTemplateVersionsInput{LaunchTemplateId: aws.String(launch)})
	must(c.t, err)
	raw, err := base64.StdEncoding.DecodeString(aws.ToString(out.LaunchTemplateVersions[0].LaunchTemplateData.UserData))
	must(c.t, err)
	var data struct {
		Files []struct{ Path, Content string } `yaml:"write_files"`
	}
	must(c.t, yaml.Unmarshal(raw, &data))
	files := map[string]string{}
	for _, file := range data.Files {
		files[path.Base(file.Path)] = file.Content
	}
	return files
}

// agentArgs are the machines' configuration file as flags, which a test can change one by one.
func (c *cloud) agentArgs(file string) (args []string) {
	c.t.Helper()
	settings, err := yamlfile.Parse([]byte(file))
	must(c.t, err)
	var etcdFlags []string
	for _, s := range settings.Pairs {
		values := s.Value.Texts()
		if s.Value.Kind != yamlfile.List {
			values = []string{s.Value.Text}
		}
		for _, v := range values {
			if s.Key == "etcd-flags" {
				etcdFlags = append(etcdFlags, v)
			} else {
				args = append(args, fmt.Sprintf("--%s=%s", s.Key, v))
			}
		}
	}
	if len(etcdFlags) > 0 {
		args = slices.Concat(args, []string{"--"}, etcdFlags)
	}
	return args
}

// hooks puts the lifecycle hooks that the template specifies: moto's
// CloudFormation does not read a group's LifecycleHookSpecificationList.
func (c *cloud) hooks(group string, template stack.Template) {
	c.t.Helper()
	specs, _ := template.Resources[stack.GroupResource].Properties["LifecycleHookSpecificationList"].([]any)
	if len(specs) == 0 {
		c.t.Fatal("the template has no lifecycle hooks")
	}
	for _, s := range specs {
		hook := s.(map[string]any)
		_, err := c.asg.PutLifecycleHook(c.t.Context(), &autoscaling.PutLifecycleHookInput{AutoScalingGroupName: aws.String(group),
			LifecycleHookName: aws.String(hook["LifecycleHookName"].(string)), LifecycleTransition: aws.String(hook["LifecycleTransition"].(string)),
			DefaultResult: aws.String(hook["DefaultResult"].(string)), HeartbeatTimeout: aws.Int32(int32(number(hook["HeartbeatTimeout"])))})
		must(c.t, err)
	}
}

// params are those of a stack whose machines install nothing: they run what
// this test has built.
func params(size int, cidr string) stack.Params {
	p := stack.Default()
	p.Stack, p.Size, p.VPCCIDR, p.DNSTTL = "fleet", size, cidr, time.Second
	p.BinaryURL, p.BinarySHA256 = "https://example.com/quorate", strings.Repeat("0", 64)
	return p
}
