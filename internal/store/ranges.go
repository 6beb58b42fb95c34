package store

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	azblob "github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"gocloud.dev/blob"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// ReadRange is Read for length bytes from offset on. It returns fewer, or none, only if the object ends there.
func (s *Store) ReadRange(ctx context.Context, key string, offset, length int64) ([]byte, error) {
	if offset < 0 || length < 0 || offset+length < 0 {
		return nil, s.wrap("reading", key, fmt.Errorf("invalid range of %d bytes at offset %d", length, offset))
	}
	return s.read(ctx, key, func(ctx context.Context, full string) ([]byte, error) {
		// HTTP has no empty range.
		data, err := s.guarded().ReadRange(ctx, full, offset, min(max(length, 1), maxRead+1))
		switch {
		case err != nil:
			return nil, err
		case len(data) > maxRead:
			return nil, fmt.Errorf("range is larger than %d bytes", maxRead)
		}
		return data[:min(int64(len(data)), length)], nil
	})
}

// readUpTo reads at most length bytes, of which it expects to find available.
func readUpTo(ctx context.Context, r io.Reader, length, available int64) ([]byte, error) {
	moved, _ := progressOf(ctx)
	buf := bytes.NewBuffer(make([]byte, 0, max(0, min(length, available))+bytes.MinRead))
	_, err := buf.ReadFrom(io.LimitReader(moving{r, moved}, length))
	return buf.Bytes(), err
}

func (d *directory) ReadRange(ctx context.Context, key string, offset, length int64) ([]byte, error) {
	f, size, err := d.openFile(key)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readUpTo(ctx, io.NewSectionReader(f, offset, length), length, size-offset)
}

func (b *bucket) ReadRange(ctx context.Context, key string, offset, length int64) ([]byte, error) {
	r, err := b.stream(ctx, key, offset, func(at int64) (*blob.Reader, error) { return b.rangeReader(ctx, key, at, offset+length-at) })
	switch {
	case httpStatus(err) == http.StatusRequestedRangeNotSatisfiable, status.Code(err) == codes.OutOfRange:
		return nil, nil
	case err != nil:
		return nil, err
	}
	defer r.Close()
	return readUpTo(ctx, r, length, r.src.Size()-offset)
}

// rangeReader returns a reader at offset, also if the server ignores Range. The reader then goes on beyond length.
func (b *bucket) rangeReader(ctx context.Context, key string, offset, length int64) (*blob.Reader, error) {
	b.tally.add("read")
	r, err := b.blob.NewRangeReader(ctx, key, offset, length, nil)
	switch {
	case err != nil && strings.Contains(err.Error(), "partial request not satisfied"): // GCS's client has noticed
		if r, err = b.rangeReader(ctx, key, 0, -1); err != nil {
			return nil, err
		}
	case err != nil || offset == 0 || !isWhole(r):
		return r, err
	}
	noteIgnoredRange(ctx)
	moved, _ := progressOf(ctx)
	if _, err := io.CopyN(io.Discard, moving{r, moved}, offset); err != nil && err != io.EOF {
		r.Close()
		return nil, err
	}
	return r, nil
}

// isWhole reports that the server is sending the object from its start.
func isWhole(r *blob.Reader) bool {
	var amazon s3.GetObjectOutput
	var azure azblob.DownloadStreamResponse
	return r.As(&amazon) && amazon.ContentRange == nil || r.As(&azure) && azure.ContentRange == nil
}
