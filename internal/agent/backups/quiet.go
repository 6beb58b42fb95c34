package backups

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup/ship"
	"github.com/quorate/quorate/internal/sys/volume"
)

const (
	// quietAfter is how long the WAL must be unchanged before an answer is reused. By then its
	// last entry is committed, or the member has lost its leader. It also exceeds the resolution
	// of file times.
	quietAfter = 3 * time.Second
	// reuseFor bounds the reuse, for what changes without a write: etcd may exit or lose its leader.
	reuseFor = 900 * time.Millisecond
)

// quietStatus spares an idle etcd most of the shipper's status requests. etcd writes each entry and
// each term to its WAL, so the last answer holds while that file is unchanged. Only the shipper's
// loop uses it.
type quietStatus struct {
	walDir string
	status func(context.Context) (ship.Polled, error)

	path    string      // of the newest WAL file at the last request
	file    os.FileInfo // that file before the request; nil: unreadable
	changed time.Time   // when the file was last found changed
	answer  ship.Polled
	until   time.Time // when answer expires
}

// ask returns etcd's status.
func (q *quietStatus) ask(ctx context.Context) (ship.Polled, error) {
	now := time.Now()
	if now.Before(q.until) && volume.Unchanged(q.file, stat(q.path)) {
		return q.answer, nil
	}
	before := q.file
	q.path = newestWAL(q.walDir)
	if q.file = stat(q.path); !volume.Unchanged(before, q.file) {
		q.changed = now
	}
	e, err := q.status(ctx)
	q.answer, q.until = e, time.Time{}
	if err == nil && !e.Current.IsZero() && e.Leader != 0 && e.Applied == e.Index && now.Sub(q.changed) >= quietAfter {
		q.until = now.Add(reuseFor)
	}
	return e, err
}

// newestWAL returns the path of the file that etcd appends to, or "".
func newestWAL(dir string) string {
	entries, _ := os.ReadDir(dir) // sorted by name, that is, by number
	for _, e := range slices.Backward(entries) {
		if strings.HasSuffix(e.Name(), ".wal") {
			return filepath.Join(dir, e.Name())
		}
	}
	return ""
}

// stat returns nil if the file cannot be read.
func stat(path string) os.FileInfo {
	info, _ := os.Stat(path)
	return info
}
