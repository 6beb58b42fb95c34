package store

import (
	"context"
	"net/http"
	"os"

	"gocloud.dev/blob"
	"gocloud.dev/blob/gcsblob"
	"gocloud.dev/gcp"
	"golang.org/x/oauth2"
	"google.golang.org/api/option"
	"google.golang.org/grpc/resolver"
)

// On Compute Engine, Google's gRPC client dials directPathScheme unless noDirectPathVar is set.
const (
	directPathScheme = "google-c2p"
	noDirectPathVar  = "GOOGLE_CLOUD_DISABLE_DIRECT_PATH"
)

func (at location) openGCS(ctx context.Context, t *tally) (Backend, error) {
	if err := at.avoidMissingResolver(); err != nil {
		return nil, err
	}
	if at.usesGRPC() {
		return at.openGRPC(ctx, t)
	}
	transport := transportLike(http.DefaultTransport.(*http.Transport))
	opened, err := gcsOpener(ctx, at, metered{transport}).OpenBucketURL(ctx, at.url(at.query))
	b := gcsBucket(opened, t)
	b.transport = transport
	return b, err
}

func gcsBucket(b *blob.Bucket, t *tally) *bucket {
	return &bucket{blob: b, tally: t, absent: gcsAbsent, sized: true}
}

func (at location) usesGRPC() bool { return at.flag("grpc") || at.flag("zonal") }

// gcsOpener finds the credentials as gocloud.dev's default opener does, which takes no transport.
//
// It is no method, nor is grpcOpener. Their result's type would then be reachable from Store, and each
// package that imports this one would compile a thousand of OpenTelemetry's generic functions again.
func gcsOpener(ctx context.Context, at location, transport http.RoundTripper) *gcsblob.URLOpener {
	client := gcp.NewAnonymousHTTPClient(transport)
	// Without this option, an emulator and anonymous access would get the default transport.
	options := []option.ClientOption{option.WithHTTPClient(&client.Client)}
	if os.Getenv("STORAGE_EMULATOR_HOST") == "" {
		tokens, universe := gcsCredentials(ctx, at.query.Get("universe_domain"))
		if universe != "" {
			options = append(options, option.WithUniverseDomain(universe))
		}
		if !at.flag("anonymous") && at.query.Get("access_id") != "-" {
			client.Transport = &oauth2.Transport{Base: transport, Source: tokens}
		}
	}
	return &gcsblob.URLOpener{Client: client, Options: gcsblob.Options{ClientOptions: options}}
}

// avoidMissingResolver keeps gRPC working in a build with the tag disable_grpc_modules, which has no
// resolver for Direct Connectivity. The client then uses the public endpoint.
func (at location) avoidMissingResolver() error {
	if !at.usesGRPC() || resolver.Get(directPathScheme) != nil {
		return nil
	}
	return os.Setenv(noDirectPathVar, "true")
}
