package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"
	"gocloud.dev/blob/s3blob"

	"github.com/quorate/quorate/internal/aws/sdkconfig"
	"github.com/quorate/quorate/internal/sys/failure"
)

func (at location) open(ctx context.Context, t *tally) (Backend, error) {
	if err := at.unusable(); err != nil {
		return nil, err
	}
	switch at.scheme {
	case "file":
		return newDirectory(at.dir, at.flag("create_dir"), t), nil
	case "mem":
		named, _ := memories.LoadOrStore(at.bucket, memblob.OpenBucket(nil))
		return &bucket{blob: named.(*blob.Bucket), tally: t, absent: memAbsent, shared: true}, nil
	case "s3":
		return at.openS3(ctx, t)
	case "gs":
		return at.openGCS(ctx, t)
	case "azblob":
		return at.openAzure(ctx, t)
	}
	panic("scheme without a store: " + at.scheme)
}

// url is what gocloud.dev opens; prefixes are ours.
func (at location) url(q url.Values) *url.URL {
	return &url.URL{Scheme: at.scheme, Host: at.bucket, RawQuery: q.Encode()}
}

// memories are the mem stores of this process: two nodes of a test share one
// by naming it, as they would share a bucket.
var memories sync.Map

// openS3 adds two defaults to gocloud.dev's. Another endpoint than Amazon's is
// addressed by path, for it seldom has a DNS name for each bucket. And the
// region may come from the machine itself.
func (at location) openS3(ctx context.Context, t *tally) (Backend, error) {
	q := maps.Clone(at.query)
	elsewhere := at.elsewhere()
	if elsewhere && !q.Has("use_path_style") && !q.Has("s3ForcePathStyle") {
		q.Set("use_path_style", "true")
	}
	if q.Get("region") == "" {
		region, err := findRegion(ctx, q.Get("profile"), elsewhere)
		if err != nil {
			return nil, err
		}
		q.Set("region", region)
	}
	b, err := new(s3blob.URLOpener).OpenBucketURL(ctx, at.url(q))
	if err != nil {
		return nil, err
	}
	defer b.Close() // the opener takes no client options, so its client is copied
	var client *s3.Client
	b.As(&client)
	options := client.Options()
	if !at.flag("anonymous") {
		if options.Credentials, err = at.credentialsS3(ctx, q.Get("region")); err != nil {
			return nil, err
		}
	}
	transport := s3Transport(options.HTTPClient.(*awshttp.BuildableClient))
	options.HTTPClient = smithyhttp.ClientDoFunc(metered{transport}.RoundTrip)
	client = s3.New(options, at.tuneS3)
	writes := s3blob.Options{KMSEncryptionID: q.Get("kmskeyid"), RequestChecksumCalculation: client.Options().RequestChecksumCalculation}
	for _, kind := range writes.EncryptionType.Values() {
		if strings.EqualFold(string(kind), q.Get("ssetype")) {
			writes.EncryptionType = kind
		}
	}
	tuned, err := s3blob.OpenBucket(ctx, client, at.bucket, &writes)
	return &bucket{blob: tuned, tally: t, absent: s3Absent, transport: transport, s3: newS3Direct(client, at.bucket, writes)}, err
}

// findRegion looks in the environment, in AWS's own files, and on EC2.
func findRegion(ctx context.Context, profile string, elsewhere bool) (string, error) {
	cfg, err := sdkconfig.Load(ctx, "", config.WithSharedConfigProfile(profile))
	switch {
	case err != nil:
		return "", err
	case cfg.Region != "":
		return cfg.Region, nil
	case elsewhere:
		return "us-east-1", nil // signed, and looked at by nobody
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	found, err := imds.NewFromConfig(cfg).GetRegion(ctx, nil)
	if err != nil {
		return "", fmt.Errorf("no region: set AWS_REGION or add ?region=, or ?endpoint=URL for a server that is not Amazon's: %w", err)
	}
	return found.Region, nil
}

// undecided says that a write met another one: S3's 409, or the 429 of Cloudflare R2, which
// takes one write to a key each second and which the SDK does not retry.
// It is neither written nor refused, so it is tried again.
func undecided(err error) bool {
	if code := failure.AWSCode(err); code == "ConditionalRequestConflict" || code == "OperationAborted" {
		return true
	}
	var response *awshttp.ResponseError
	return errors.As(err, &response) && (response.HTTPStatusCode() == http.StatusConflict || response.HTTPStatusCode() == http.StatusTooManyRequests)
}
