package deploy

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	s3types "github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/middleware"
)

// uploadLimit bounds one attempt to upload a binary.
const uploadLimit = 30 * time.Minute

// Account is the ID of the account whose credentials are in use.
func (r *Region) Account(ctx context.Context) (string, error) {
	out, err := r.sts.GetCallerIdentity(ctx, &sts.GetCallerIdentityInput{})
	if err != nil {
		return "", fmt.Errorf("finding the AWS account: %w", err)
	}
	return aws.ToString(out.Account), nil
}

// OwnBucket creates a private bucket unless the account has it. One of another account is an error.
func (r *Region) OwnBucket(ctx context.Context, account, bucket string) error {
	_, err := r.s3.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: &bucket, ExpectedBucketOwner: &account})
	switch _, missing := errors.AsType[*s3types.NotFound](err); {
	case missing:
		return r.makeBucket(ctx, bucket, "the binary")
	case err != nil:
		return fmt.Errorf("looking for bucket %s of account %s in %s: %w", bucket, account, r.Name, err)
	}
	return nil
}

// Upload stores content, unless the object has it already. S3 verifies its SHA-256.
func (r *Region) Upload(ctx context.Context, bucket, key string, content []byte) (sent bool, err error) {
	digest := sha256.Sum256(content)
	sum := base64.StdEncoding.EncodeToString(digest[:])
	// Any error may mean that it is missing: S3 says "forbidden" to those who cannot list.
	has, err := r.s3.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &bucket, Key: &key, ChecksumMode: s3types.ChecksumModeEnabled})
	if err == nil && aws.ToString(has.ChecksumSHA256) == sum {
		return false, nil
	}
	in := &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: bytes.NewReader(content), ChecksumAlgorithm: s3types.ChecksumAlgorithmSha256, ChecksumSHA256: &sum}
	_, err = r.s3.PutObject(ctx, in, func(o *s3.Options) {
		if c, ok := o.HTTPClient.(*awshttp.BuildableClient); ok {
			o.HTTPClient = c.WithTimeout(uploadLimit)
		}
		o.APIOptions = append(o.APIOptions, func(call *middleware.Stack) error {
			_, err := call.Initialize.Remove(limited.ID())
			return err
		})
	})
	if err != nil {
		return false, fmt.Errorf("uploading s3://%s/%s in %s: %w", bucket, key, r.Name, err)
	}
	return true, nil
}
