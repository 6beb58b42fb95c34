package store

import (
	"errors"
	"syscall"
	"testing"
)

func TestSaysFull(t *testing.T) {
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
		text := bucket.wrap("creating", "log/507.seg", errors.New(reply)).Error()
		if bucket.SaysFull(text) != want || other.SaysFull(text+"; "+other.wrap("creating", "k", syscall.ETIMEDOUT).Error()) {
			t.Errorf("%s: want %v, and only of that store", text, want)
		}
	}
	for errno, want := range map[syscall.Errno]bool{syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EACCES: false, syscall.EROFS: false, syscall.EIO: false} {
		if dir.SaysFull(dir.wrap("creating", "k", errno).Error()) != want {
			t.Errorf("%v: want %v", errno, want)
		}
	}
}
