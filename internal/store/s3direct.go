package store

import (
	"context"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"gocloud.dev/blob/s3blob"
)

// s3Direct has the requests that are too costly through gocloud.dev, which sends a HEAD before
// each delete and copies an upload's parts into memory.
//
// They are functions, so that the SDK's types are not reachable from Store; see gcsOpener.
type s3Direct struct {
	name   string
	delete func(ctx context.Context, key string) error
	put    func(ctx context.Context, key string, body section) error
	// beginAndAbort leaves no object. It is for ProbeAbort.
	beginAndAbort func(ctx context.Context, key string) error
}

func newS3Direct(client *s3.Client, name string, options s3blob.Options) *s3Direct {
	return &s3Direct{
		name: name,
		delete: func(ctx context.Context, key string) error {
			_, err := client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &name, Key: new(escapeKey(key))})
			return err
		},
		put: func(ctx context.Context, key string, body section) error {
			in := &s3.PutObjectInput{
				Bucket: &name, Key: new(escapeKey(key)), ContentType: new(contentType(key)),
				Body: body.rewound(), ContentLength: new(body.Size()), ServerSideEncryption: options.EncryptionType,
			}
			if options.KMSEncryptionID != "" {
				in.SSEKMSKeyId = &options.KMSEncryptionID
			}
			_, err := client.PutObject(ctx, in)
			return err
		},
		beginAndAbort: func(ctx context.Context, key string) error {
			in := &s3.CreateMultipartUploadInput{Bucket: &name, Key: new(escapeKey(key)), ServerSideEncryption: options.EncryptionType}
			if options.KMSEncryptionID != "" {
				in.SSEKMSKeyId = &options.KMSEncryptionID
			}
			begun, err := client.CreateMultipartUpload(ctx, in)
			if err == nil {
				_, err = client.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &name, Key: in.Key, UploadId: begun.UploadId}, retryQuickly)
			}
			return err
		},
	}
}

// retryQuickly fits an abort's attempts into abortLimit, so that its error is the server's answer.
func retryQuickly(o *s3.Options) { o.Retryer = retry.AddWithMaxBackoffDelay(o.Retryer, abortLimit/10) }
