//go:build integration

package e2e

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// checkedDeploy deploys the stack alpha, and returns the standard error.
func checkedDeploy(t *testing.T, wantCode int, flags ...string) string {
	t.Helper()
	_, errOut := runAWS(t, wantCode, slices.Concat([]string{"deploy", "--yes"}, awsFlags, flags)...)
	return errOut
}

func wantWarnings(t *testing.T, errOut string, n int, parts ...string) {
	t.Helper()
	if strings.Count(errOut, "\n") != n || strings.Count(errOut, "warning: ") != n {
		t.Errorf("want %d warnings of one line:\n%s", n, errOut)
	}
	wantAll(t, errOut, parts...)
}

func TestDeployChecksTheQuota(t *testing.T) {
	a := newAWSAccount(t)
	network := defaultVPC(t)
	a.answer(quotaIs(5), "GetServiceQuota")
	a.takeAsked()
	checkedDeploy(t, 0, "--dry-run")
	if asked := a.takeAsked(); !slices.Equal(asked, []string{"DescribeStacks"}) {
		t.Errorf("a dry run asked %q", asked)
	}
	wantAll(t, checkedDeploy(t, 2, network...), "us-east-1: the machines cannot all start", "(L-1216C47A) is 5", "--desired-value 8", "nothing was created")
	a.wantOnlyReads(t)

	// The smallest ELF header for arm64. Its bucket must not be created either.
	header := make([]byte, 64)
	copy(header, "\x7fELF\x02\x01\x01")
	header[16], header[18], header[20] = 2, 183, 1
	binary := filepath.Join(t.TempDir(), "quorate")
	must(t, os.WriteFile(binary, header, 0o600))
	_, errOut := runAWS(t, 2, "deploy", "--yes", "--stack", "alpha", "--binary", binary)
	wantAll(t, errOut, "L-1216C47A")
	a.wantOnlyReads(t)

	a.answer(quotaIs(8), "GetServiceQuota")
	wantWarnings(t, checkedDeploy(t, 0, network...), 0)

	// The stack's machines count against another stack, and only once against an update.
	wantAll(t, checkedDeploy(t, 2, append(network, "--stack", "beta")...), "other instances use 6", "--desired-value 14")
	wantWarnings(t, checkedDeploy(t, 0, append(network, "--backup-keep", "11")...), 0)
	a.answer(quotaIs(5), "GetServiceQuota")
	wantWarnings(t, checkedDeploy(t, 0, append(network, "--backup-keep", "12")...), 1, "is 5", "--desired-value 8")
	a.takeAsked()
	wantAll(t, checkedDeploy(t, 2, append(network, "--instance-type", "t4g.huge")...), "no instance type t4g.huge", "describe-instance-type-offerings")
	a.wantOnlyReads(t)
}

func TestDeployChecksEveryRegion(t *testing.T) {
	a := newAWSAccount(t)
	a.answer(func(w http.ResponseWriter, req *http.Request) {
		if strings.Contains(req.Header.Get("Authorization"), "/"+awsRegions[1]+"/") {
			quotaIs(1)(w, req)
		} else {
			quotaIs(32)(w, req)
		}
	}, "GetServiceQuota")
	_, errOut := runAWS(t, 2, inRegions(2, "deploy", "--yes")...)
	wantAll(t, errOut, awsRegions[1]+": the machines cannot all start", "2 t4g.medium need 4 vCPUs", awsRegions[1]+": the stack needs a new VPC")
	if strings.Contains(errOut, awsRegions[0]) {
		t.Errorf("the first region fits:\n%s", errOut)
	}
	a.wantOnlyReads(t)
}

func TestDeployChecksTheZones(t *testing.T) {
	a := newAWSAccount(t)
	t.Setenv("AWS_REGION", "us-west-1")
	wantAll(t, checkedDeploy(t, 2), "needs 3 availability zones", "--zones 2")
	t.Setenv("AWS_REGION", "us-east-1")
	a.answer(offeredIn("df"), "DescribeInstanceTypeOfferings")
	wantAll(t, checkedDeploy(t, 2), "not offered in us-east-1a, us-east-1b, us-east-1c,", "describe-instance-type-offerings", "--subnets in us-east-1d, us-east-1f")
	wantAll(t, checkedDeploy(t, 2, defaultVPC(t)...), "no other zone", "or --subnets in us-east-1d, us-east-1f")
	a.wantOnlyReads(t)
	a.answer(offeredIn("acdf"), "DescribeInstanceTypeOfferings")
	wantWarnings(t, checkedDeploy(t, 0), 1, "not offered in us-east-1b,", "describe-instance-type-offerings")
}

