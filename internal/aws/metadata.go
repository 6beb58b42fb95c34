package aws

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// metadataLimit bounds a whole answer, its attempts included: the service is
// on this very machine, and where there is none nobody should wait for it.
const metadataLimit = 1900 * time.Millisecond

// Metadata is this machine's instance metadata service, by IMDSv2 alone: it
// never falls back to the protocol without tokens. Safe for concurrent use.
type Metadata struct {
	client   *imds.Client
	endpoint string // for errors
}

// OpenMetadata asks nothing yet. AWS_EC2_METADATA_SERVICE_ENDPOINT and the
// like count.
func OpenMetadata() (*Metadata, error) {
	env, err := config.NewEnvConfig()
	if err != nil {
		return nil, fmt.Errorf("reading the AWS environment: %w", err)
	}
	m := &Metadata{endpoint: cmp.Or(env.EC2IMDSEndpoint, "its default address")}
	m.client = imds.New(imds.Options{
		Endpoint: env.EC2IMDSEndpoint, EndpointMode: env.EC2IMDSEndpointMode, ClientEnableState: env.EC2IMDSClientEnableState,
		EnableFallback: aws.FalseTernary, HTTPClient: metadataHTTP(), DisableDefaultTimeout: true,
		Retryer: retry.NewStandard(func(o *retry.StandardOptions) { o.MaxAttempts, o.MaxBackoff = 2, 100*time.Millisecond }),
	})
	return m, nil
}

// metadataHTTP goes through no proxy: it would tell of another machine.
func metadataHTTP() *http.Client {
	return &http.Client{Transport: &http.Transport{
		DialContext:           (&net.Dialer{Timeout: 500 * time.Millisecond}).DialContext,
		ResponseHeaderTimeout: 900 * time.Millisecond,
		IdleConnTimeout:       5 * time.Second,
		MaxIdleConnsPerHost:   1,
	}}
}

// text is what is at a path below meta-data; not found is no error.
func (m *Metadata) text(ctx context.Context, path string) (text string, found bool, err error) {
	err = m.ask(ctx, path, func(ctx context.Context) error {
		out, err := m.client.GetMetadata(ctx, &imds.GetMetadataInput{Path: path})
		if err != nil {
			return err
		}
		defer out.Content.Close()
		raw, err := io.ReadAll(io.LimitReader(out.Content, 1<<16))
		text = strings.TrimSpace(string(raw))
		return err
	})
	if refusal, is := errors.AsType[*smithyhttp.ResponseError](err); is && refusal.HTTPStatusCode() == http.StatusNotFound {
		return "", false, nil
	}
	return text, err == nil, err
}

// SpotNotice says whether this machine will be taken away, and how: stop, hibernate or terminate.
func (m *Metadata) SpotNotice(ctx context.Context) (action string, found bool, _ error) {
	const path = "spot/instance-action"
	text, found, err := m.text(ctx, path)
	if !found {
		return "", false, err
	}
	var notice struct{ Action string }
	if err := json.Unmarshal([]byte(text), &notice); err != nil {
		return "", false, fmt.Errorf("reading the instance metadata's %s: %w", path, err)
	}
	return notice.Action, true, nil
}

// RebalanceNotice says whether EC2 recommends to replace this spot machine.
func (m *Metadata) RebalanceNotice(ctx context.Context) (bool, error) {
	_, found, err := m.text(ctx, "events/recommendations/rebalance")
	return found, err
}

// ask bounds a call, and adds the usual causes to its error.
func (m *Metadata) ask(ctx context.Context, what string, call func(context.Context) error) error {
	const causes = "is this an EC2 instance? Check whether its metadata service is disabled (http-endpoint). A container needs hop limit 2 (http-put-response-hop-limit)"
	ctx, cancel := context.WithTimeout(ctx, metadataLimit)
	defer cancel()
	if err := call(ctx); err != nil {
		return fmt.Errorf("asking the instance metadata service (IMDSv2) at %s for %s: %w; %s", m.endpoint, what, err, causes)
	}
	return nil
}
