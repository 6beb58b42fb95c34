package store

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	gcs "cloud.google.com/go/storage"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"gocloud.dev/blob"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/slice"
)

func (b *bucket) List(ctx context.Context, want Span, page func([]Object)) error {
	if !want.Unordered && b.s3 != nil && IsDirectoryBucket(b.s3.name) { // a short page would not show it
		return fmt.Errorf("%w: S3 directory buckets list in no order", ErrCannotSeek)
	}
	after, token := escapeKey(want.After), blob.FirstPageToken
	start := after + " " // GCS and Azure include the start. No key has a character below the space.
	if after != "" {
		ctx = withAzureStart(ctx, start)
		if b.shared {
			token = []byte(want.After) // memblob's page token is the last key
		}
	}
	// ListPage makes further requests until its page is full. This runs before each.
	options := &blob.ListOptions{Prefix: want.Prefix, BeforeList: func(as func(any) bool) error {
		b.tally.add("list")
		page(nil)
		if in := (*s3.ListObjectsV2Input)(nil); after != "" && as(&in) && in.ContinuationToken == nil {
			in.StartAfter = &after
		}
		if query := (*gcs.Query)(nil); after != "" && as(&query) {
			query.StartOffset = start
		}
		return nil
	}}
	for len(token) > 0 && want.Limit > 0 {
		if b.shared { // memblob does not call BeforeList
			b.tally.add("list")
		}
		objects, next, err := b.blob.ListPage(ctx, token, min(want.Limit, pageSizeOf(ctx)), options)
		if err != nil {
			if after != "" && rejectsParameter(err) {
				return fmt.Errorf("%w: %w", ErrCannotSeek, err)
			}
			return err
		}
		found := slice.Map(objects, func(o *blob.ListObject) Object { return Object{Key: o.Key, Size: o.Size, ModTime: o.ModTime} })
		if found, err = want.Take(found); err != nil {
			return err
		}
		page(found)
		token = next
	}
	return nil
}

// escapeKey returns the name under which gocloud.dev stores a valid key. On Azure, azureEscaper applies too.
func escapeKey(key string) string { return strings.ReplaceAll(key, "../", "..__0x2f__") }

// rejectsParameter reports that the server did not understand the request. S3 also answers 400
// to expired credentials and to a timeout, which say nothing about the server.
func rejectsParameter(err error) bool {
	switch failure.AWSCode(err) {
	case "ExpiredToken", "InvalidToken", "TokenRefreshRequired", "RequestTimeout", "AuthorizationHeaderMalformed":
		return false
	}
	code := httpStatus(err)
	return code == http.StatusBadRequest || code == http.StatusNotImplemented ||
		status.Code(err) == codes.InvalidArgument || status.Code(err) == codes.Unimplemented
}
