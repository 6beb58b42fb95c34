package store

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/quorate/quorate/internal/aws/sdkconfig"
	"github.com/quorate/quorate/internal/sys/redial"
)

// abortLimit is how long the abort of a multipart upload may take.
const abortLimit = 3 * time.Second

// tuneS3 routes the SDK's log, and turns its optional checksums off for a server that is
// not Amazon's: some reject them. A parameter or the SDK's variable overrides that.
func (at location) tuneS3(o *s3.Options) {
	o.Logger = sdkconfig.Logger
	o.APIOptions = append(slices.Clip(o.APIOptions), abortAfterCancel, unsignedEncoding)
	endpoint := cmp.Or(at.query.Get("endpoint"), aws.ToString(o.BaseEndpoint))
	elsewhere := endpoint != "" && !strings.Contains(endpoint, ".amazonaws.com")
	off := func(key string) bool {
		if at.query.Has(key) {
			return strings.EqualFold(at.query.Get(key), "when_required")
		}
		return elsewhere && os.Getenv("AWS_"+strings.ToUpper(key)) == ""
	}
	if off("request_checksum_calculation") {
		o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
	}
	if off("response_checksum_validation") {
		o.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
	}
}

// s3Transport sends requests through copies of the SDK's HTTP client, which has the CA bundle,
// the proxy and the rules for redirects.
func s3Transport(model *awshttp.BuildableClient) *redial.Transport {
	path := new(link)
	return redial.New(func(life context.Context) (http.RoundTripper, error) {
		return s3Sender{model.WithTransportOptions(func(t *http.Transport) {
			t.MaxIdleConnsPerHost = idleConnections
			t.DialContext = redial.Dialer(life, path.dialer(t.DialContext))
		})}, nil
	})
}

type s3Sender struct{ client aws.HTTPClient }

func (s s3Sender) RoundTrip(r *http.Request) (*http.Response, error) { return s.client.Do(r) }

// credentialsS3 finds the credentials as gocloud.dev does. Its clients for them take no logger,
// and write plain text to standard error, for example when they fall back to IMDSv1.
func (at location) credentialsS3(ctx context.Context, region string) (aws.CredentialsProvider, error) {
	options := []sdkconfig.Option{config.WithSharedConfigProfile(at.query.Get("profile"))}
	if at.flag("fips") {
		options = append(options, config.WithUseFIPSEndpoint(aws.FIPSEndpointStateEnabled))
	}
	if at.flag("dualstack") {
		options = append(options, config.WithUseDualStackEndpoint(aws.DualStackEndpointStateEnabled))
	}
	cfg, err := sdkconfig.Load(ctx, region, options...)
	if err != nil || at.query.Get("role") == "" {
		return cfg.Credentials, err
	}
	return aws.NewCredentialsCache(stscreds.NewAssumeRoleProvider(sts.NewFromConfig(cfg), at.query.Get("role"))), nil
}

// abortAfterCancel lets the abort of a multipart upload outlive the upload's context. The SDK
// sends it on that context, so the parts of a cancelled upload would stay and be billed.
func abortAfterCancel(stack *middleware.Stack) error {
	return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("AbortAfterCancel",
		func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (middleware.InitializeOutput, middleware.Metadata, error) {
			if _, abort := in.Parameters.(*s3.AbortMultipartUploadInput); abort {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), abortLimit)
				defer cancel()
			}
			return next.HandleInitialize(ctx, in)
		}), middleware.Before)
}

// unsignedEncoding sends Accept-Encoding without signing it, because some front ends rewrite that header.
func unsignedEncoding(stack *middleware.Stack) error {
	const header, signing = "Accept-Encoding", "Signing"
	edit := func(name string, change func(http.Header)) middleware.FinalizeMiddleware {
		return middleware.FinalizeMiddlewareFunc(name,
			func(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler) (middleware.FinalizeOutput, middleware.Metadata, error) {
				if request, ok := in.Request.(*smithyhttp.Request); ok {
					change(request.Header)
				}
				return next.HandleFinalize(ctx, in)
			})
	}
	return errors.Join(
		stack.Finalize.Insert(edit("RemoveEncoding", func(h http.Header) { h.Del(header) }), signing, middleware.Before),
		stack.Finalize.Insert(edit("SetEncoding", func(h http.Header) { h.Set(header, "identity") }), signing, middleware.After))
}
