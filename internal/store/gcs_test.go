package store

import (
	"os"
	"testing"

	"google.golang.org/grpc/resolver"
)

// A gRPC store must never be left to dial a scheme that this build cannot resolve.
func TestGRPCWithoutDirectPath(t *testing.T) {
	missing := resolver.Get(directPathScheme) == nil
	for url, usesGRPC := range map[string]bool{"gs://b": false, "gs://b?grpc=false": false, "gs://b?grpc=true": true, "gs://b?zonal=true": true} {
		t.Setenv(noDirectPathVar, "")
		at, err := parse(url)
		if err == nil {
			err = at.avoidMissingResolver()
		}
		if off := os.Getenv(noDirectPathVar) == "true"; err != nil || off != (usesGRPC && missing) {
			t.Errorf("%s: Direct Connectivity is off: %t; the resolver is missing: %t; error: %v", url, off, missing, err)
		}
	}
}
