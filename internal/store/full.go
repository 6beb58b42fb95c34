package store

import (
	"context"
	"regexp"
	"strings"

	"github.com/quorate/quorate/internal/sys/reserve"
)

var (
	// bucketFull matches the replies of Ceph, MinIO, Garage, B2 and servers that pass on a disk's error.
	// GCS's quotaExceeded, in lower case, limits the rate of requests.
	bucketFull = regexp.MustCompile(`HTTP 507\b|Error 507\b|HTTP [45]\d\d .*(QuotaExceeded|StorageFull|InsufficientStorage|` +
		`(?i:storage cap exceeded|(size|object) quota is reached|(bucket|storage|disk) quota exceeded|no space left on device))`)
	rateLimited   = regexp.MustCompile(`HTTP 429\b|SlowDown|(?i:throttl|(request|rate|bandwidth|egress|transaction)s? ?(quota|limit|cap))`)
	directoryFull = regexp.MustCompile(`no space left on device|dis[kc] quota exceeded|` + reserve.ErrNoRoom.Error())
)

// SaysFull reports that the text of an error, which may come from another agent, means that this
// store has no space or is over its quota. An outage, a refusal or a rate limit does not.
func (s *Store) SaysFull(failure string) bool {
	for line := range strings.Lines(failure) {
		cause, _, ours := strings.Cut(line, " in store "+s.String()+")")
		if i := strings.LastIndex(cause, " in store "); i >= 0 { // another store's failure comes first
			cause = cause[i:]
		}
		if ours && (s.at.scheme == "file" && directoryFull.MatchString(cause) || bucketFull.MatchString(cause) && !rateLimited.MatchString(cause)) {
			return true
		}
	}
	return false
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
