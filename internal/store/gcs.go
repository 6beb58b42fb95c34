package store

import (
	"context"
	"os"

	"gocloud.dev/blob"
	"google.golang.org/grpc/resolver"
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
	b, err := blob.OpenBucket(ctx, at.url(at.query))
	return &bucket{blob: b, tally: t, absent: gcsAbsent, vague: true, sized: true}, err
}

// avoidMissingResolver keeps gRPC working in a build with the tag disable_grpc_modules, which has no
// resolver for Direct Connectivity. The client then uses the public endpoint.
func (at location) avoidMissingResolver() error {
	if usesGRPC := at.flag("grpc") || at.flag("zonal"); !usesGRPC || resolver.Get(directPathScheme) != nil {
		return nil
	}
	return os.Setenv(noDirectPathVar, "true")
}
