package store

import (
	"context"
	"io"
	"os"

	"gocloud.dev/blob/gcsblob"
	"golang.org/x/oauth2"
	"google.golang.org/api/option"

	"github.com/quorate/quorate/internal/sys/redial"
)

// grpcBuckets is the backend of GCS over gRPC. That client has no transport to replace, so
// the whole bucket is opened again after an operation hangs. A long upload looks like that,
// which costs one new connection.
type grpcBuckets struct {
	forwarded
	pool *redial.Pool[*bucket]
}

func (at location) openGRPC(ctx context.Context, t *tally) (Backend, error) {
	ctx = context.WithoutCancel(ctx) // the credentials keep it
	opener := grpcOpener(ctx, at)
	g := grpcBuckets{pool: redial.NewPool(func(life context.Context) (*bucket, error) {
		b, err := opener.OpenBucketURL(ctx, at.url(at.query))
		if err != nil {
			return nil, err
		}
		context.AfterFunc(life, func() { _ = b.Close() })
		return gcsBucket(b, t), nil
	})}
	g.forwarded = g.do
	// A bad URL is an error of Open.
	return g, g.do(ctx, func(Backend) error { return nil })
}

// grpcOpener finds the credentials as gocloud.dev's default opener does, which reads them only once.
func grpcOpener(ctx context.Context, at location) *gcsblob.URLOpener {
	if os.Getenv("STORAGE_EMULATOR_HOST") != "" || os.Getenv("STORAGE_EMULATOR_HOST_GRPC") != "" {
		return &gcsblob.URLOpener{TokenSource: oauth2.StaticTokenSource(new(oauth2.Token))}
	}
	tokens, universe := gcsCredentials(ctx, at.query.Get("universe_domain"))
	opener := &gcsblob.URLOpener{TokenSource: tokens}
	if universe != "" {
		opener.Options.ClientOptions = []option.ClientOption{option.WithUniverseDomain(universe)}
	}
	return opener
}

func (g grpcBuckets) do(ctx context.Context, operation func(Backend) error) error {
	b, request, err := g.pool.Take()
	if err != nil {
		return err
	}
	defer finish(ctx, request)
	return operation(b)
}

// finish counts any result as an answer, unless ctx has ended: the client retries until then
// while the server is unreachable.
func finish(ctx context.Context, request *redial.Request) {
	if ctx.Err() == nil {
		request.Answered()
	}
	request.Done()
}

func (g grpcBuckets) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	b, request, err := g.pool.Take()
	if err != nil {
		return nil, err
	}
	r, err := b.Open(ctx, key)
	if err != nil {
		finish(ctx, request)
		return nil, err
	}
	return request.Body(ctx, r), nil
}

func (g grpcBuckets) Close() error {
	g.pool.Close()
	return nil
}
