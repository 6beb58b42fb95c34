package store

import (
	"context"
	"errors"
	"net/http"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
)

// ErrNoConditions says that the server does not implement create-if-absent.
var ErrNoConditions = errors.New("the server does not support conditional writes (If-None-Match), so it can be a --backup-copy but not the --store")

// rejectsConditions recognizes the answer of Backblaze B2 and similar servers to If-None-Match.
func rejectsConditions(err error) bool {
	var response *awshttp.ResponseError
	return errors.As(err, &response) && response.HTTPStatusCode() == http.StatusNotImplemented
}

// Lenient is a store whose Create also works without conditional writes. It then checks for the
// object and writes it in two requests, so of two simultaneous creates both may succeed.
type Lenient struct{ *Store }

// Create writes the object unless it is there. It is atomic if the server supports that.
func (l Lenient) Create(ctx context.Context, key string, data []byte) error {
	if !l.noConditions.Load() {
		if err := l.Store.Create(ctx, key, data); !errors.Is(err, ErrNoConditions) {
			return err
		}
		l.noConditions.Store(true)
	}
	switch _, err := l.Size(ctx, key); {
	case err == nil:
		return l.wrap("creating", key, ErrExists)
	case !errors.Is(err, ErrNotFound):
		return err
	}
	return l.Put(ctx, key, data)
}