// The manual's trial must pass in the smallest account.
func TestDeployOfTheTrial(t *testing.T) {
	a := newAWSAccount(t)
	t.Setenv("AWS_REGION", "eu-west-1")
	a.answer(quotaIs(5), "GetServiceQuota")
	wantAll(t, checkedDeploy(t, 2, "--instance-type", "t4g.small"), "limits-of-a-new-account")
	a.wantOnlyReads(t)
	wantWarnings(t, checkedDeploy(t, 0, "--size", "1", "--instance-type", "t4g.small"), 0)
}

func TestDeployWithoutAnswers(t *testing.T) {
	a := newAWSAccount(t)
	network := defaultVPC(t)
	// Each deployment is of a new stack, which a check could refuse.
	warns := func(name string, parts ...string) {
		t.Helper()
		wantWarnings(t, checkedDeploy(t, 0, append(network, "--stack", name)...), 1, parts...)
	}
	a.answer(nil, "GetServiceQuota")
	warns("unimplemented", "could not check the vCPU quota (")

	a.answer(jsonError("NoSuchResourceException"), "GetServiceQuota")
	a.answer(quotaIs(5), "GetAWSDefaultServiceQuota")
	warns("default", "is 5 by default")

	a.answer(jsonError("TooManyRequestsException"), "GetServiceQuota")
	warns("throttled", "could not check the vCPU quota (servicequotas:GetServiceQuota: TooManyRequestsException)")

	a.answer(jsonError("AccessDeniedException"), "GetServiceQuota")
	a.answer(awsSays(http.StatusForbidden, "<Response><Errors><Error><Code>UnauthorizedOperation</Code></Error></Errors></Response>"), "DescribeInstanceTypeOfferings")
	warns("denied", "the vCPU quota, the zones (ec2:DescribeInstanceTypeOfferings, servicequotas:GetServiceQuota: access denied)")
}

func TestDeployWithSlowAnswers(t *testing.T) {
	a := newAWSAccount(t)
	network := defaultVPC(t)

	// The quota comes only after a question that follows it, so they must run together.
	instancesAsked := make(chan struct{})
	release := sync.OnceFunc(func() { close(instancesAsked) })
	a.answer(func(w http.ResponseWriter, req *http.Request) { a.moto.ServeHTTP(w, req); release() }, "DescribeInstances")
	a.answer(func(w http.ResponseWriter, req *http.Request) {
		select {
		case <-instancesAsked:
			quotaIs(5)(w, req)
		case <-req.Context().Done():
		}
	}, "GetServiceQuota")
	wantAll(t, checkedDeploy(t, 2, network...), "(L-1216C47A) is 5")

	// The instances never come, and the quota only once the deployment has gone on.
	wentOn := make(chan struct{})
	goOn := sync.OnceFunc(func() { close(wentOn) })
	t.Cleanup(goOn)
	a.answer(func(w http.ResponseWriter, req *http.Request) { goOn(); a.moto.ServeHTTP(w, req) }, "CreateChangeSet")
	a.answer(func(w http.ResponseWriter, req *http.Request) { <-wentOn; quotaIs(5)(w, req) }, "GetServiceQuota")
	a.answer(func(_ http.ResponseWriter, req *http.Request) { <-req.Context().Done() }, "DescribeInstances")
	wantWarnings(t, checkedDeploy(t, 0, network...), 1,
		"could not check the vCPU quota (ec2:DescribeInstances, servicequotas:GetServiceQuota: no answer in 10s)")
}

// An EC2 or SSM client that reaches an interface keeps all of its calls in the program, which grows by a quarter.
func TestDeployLinksOnlyItsEC2Calls(t *testing.T) {
	content, err := os.ReadFile(program)
	must(t, err)
	for call, want := range map[string]bool{"ec2.(*Client).DescribeInstanceTypeOfferings": true, "ec2.(*Client).CreateTransitGateway": false,
		"ssm.(*Client).PutParameter": true, "ssm.(*Client).CreatePatchBaseline": false} {
		if linked := bytes.Contains(content, []byte("service/"+call)); linked != want {
			t.Errorf("%s is linked: %v, want %v", call, linked, want)
		}
	}
}
