package deploy

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const rightsPage = "../../../../docs/deploy/aws-rights.md"

// resourceRights are what CloudFormation calls for each type: the permissions of the handlers in its
// resource schema, less those for properties that no template sets. A name without a service has the previous one's.
var resourceRights = map[string]string{
	"AWS::AutoScaling::AutoScalingGroup": "autoscaling:CreateAutoScalingGroup UpdateAutoScalingGroup DeleteAutoScalingGroup DescribeAutoScalingGroups CreateOrUpdateTags " +
		"PutLifecycleHook DeleteLifecycleHook AttachLoadBalancerTargetGroups SuspendProcesses ResumeProcesses TerminateInstanceInAutoScalingGroup " +
		"ec2:RunInstances CreateTags iam:PassRole CreateServiceLinkedRole",
	"AWS::CloudWatch::Alarm":                "cloudwatch:PutMetricAlarm DescribeAlarms DeleteAlarms ListTagsForResource TagResource UntagResource",
	"AWS::EC2::InternetGateway":             "ec2:CreateInternetGateway DescribeInternetGateways DeleteInternetGateway CreateTags DeleteTags",
	"AWS::EC2::LaunchTemplate":              "ec2:CreateLaunchTemplate CreateLaunchTemplateVersion DescribeLaunchTemplates DeleteLaunchTemplate CreateTags DeleteTags",
	"AWS::EC2::Route":                       "ec2:CreateRoute ReplaceRoute DeleteRoute DescribeRouteTables",
	"AWS::EC2::RouteTable":                  "ec2:CreateRouteTable DescribeRouteTables DeleteRouteTable",
	"AWS::EC2::SecurityGroup":               "ec2:CreateSecurityGroup DescribeSecurityGroups DeleteSecurityGroup AuthorizeSecurityGroupEgress RevokeSecurityGroupEgress",
	"AWS::EC2::SecurityGroupEgress":         "ec2:AuthorizeSecurityGroupEgress RevokeSecurityGroupEgress UpdateSecurityGroupRuleDescriptionsEgress DescribeSecurityGroupRules",
	"AWS::EC2::SecurityGroupIngress":        "ec2:AuthorizeSecurityGroupIngress RevokeSecurityGroupIngress UpdateSecurityGroupRuleDescriptionsIngress DescribeSecurityGroupRules",
	"AWS::EC2::Subnet":                      "ec2:CreateSubnet ModifySubnetAttribute DeleteSubnet DescribeSubnets DescribeNetworkAcls DescribeAvailabilityZones DescribeAccountAttributes",
	"AWS::EC2::SubnetRouteTableAssociation": "ec2:AssociateRouteTable ReplaceRouteTableAssociation DisassociateRouteTable",
	"AWS::EC2::VPC":                         "ec2:CreateVpc ModifyVpcAttribute DescribeVpcs DescribeVpcAttribute DeleteVpc",
	"AWS::EC2::VPCEndpoint":                 "ec2:CreateVpcEndpoint ModifyVpcEndpoint DescribeVpcEndpoints DeleteVpcEndpoints",
	"AWS::EC2::VPCGatewayAttachment":        "ec2:AttachInternetGateway DetachInternetGateway",
	"AWS::ElasticLoadBalancingV2::Listener": "elasticloadbalancing:CreateListener ModifyListener DescribeListeners DeleteListener",
	"AWS::ElasticLoadBalancingV2::LoadBalancer": "elasticloadbalancing:CreateLoadBalancer ModifyLoadBalancerAttributes SetSecurityGroups SetSubnets AddTags " +
		"DescribeLoadBalancers DeleteLoadBalancer iam:CreateServiceLinkedRole",
	"AWS::ElasticLoadBalancingV2::TargetGroup": "elasticloadbalancing:CreateTargetGroup ModifyTargetGroup ModifyTargetGroupAttributes DescribeTargetGroups DeleteTargetGroup",
	"AWS::Events::Rule":                        "events:PutRule DescribeRule DeleteRule PutTargets ListTargetsByRule RemoveTargets",
	"AWS::IAM::InstanceProfile":                "iam:CreateInstanceProfile GetInstanceProfile DeleteInstanceProfile AddRoleToInstanceProfile RemoveRoleFromInstanceProfile PassRole",
	"AWS::IAM::Role": "iam:CreateRole GetRole UpdateRole UpdateRoleDescription UpdateAssumeRolePolicy DeleteRole PutRolePolicy GetRolePolicy DeleteRolePolicy " +
		"ListRolePolicies ListAttachedRolePolicies TagRole UntagRole",
	"AWS::S3::Bucket": "s3:CreateBucket ListBucket PutEncryptionConfiguration PutBucketOwnershipControls PutBucketPublicAccessBlock PutBucketVersioning " +
		"PutLifecycleConfiguration PutBucketTagging GetBucketAcl GetEncryptionConfiguration GetReplicationConfiguration", // it is retained, so never deleted
	"AWS::S3::BucketPolicy":  "s3:PutBucketPolicy GetBucketPolicy",
	"AWS::SNS::Subscription": "sns:Subscribe GetSubscriptionAttributes SetSubscriptionAttributes Unsubscribe",
	"AWS::SNS::Topic":        "sns:CreateTopic GetTopicAttributes SetTopicAttributes GetDataProtectionPolicy ListSubscriptionsByTopic ListTagsForResource TagResource DeleteTopic",
	"AWS::SQS::Queue":        "sqs:CreateQueue GetQueueUrl GetQueueAttributes SetQueueAttributes ListQueueTags TagQueue DeleteQueue",
	"AWS::SQS::QueuePolicy":  "sqs:SetQueueAttributes",

	// The types of the parameter for the image.
	"AWS::EC2::Image":     "ec2:DescribeImages",
	"AWS::SSM::Parameter": "ssm:GetParameters",
}

