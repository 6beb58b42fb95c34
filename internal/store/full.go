package store

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"syscall"

	"github.com/quorate/quorate/internal/sys/reserve"
)

var (
	// bucketFull matches the replies of Ceph, MinIO, Garage, B2 and servers that pass on a disk's error.
	// GCS's quotaExceeded, in lower case, limits the rate of requests.
	bucketFull = regexp.MustCompile(`HTTP 507\b|Error 507\b|HTTP [45]\d\d .*(QuotaExceeded|StorageFull|InsufficientStorage|` +
		`(?i:storage cap exceeded|(size|object) quota is reached|(bucket|storage|disk) quota exceeded|no space left on device))`)
	rateLimited = regexp.MustCompile(`HTTP 429\b|SlowDown|(?i:throttl|(request|rate|bandwidth|egress|transaction)s? ?(quota|limit|cap))`)
)

// ErrFull says that a store has no space or is over its quota. An outage, a refusal or a rate limit does not.
var ErrFull = errors.New("the store is full")

// FullError wraps ErrFull and names the store. Its text is that of Err.
type FullError struct {
	Store string // as Store.String returns it
	Err   error
}

func (e FullError) Error() string   { return e.Err.Error() }
func (e FullError) Unwrap() []error { return []error{e.Err, ErrFull} }

// Is lets errors.Is find one store among several failures.
func (e FullError) Is(target error) bool { return target == fullAt(e.Store) }

// fullAt is the target for FullError.Is.
type fullAt string

func (f fullAt) Error() string { return "store " + string(f) + " is full" }

// IsFull reports that err says that this store is full, and not only another one.
func (s *Store) IsFull(err error) bool { return errors.Is(err, fullAt(s.String())) }

// IsFullReply reports that a bucket's reply means ErrFull. Providers share no code for that.
func IsFullReply(reply string) bool {
	return bucketFull.MatchString(reply) && !rateLimited.MatchString(reply)
}

// meansFull classifies the provider's answer to one request.
func (s *Store) meansFull(answer error) bool {
	switch {
	case strings.Contains(answer.Error(), " in store "): // the source of a copy has failed; an SDK may pass on only its text
		return false
	case s.at.scheme == "file":
		return errors.Is(answer, syscall.ENOSPC) || errors.Is(answer, syscall.EDQUOT) || errors.Is(answer, reserve.ErrNoRoom)
	}
	return IsFullReply(answer.Error())
}

// Room measures the file system of a directory store. It is unknown for other stores, and while the
// directory is not mounted or hangs.
func (s *Store) Room(ctx context.Context) (_ reserve.Room, known bool) {
	dir := s.Folder()
	if dir == "" {
		return reserve.Room{}, false
	}
	ctx, cancel := limited(ctx)
	defer cancel()
	room, err := await(ctx, s.slots, func() (reserve.Room, error) { return reserve.RoomIn(dir), nil })
	return room, err == nil && room.Total > 0 && s.CheckGuard(ctx) == nil
}
