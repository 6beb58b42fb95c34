package store

import (
	"errors"
	"syscall"
	"testing"
)

func TestIsFull(t *testing.T) {
	bucket, other, dir := &Store{at: location{scheme: "s3", bucket: "b"}}, &Store{at: location{scheme: "s3", bucket: "b2"}}, &Store{at: location{scheme: "file", dir: "/d"}}
	for reply, want := range map[string]bool{
		"HTTP 403 QuotaExceeded: UnknownError":                                true,
		"HTTP 507 XMinioStorageFull: Storage backend has reached its minimum": true,
		"HTTP 400 XMinioAdminBucketQuotaExceeded: Bucket quota exceeded":      true,
		"HTTP 403 AccessDenied: Cannot upload files, storage cap exceeded":    true,
		"HTTP 403 AccessDenied: Access Denied":                                false,
		"HTTP 503 SlowDown: Please reduce your request rate":                  false,
		"HTTP 429 QuotaExceeded: too many":                                    false,
		"HTTP 403 RequestQuotaExceeded":                                       false,
		"googleapi: Error 403: Quota exceeded, quotaExceeded":                 false,
		"context deadline exceeded":                                           false,
		"write /data/spool: no space left on device":                          false,
	} {
		err := bucket.wrap("creating", "log/507.seg", errors.New(reply))
		if bucket.IsFull(err) != want || errors.Is(err, ErrFull) != want {
			t.Errorf("%s: want %v", err, want)
		}
		if other.IsFull(errors.Join(err, other.wrap("creating", "k", syscall.ETIMEDOUT))) || other.IsFull(other.wrap("uploading", "k", err)) {
			t.Errorf("%s: another store counts as full", err)
		}
		if both := errors.Join(dir.wrap("creating", "k", syscall.ENOSPC), err); bucket.IsFull(both) != want || !dir.IsFull(both) {
			t.Errorf("%s: want %v beside another full store", err, want)
		}
	}
	for errno, want := range map[syscall.Errno]bool{syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EACCES: false, syscall.EROFS: false, syscall.EIO: false} {
		if dir.IsFull(dir.wrap("creating", "k", errno)) != want {
			t.Errorf("%v: want %v", errno, want)
		}
	}
}