// callRights are the rights of the calls that IAM knows by another name, or not at all.
var callRights = map[string]string{
	"s3:HeadBucket":         "s3:ListBucket",
	"s3:HeadObject":         "s3:GetObject",
	"s3:ListBuckets":        "s3:ListAllMyBuckets",
	"s3:ListObjectVersions": "s3:ListBucketVersions",
	"s3:DeleteObjects":      "s3:DeleteObject DeleteObjectVersion",
	"sts:GetCallerIdentity": "",
}

func expand(rights string) (all []string) {
	service := ""
	for _, name := range strings.Fields(rights) {
		if prefix, rest, has := strings.Cut(name, ":"); has {
			service, name = prefix, rest
		}
		all = append(all, service+":"+name)
	}
	return all
}

// pagePolicy returns the text of the page's policy, and a test for the actions that it allows on some resource.
func pagePolicy(t *testing.T) (text string, allows func(action string) bool) {
	t.Helper()
	page, err := os.ReadFile(rightsPage)
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ = strings.Cut(string(page), "```json\n")
	text, _, _ = strings.Cut(text, "```")
	var policy struct {
		Statement []struct {
			Effect string
			Action []string
		}
	}
	if err := json.Unmarshal([]byte(text), &policy); err != nil {
		t.Fatalf("the policy in %s: %v", rightsPage, err)
	}
	var patterns []string
	for _, s := range policy.Statement {
		if s.Effect == "Allow" {
			patterns = append(patterns, s.Action...)
		}
	}
	return text, func(action string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool { matches, _ := path.Match(pattern, action); return matches })
	}
}

// productFiles parses the Go files that match, without the tests.
func productFiles(t *testing.T, pattern string) (files []*ast.File) {
	t.Helper()
	names, _ := filepath.Glob(pattern)
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

// sdkCalls finds a file's calls by their input types, such as ec2.DescribeVpcsInput.
func sdkCalls(file *ast.File) (calls []string) {
	services := map[string]string{} // by the package's name in this file
	for _, imp := range file.Imports {
		if service, is := strings.CutPrefix(strings.Trim(imp.Path.Value, `"`), "github.com/aws/aws-sdk-go-v2/service/"); is && !strings.Contains(service, "/") {
			services[service] = service
			if imp.Name != nil {
				services[imp.Name.Name] = service
			}
		}
	}
	for node := range ast.Preorder(file) {
		if s, is := node.(*ast.SelectorExpr); is {
			pkg, _ := s.X.(*ast.Ident)
			if call, isInput := strings.CutSuffix(s.Sel.Name, "Input"); isInput && pkg != nil && services[pkg.Name] != "" {
				calls = append(calls, services[pkg.Name]+":"+call)
			}
		}
	}
	return calls
}

func TestRightsPageCoversTheCalls(t *testing.T) {
	_, allows := pagePolicy(t)
	var calls []string
	for _, file := range slices.Concat(productFiles(t, "*.go"), productFiles(t, "../../../cli/aws*.go")) {
		calls = append(calls, sdkCalls(file)...)
	}
	if len(calls) < 30 {
		t.Errorf("found only %q", calls)
	}
	for _, call := range calls {
		rights, differ := callRights[call]
		if !differ {
			rights = call
		}
		for _, right := range expand(rights) {
			if !allows(right) {
				t.Errorf("%s lacks %s, for the call %s", rightsPage, right, call)
			}
		}
	}
}

// The types come from the source, so that no optional feature is left out.
func TestRightsPageCoversTheResources(t *testing.T) {
	_, allows := pagePolicy(t)
	typeName, used := regexp.MustCompile(`AWS::\w+::\w+`), map[string]bool{}
	for _, file := range productFiles(t, "../*.go") {
		for node := range ast.Preorder(file) {
			if literal, is := node.(*ast.BasicLit); is {
				for _, kind := range typeName.FindAllString(literal.Value, -1) {
					used[kind] = true
				}
			}
		}
	}
	for kind := range used {
		if resourceRights[kind] == "" {
			t.Errorf("a template has %s: add its rights to resourceRights and to %s", kind, rightsPage)
		}
	}
	for kind, rights := range resourceRights {
		if !used[kind] {
			t.Errorf("no template has %s: remove its rights", kind)
		}
		for _, right := range expand(rights) {
			if !allows(right) {
				t.Errorf("%s lacks %s, for %s", rightsPage, right, kind)
			}
		}
	}
}

func TestRightsPageFitsAManagedPolicy(t *testing.T) {
	text, allows := pagePolicy(t)
	if size := len(strings.Join(strings.Fields(text), "")); size > 6144 {
		t.Errorf("the policy has %d characters without white space, and IAM takes 6144", size)
	}
	if allows("iam:CreateUser") {
		t.Error("the policy allows what no stack needs")
	}
}
