package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/servicequotas"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/slice"
)

// checkLimit bounds all questions about the account together. A deployment can do without the answers.
const checkLimit = 10 * time.Second

// CheckAll asks, in all regions at once, whether the account can run the parts. It changes nothing.
func CheckAll(ctx context.Context, parts []Part) []Finding {
	ctx, cancel := context.WithTimeout(ctx, checkLimit)
	defer cancel()
	found := async.Map(parts, func(p Part) []Finding { return judge(p.Needs, p.Region.gather(ctx, p.Needs)) })
	return slices.Concat(found...)
}

// survey asks the questions of one region. A question that fails gives an unknown fact.
type survey struct {
	region *Region
	ask    *questions

	mu     sync.Mutex
	failed []failedQuestion
}

// The checks, as a warning names those that were not made.
const (
	typeCheck = "the instance type"
	zoneCheck = "the zones"
	vcpuCheck = "the vCPU quota"
	vpcCheck  = "the VPC quota"
)

func (r *Region) gather(ctx context.Context, n Needs) accountFacts {
	s := &survey{region: r, ask: questionsIn(r.cfg)}
	f := accountFacts{region: r.Name}
	var all sync.WaitGroup
	all.Go(func() { f.machine = s.instanceType(ctx, n.Type) })
	all.Go(func() { f.zones = s.zones(ctx, n.Subnets) })
	all.Go(func() {
		f.offerings = s.offerings(ctx, append([]string{n.Type}, slice.Without(commonTypes[n.Arch], []string{n.Type})...))
	})
	if q, known := vcpuQuotaOf(n.Type); known {
		all.Go(func() { f.vcpuQuota = s.quota(ctx, vcpuCheck, q) })
		all.Go(func() { f.instances = s.instances(ctx, n.Stack) })
	} else {
		s.fail(n.Type, errors.New("quorate does not know its quota"), vcpuCheck)
	}
	if n.makesVPC() {
		all.Go(func() { f.vpcQuota = s.quota(ctx, vpcCheck, vpcQuota) })
		all.Go(func() { f.vpcs = s.vpcs(ctx) })
	}
	all.Wait()
	f.failed = s.failed
	return f
}

// quota is the account's applied value, or else AWS's default.
func (s *survey) quota(ctx context.Context, check string, q quota) (unknown cluster.Fact[quotaValue]) {
	applied, err := s.ask.appliedQuota(ctx, &servicequotas.GetServiceQuotaInput{ServiceCode: &q.service, QuotaCode: &q.code})
	switch {
	case err == nil && applied.Quota != nil && applied.Quota.Value != nil:
		return cluster.Known(quotaValue{limit: int(*applied.Quota.Value), applied: true})
	case err != nil && failure.AWSCode(err) != "NoSuchResourceException":
		s.fail("servicequotas:GetServiceQuota", err, check)
		return unknown
	}
	usual, err := s.ask.defaultQuota(ctx, &servicequotas.GetAWSDefaultServiceQuotaInput{ServiceCode: &q.service, QuotaCode: &q.code})
	if err != nil || usual.Quota == nil || usual.Quota.Value == nil {
		s.fail("servicequotas:GetAWSDefaultServiceQuota", err, check)
		return unknown
	}
	return cluster.Known(quotaValue{limit: int(*usual.Quota.Value)})
}

// fail records that the checks lack an answer. A nil error stands for an empty answer.
func (s *survey) fail(action string, err error, checks ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, check := range checks {
		s.failed = append(s.failed, failedQuestion{check, action, causeOf(err)})
	}
}

// causeOf is an error in a few words, without the request ID and the caller's ARN.
func causeOf(err error) string {
	code := failure.AWSCode(err)
	var response interface{ HTTPStatusCode() int }
	switch {
	case err == nil:
		return "empty answer"
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Sprintf("no answer in %s", checkLimit)
	case code == "UnauthorizedOperation", strings.HasPrefix(code, "AccessDenied"):
		return "access denied"
	case code != "" && code != "UnknownError":
		return code
	case errors.As(err, &response) && response.HTTPStatusCode() >= 300:
		return fmt.Sprintf("HTTP status %d", response.HTTPStatusCode())
	}
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return strings.Join(strings.Fields(err.Error()), " ")
}
