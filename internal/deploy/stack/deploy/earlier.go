package deploy

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/cloudformation"
	"github.com/aws/aws-sdk-go-v2/service/cloudformation/types"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	s3types "github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// mostDeleted bounds the requests in an account that makes the same stack for every test.
const mostDeleted = 5

// Deleted returns the IDs of the last stacks of this name, newest first. CloudFormation knows them for 90 days.
func (r *Region) Deleted(ctx context.Context, name string) (ids []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit) // for all pages
	defer cancel()
	pages := cloudformation.NewListStacksPaginator(r.cfn, &cloudformation.ListStacksInput{StackStatusFilter: []types.StackStatus{types.StackStatusDeleteComplete}})
	for pages.HasMorePages() && len(ids) < mostDeleted {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, fmt.Errorf("listing the deleted stacks in %s: %w", r.Name, err)
		}
		ids = append(ids, slice.Pick(page.StackSummaries, func(s types.StackSummary) (string, bool) {
			return aws.ToString(s.StackId), aws.ToString(s.StackName) == name
		})...)
	}
	return ids[:min(len(ids), mostDeleted)], nil
}

// NamedAfter returns the buckets whose names CloudFormation may have made for a stack of this name.
func (r *Region) NamedAfter(ctx context.Context, name string) ([]string, error) {
	const kept = 20 // it shortens a long name
	prefix := strings.ToLower(name[:min(len(name), kept)])
	out, err := r.s3.ListBuckets(ctx, &s3.ListBucketsInput{Prefix: &prefix, BucketRegion: &r.Name, MaxBuckets: aws.Int32(10_000)})
	if err != nil {
		return nil, fmt.Errorf("listing the buckets in %s: %w", r.Name, err)
	}
	generated := regexp.MustCompile(`^` + regexp.QuoteMeta(prefix) + `.*-bucket-[0-9a-z]{12,13}$`)
	return slice.Pick(out.Buckets, func(b s3types.Bucket) (string, bool) {
		return aws.ToString(b.Name), generated.MatchString(aws.ToString(b.Name))
	}), nil
}

// Made returns the physical ID of a resource that the stack has or has left behind, or "".
func (r *Region) Made(ctx context.Context, nameOrID, logical string) (string, error) {
	all, err := r.resources(ctx, nameOrID)
	made, _ := cluster.First(all, func(one resource) bool { return one.Logical == logical })
	return made.Physical, err
}
