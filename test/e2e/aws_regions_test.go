//go:build integration

package e2e

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/cloudformation"

	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/deploy/stack/deploy"
	"github.com/quorate/quorate/internal/testutil/moto"
	"github.com/quorate/quorate/internal/testutil/quoratebin"
)

var awsRegions = []string{"eu-central-1", "eu-west-1", "eu-north-1"}

// inRegions is a command for five machines in the first n regions.
func inRegions(n int, command ...string) []string {
	return slices.Concat(command, awsFlags, []string{"--size", "5", "--address", "private", "--regions", strings.Join(awsRegions[:n], ",")})
}

// releasedAWS runs an aws command of a release.
func releasedAWS(t *testing.T, release string, args ...string) []byte {
	t.Helper()
	path, err := quoratebin.Released(release)
	must(t, err)
	var errOut strings.Builder
	cmd := exec.CommandContext(t.Context(), path, append([]string{"aws"}, args...)...)
	cmd.Stderr = &errOut
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: quorate aws %s: %v\n%s%s", release, strings.Join(args, " "), err, out, errOut.String())
	}
	return out
}

// moto does not say what CloudFormation would replace. So this compares the templates: no
// name is lost, and the network, the bucket, the load balancer and, but for its size and warmup, the group
// are declared as before.
func TestReleasedStacksUpdateInPlace(t *testing.T) {
	t.Parallel()
	updatable := []string{"AWS::EC2::LaunchTemplate", "AWS::IAM::Role", "AWS::CloudWatch::Alarm", "AWS::Events::Rule"}
	first, second := []string{"template", "-o", "json", "--region", awsRegions[0]}, []string{"template", "-o", "json", "--region", awsRegions[1]}
	single := slices.Concat([]string{"template", "-o", "json"}, awsFlags)
	for _, release := range quoratebin.Releases() {
		for _, c := range [][2][]string{
			{single, single},
			{inRegions(2, first...), inRegions(2, first...)}, {inRegions(2, second...), inRegions(2, second...)},
			{inRegions(2, first...), inRegions(3, first...)}, {inRegions(2, second...), inRegions(3, second...)},
		} {
			var old, now stack.Template
			must(t, json.Unmarshal(releasedAWS(t, release, c[0]...), &old))
			out, _ := runAWS(t, 0, slices.Concat(c[1], []string{"--insecure"})...)
			must(t, json.Unmarshal([]byte(out), &now))
			for _, size := range []string{"MinSize", "MaxSize", "DesiredCapacity", "InstanceMaintenancePolicy", "DefaultInstanceWarmup"} {
				old.Resources[stack.GroupResource].Properties[size] = now.Resources[stack.GroupResource].Properties[size]
			}
			for id, was := range old.Resources {
				is := now.Resources[id]
				if is.Type != was.Type || !slices.Contains(updatable, was.Type) && !reflect.DeepEqual(is.Properties, was.Properties) {
					t.Errorf("%s to %v: %s was %v, and is %v", release, c[1], id, was, is)
				}
			}
			for name, was := range old.Parameters {
				if now.Parameters[name].Type != was.Type {
					t.Errorf("%s to %v: parameter %s is lost", release, c[1], name)
				}
			}
			for name, was := range old.Outputs {
				if !reflect.DeepEqual(now.Outputs[name].Value, was.Value) {
					t.Errorf("%s to %v: output %s has changed", release, c[1], name)
				}
			}
		}
	}
}

// stackIn is the stack's physical ids and parameters in a region, the latter as "parameter NAME".
func stackIn(t *testing.T, region string) map[string]string {
	t.Helper()
	cfg, err := config.LoadDefaultConfig(t.Context(), config.WithRegion(region))
	must(t, err)
	out, err := cloudformation.NewFromConfig(cfg).DescribeStackResources(t.Context(), &cloudformation.DescribeStackResourcesInput{StackName: aws.String("alpha")})
	must(t, err)
	all := map[string]string{}
	for _, r := range out.StackResources {
		all[aws.ToString(r.LogicalResourceId)] = aws.ToString(r.PhysicalResourceId)
	}
	d, err := deploy.In(cfg).Deployed(t.Context(), "alpha")
	must(t, err)
	for name, v := range d.Parameters {
		all["parameter "+name] = v
	}
	return all
}

// wantLayout checks the groups' sizes, and that every stack has the same two buckets.
func wantLayout(t *testing.T, sizes ...int) (store, second string) {
	t.Helper()
	out, _ := runAWS(t, 0, "status", "--stack", "alpha", "-o", "json", "--regions", strings.Join(awsRegions[:len(sizes)], ","))
	store, second = stackIn(t, awsRegions[0])["Bucket"], stackIn(t, awsRegions[1])[stack.CopyResource]
	for i, s := range parsed[[]deploy.Status](t, out) {
		has := stackIn(t, awsRegions[i])
		if s.Region != awsRegions[i] || s.Desired != sizes[i] || second == "" || has["parameter CopyBucket"] != second || i > 0 && has["parameter Bucket"] != store {
			t.Errorf("%s: %d machines and %v; want %d, and the buckets %q and %q", s.Region, s.Desired, has, sizes[i], store, second)
		}
	}
	return store, second
}

