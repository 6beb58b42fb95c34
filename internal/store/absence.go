package store

import (
	"errors"
	"strings"

	gcs "cloud.google.com/go/storage"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"gocloud.dev/gcerrors"
	"google.golang.org/api/googleapi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/internal/sys/failure"
)

// Only the store's own "no such key" proves that an object is absent. gocloud.dev's NotFound also
// covers a proxy's 404, a missing bucket, a refused permission (GCS), a redirect to another region
// (S3) and a host that does not resolve (Azure).

// absence is what an error says about an object.
type absence int

const (
	notShown absence = iota
	// bare404 has no body that says who sent it: a HEAD to S3, or a read from GCS. The other kind of request tells.
	bare404
	noSuchKey
)

func s3Absent(err error) absence {
	return map[string]absence{"NoSuchKey": noSuchKey, "NotFound": bare404}[failure.AWSCode(err)]
}

func gcsAbsent(err error) absence {
	var api *googleapi.Error
	switch {
	case !errors.Is(err, gcs.ErrObjectNotExist), lacksGCSBucket(err):
		return notShown
	case errors.As(err, &api):
		// Message is set only for Google's JSON format. Emulators send "Not Found" in it.
		return absentIf(strings.HasPrefix(api.Message, "No such object") || api.Message == "Not Found" || strings.Contains(api.Body, "<Code>NoSuchKey</Code>"))
	case status.Code(err) == codes.NotFound: // gRPC turns a proxy's 404 into Unimplemented
		return noSuchKey
	}
	return bare404
}

func lacksGCSBucket(err error) bool {
	is404 := errors.Is(err, gcs.ErrObjectNotExist) || errors.Is(err, gcs.ErrBucketNotExist)
	return is404 && strings.Contains(strings.ToLower(err.Error()), "bucket does not exist")
}

func azureAbsent(err error) absence { return absentIf(bloberror.HasCode(err, bloberror.BlobNotFound)) }

func memAbsent(err error) absence { return absentIf(gcerrors.Code(err) == gcerrors.NotFound) }

func absentIf(proven bool) absence {
	if proven {
		return noSuchKey
	}
	return notShown
}

var errNoRoot = errors.New("does not exist")

// IsMissing reports that the answer to a read was that the bucket, container or directory does not exist.
func IsMissing(err error) bool {
	return errors.Is(err, errNoRoot) || lacksGCSBucket(err) ||
		failure.AWSCode(err) == "NoSuchBucket" ||
		bloberror.HasCode(err, bloberror.ContainerNotFound)
}
