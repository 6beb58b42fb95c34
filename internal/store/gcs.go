package store

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"

	"gocloud.dev/blob"
	"gocloud.dev/blob/gcsblob"
	"gocloud.dev/gcp"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"
	"google.golang.org/api/option"
	"google.golang.org/grpc/resolver"

	"github.com/quorate/quorate/internal/sys/redial"
)

// On Compute Engine, Google's gRPC client dials directPathScheme unless noDirectPathVar is set.
const (
	directPathScheme = "google-c2p"
	noDirectPathVar  = "GOOGLE_CLOUD_DISABLE_DIRECT_PATH"
)

func (at location) openGCS(ctx context.Context, t *tally) (backend, error) {
	if err := at.avoidMissingResolver(); err != nil {
		return nil, err
	}
	if at.usesGRPC() {
		return at.openGRPC(ctx, t)
	}
	u, err := url.Parse(at.url(at.query))
	if err != nil {
		return nil, err
	}
	transport := redial.Like(http.DefaultTransport.(*http.Transport))
	opened, err := at.gcsOpener(ctx, transport).OpenBucketURL(ctx, u)
	b := gcsBucket(opened, t)
	b.transport = transport
	return b, err
}

func gcsBucket(b *blob.Bucket, t *tally) *bucket {
	return &bucket{blob: b, tally: t, absent: gcsAbsent, vague: true, sized: true}
}

func (at location) usesGRPC() bool { return at.flag("grpc") || at.flag("zonal") }

// gcsOpener finds the credentials as gocloud.dev's default opener does, which takes no transport.
func (at location) gcsOpener(ctx context.Context, transport http.RoundTripper) *gcsblob.URLOpener {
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

// gcsCredentials returns the application default credentials and their universe domain.
// If there are none, the store still opens, and each request says why it fails.
func gcsCredentials(ctx context.Context, universe string) (oauth2.TokenSource, string) {
	// Tokens are refreshed with this context.
	found, err := gcp.DefaultCredentialsWithParams(context.WithoutCancel(ctx), google.CredentialsParams{UniverseDomain: universe})
	if err != nil {
		return noTokens{fmt.Errorf("loading Google credentials: %w", err)}, universe
	}
	if own, err := found.GetUniverseDomain(); err == nil {
		universe = own
	}
	return found.TokenSource, universe
}

type noTokens struct{ err error }

func (n noTokens) Token() (*oauth2.Token, error) { return nil, n.err }

// avoidMissingResolver keeps gRPC working in a build with the tag disable_grpc_modules, which has no
// resolver for Direct Connectivity. The client then uses the public endpoint.
func (at location) avoidMissingResolver() error {
	if !at.usesGRPC() || resolver.Get(directPathScheme) != nil {
		return nil
	}
	return os.Setenv(noDirectPathVar, "true")
}
