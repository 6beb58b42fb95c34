package store

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"google.golang.org/api/googleapi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// ErrNoOverwrite says that the store takes new objects, but refuses to replace one.
var ErrNoOverwrite = errors.New("the member list cannot be updated, so no member is added or replaced; " +
	"remove the retention policy or rule from the cluster's ledger/ prefix, or use another store")

// ProbeOverwrite writes over the object at key, and leaves it there. Any other error than
// ErrNoOverwrite says nothing about overwrites.
func (s *Store) ProbeOverwrite(ctx context.Context, key string) error {
	content := []byte("quorate tests whether this object can be overwritten\n")
	if err := s.Put(ctx, key, content); !IsRefusal(err) {
		return err
	}
	// A full store and expired credentials refuse new objects too.
	fresh := key + "-" + rand.Text()
	if err := (Lenient{s}).Create(ctx, fresh, content); err != nil {
		return err
	}
	defer s.discard(ctx, fresh)
	err := s.Put(ctx, key, content)
	if IsRefusal(err) {
		return fmt.Errorf("%w: %w", ErrNoOverwrite, err)
	}
	return err
}

// IsRefusal reports that the store has answered a write with no. An outage or a rate limit is no refusal.
func IsRefusal(err error) bool {
	refusals := []int{http.StatusBadRequest, http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusConflict, http.StatusPreconditionFailed, http.StatusLocked}
	return slices.Contains(refusals, httpStatus(err)) || errors.Is(err, fs.ErrPermission) || errors.Is(err, ErrExists) ||
		status.Code(err) == codes.PermissionDenied || status.Code(err) == codes.FailedPrecondition
}

// httpStatus returns the status of the answer that err reports, or 0.
func httpStatus(err error) int {
	code := 0
	if e, ok := errors.AsType[*awshttp.ResponseError](err); ok {
		code = e.HTTPStatusCode()
	} else if e, ok := errors.AsType[*azcore.ResponseError](err); ok {
		code = e.StatusCode
	} else if e, ok := errors.AsType[*googleapi.Error](err); ok {
		code = e.Code
	}
	return code
}
