package store

import (
	"context"
	"io"
	"net/url"
	"os"

	"gocloud.dev/blob/gcsblob"
	"golang.org/x/oauth2"
	"google.golang.org/api/option"

	"github.com/quorate/quorate/internal/sys/redial"
)

// grpcBuckets is the backend of GCS over gRPC. That client has no transport to replace, so
// the whole bucket is opened again after an operation hangs.
type grpcBuckets struct{ pool *redial.Pool[*bucket] }

func (at location) openGRPC(ctx context.Context, t *tally) (backend, error) {
	ctx = context.WithoutCancel(ctx) // the credentials keep it
	u, err := url.Parse(at.url(at.query))
	if err != nil {
		return nil, err
	}
	opener := grpcOpener(ctx, at)
	g := grpcBuckets{redial.NewPool(func(life context.Context) (*bucket, error) {
		b, err := opener.OpenBucketURL(ctx, u)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(life, func() { _ = b.Close() })
		return gcsBucket(b, t), nil
	})}
	// A bad URL is an error of Open.
	return g, g.do(ctx, func(*bucket) error { return nil })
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

func (g grpcBuckets) do(ctx context.Context, operation func(*bucket) error) error {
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

func (g grpcBuckets) open(ctx context.Context, key string) (io.ReadCloser, error) {
	b, request, err := g.pool.Take()
	if err != nil {
		return nil, err
	}
	r, err := b.open(ctx, key)
	if err != nil {
		finish(ctx, request)
		return nil, err
	}
	return request.Body(ctx, r), nil
}

func (g grpcBuckets) create(ctx context.Context, key string, data []byte) error {
	return g.do(ctx, func(b *bucket) error { return b.create(ctx, key, data) })
}

func (g grpcBuckets) put(ctx context.Context, key string, data []byte) error {
	return g.do(ctx, func(b *bucket) error { return b.put(ctx, key, data) })
}

// upload looks like a hung request if it is long, which costs one new connection.
func (g grpcBuckets) upload(ctx context.Context, key string, r io.Reader) error {
	return g.do(ctx, func(b *bucket) error { return b.upload(ctx, key, r) })
}

func (g grpcBuckets) size(ctx context.Context, key string) (n int64, err error) {
	err = g.do(ctx, func(b *bucket) (err error) {
		n, err = b.size(ctx, key)
		return err
	})
	return n, err
}

func (g grpcBuckets) delete(ctx context.Context, key string) error {
	return g.do(ctx, func(b *bucket) error { return b.delete(ctx, key) })
}

func (g grpcBuckets) list(ctx context.Context, prefix, after string, page func([]Object)) error {
	return g.do(ctx, func(b *bucket) error { return b.list(ctx, prefix, after, page) })
}

func (g grpcBuckets) close() error {
	g.pool.Close()
	return nil
}

func (g grpcBuckets) listFrom(ctx context.Context, want span, page func([]Object)) error {
	return g.do(ctx, func(b *bucket) error { return b.listFrom(ctx, want, page) })
}

func (g grpcBuckets) readRange(ctx context.Context, key string, offset, length int64) (data []byte, err error) {
	err = g.do(ctx, func(b *bucket) (err error) { data, err = b.readRange(ctx, key, offset, length); return err })
	return data, err
}