// TestDeployKeepsTheCopy: the second region's stack is gone, and its bucket is not. The new stack
// uses that bucket, which may hold the ledger.
func TestDeployKeepsTheCopy(t *testing.T) {
	frontedMoto(t, unlinted)
	moto.Bucket(t, os.Getenv("AWS_ENDPOINT_URL"), "left-behind")
	template, _ := runAWS(t, 0, inRegions(2, "template", "--insecure", "-o", "json", "--region", awsRegions[0])...)
	cfg, err := config.LoadDefaultConfig(t.Context(), config.WithRegion(awsRegions[0]))
	must(t, err)
	first, err := deploy.In(cfg).Prepare(t.Context(), deploy.Input{Stack: "alpha", Template: template, Parameters: map[string]string{stack.CopyParameter: "left-behind"}})
	must(t, err)
	_, err = first.Execute(t.Context())
	must(t, err)

	out, _ := runAWS(t, 0, inRegions(2, "deploy", "--yes", "--in-turn")...)
	wantAll(t, out, "eu-west-1: using bucket left-behind", "eu-west-1: a new stack")
	if has := stackIn(t, awsRegions[1]); has["parameter CopyBucket"] != "left-behind" || has[stack.CopyResource] != "" {
		t.Errorf("the second stack has %v", has)
	}
	out, _ = runAWS(t, 0, "delete", "--stack", "gone", "--yes", "--regions", "eu-central-1,eu-west-1", "--destroy-bucket", "left-behind")
	wantAll(t, out, "eu-west-1: deleted bucket left-behind")
}

// TestDeployAddsARegion updates the two stacks of the last release, adds
// a third, and refuses the updates that would harm them.
func TestDeployAddsARegion(t *testing.T) {
	frontedMoto(t, unlinted)
	releasedAWS(t, lastRelease, inRegions(2, "deploy", "--yes")...)
	kept := func() map[string]string {
		all := map[string]string{}
		for _, region := range awsRegions[:2] {
			has := stackIn(t, region)
			for _, id := range []string{"Bucket", "Vpc", stack.GroupResource} {
				all[region+" "+id] = has[id]
			}
		}
		return all
	}
	before := kept()

	out, _ := runAWS(t, 0, inRegions(2, "deploy", "--yes")...)
	wantAll(t, out, "eu-central-1: changes to stack", "eu-west-1: changes to stack", "layout 3+2", "losing eu-central-1 leaves 2 of 5 voters: the cluster STOPS")
	store, second := wantLayout(t, 3, 2)
	// moto recreates a group for any change, such as its warmup or its size.
	// TestReleasedStacksUpdateInPlace shows that nothing else of it changes.
	wantKeptBut := func(groupsIn ...string) {
		t.Helper()
		after := kept()
		for _, region := range groupsIn {
			before[region+" "+stack.GroupResource] = after[region+" "+stack.GroupResource]
		}
		if !maps.Equal(before, after) {
			t.Errorf("resources were replaced: %v, then %v", before, after)
		}
	}
	wantKeptBut(awsRegions[:2]...)

	_, errOut := runAWS(t, 2, inRegions(3, "deploy", "--yes")...)
	wantAll(t, errOut, "in-turn: required to add eu-north-1")
	out, _ = runAWS(t, 0, inRegions(3, "deploy", "--yes", "--in-turn")...)
	wantAll(t, out, "eu-north-1: a new stack", "layout 2+2+1")
	if s, c := wantLayout(t, 2, 2, 1); s != store || c != second {
		t.Errorf("the buckets were %s and %s, and are %s and %s", store, second, s, c)
	}
	wantKeptBut(awsRegions[0])

	_, errOut = runAWS(t, 2, append(inRegions(3, "deploy", "--yes"), "--vpc-cidr", "10.80.0.0/16")...)
	wantAll(t, errOut, "the VPC in eu-central-1 would be replaced")
	_, errOut = runAWS(t, 2, slices.Concat([]string{"deploy", "--yes", "--size", "5", "--address", "private", "--regions", "eu-central-1,eu-north-1,eu-west-1"}, awsFlags)...)
	wantAll(t, errOut, "the VPC in eu-north-1 would be replaced", "order of --regions")
	_, errOut = runAWS(t, 2, "delete", "--stack", "alpha", "--yes", "--regions", "eu-west-1,eu-west-1")
	wantAll(t, errOut, "eu-west-1 is listed twice")
}
